package serve

import (
	"bytes"
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/node"
)

func TestUnreachableAdvertisedAddressesAreReported(t *testing.T) {
	near := map[paxos.NodeID]string{1: "127.0.0.1:1", 2: "localhost:2"}
	far := map[paxos.NodeID]string{1: "node1.example:2380", 2: "node2.example:2380"}
	for _, c := range []struct {
		listen, advertised string
		peers              map[paxos.NodeID]string
		warning            string
	}{
		{"127.0.0.1:1", "http://127.0.0.1:2379", near, ""},
		{"127.0.0.1:1", "http://0.0.0.0:2379", near, "wildcard address"},
		{"[::]:1", "http://[::]:2379", near, "wildcard address"},
		{"0.0.0.0:1", "http://127.0.0.1:2379", far, "loopback address"},
		{"0.0.0.0:1", "http://node1.example:2379", far, ""},
		{"127.0.0.1:1", "http://node1.example:2379", far, "--peer-listen"},
	} {
		var log bytes.Buffer
		cfg := node.Config{Node: 1, Peers: c.peers}
		warnOfUnreachableAddresses(slog.New(slog.NewTextHandler(&log, nil)), &cfg,
			c.listen, c.advertised)
		if c.warning == "" {
			require.Empty(t, log.String(), c)
		} else {
			require.Contains(t, log.String(), c.warning)
		}
	}
}
