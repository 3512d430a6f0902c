package peer

import (
	"crypto/tls"
	"crypto/x509"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/wire"
)

func TestPeerIdentityMustMatchItsCertificate(t *testing.T) {
	t.Parallel()
	named := &x509.Certificate{URIs: []*url.URL{{Scheme: "synod", Opaque: "test/node/2"}}}
	hosted := &x509.Certificate{DNSNames: []string{"node3"}}
	c := base.Config{Cluster: "test", Peers: map[paxos.NodeID]string{3: "node3:2380"},
		Codec: new(testCodec)}
	for _, s := range []struct {
		tls, plain bool
		node       uint8
		cert       *x509.Certificate
		refused    string
	}{
		{false, false, 2, nil, ""},
		{true, true, 2, nil, ""},
		{true, false, 2, nil, "without a certificate"},
		{true, false, 2, named, ""},
		{true, true, 3, named, "belongs to synod:test/node/2"},
		{true, false, 3, hosted, ""},
		{true, false, 2, hosted, "the address of node 2 is unknown"},
	} {
		c.PeerTLS, c.PlainPeers = nil, s.plain
		if s.tls {
			c.PeerTLS = &tls.Config{}
		}
		// The address that a node claims in its handshake is not used to check its certificate.
		err := verifyIdentity(&c,
			&wire.Hello{Node: s.node, Address: "node3:2380", Certificate: s.cert},
			new(knownAddresses))
		if s.refused == "" {
			require.NoError(t, err, s)
		} else {
			require.ErrorContains(t, err, s.refused, s)
		}
	}
}
