package web

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/etcd"
	"github.com/synodlab/synod/native/node"
)

func TestCrossOriginPageCannotAccessKeys(t *testing.T) {
	n, err := node.Open(node.Config{Dir: t.TempDir(), Cluster: "test", Node: 1,
		Peers: map[paxos.NodeID]string{1: "127.0.0.1:1"}, SegmentBytes: 8 << 20})
	require.NoError(t, err)
	defer n.Close()
	frontend := etcd.NewFrontend(etcd.FromNode(n))
	defer frontend.Stop()

	o := Options{AnyHost: true, Hosts: []string{"node1.example"},
		Pipeline: frontend.Pipeline()}
	mux := http.NewServeMux()
	o.registerKVWebSocket(mux)
	code := func(host, origin string) int {
		r := httptest.NewRequest(http.MethodGet, "http://"+host+"/kv", nil)
		r.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {"websocket"},
			"Sec-Websocket-Version": {"13"}, "Sec-Websocket-Key": {"AAAAAAAAAAAAAAAAAAAAAA=="},
			"Origin": {origin}}
		w := httptest.NewRecorder()
		mux.ServeHTTP(w, r)
		return w.Code
	}
	require.Equal(t, http.StatusSwitchingProtocols, code("node1.example", "http://node1.example"))
	require.Equal(t, http.StatusSwitchingProtocols, code("other.example", ""), "no browser")
	require.Equal(t, http.StatusForbidden, code("node1.example", "http://other.example"))
	require.Equal(t, http.StatusForbidden, code("localhost:2381", "http://localhost:8080"))
	require.Equal(t, http.StatusForbidden, code("localhost", "null"))
	require.Equal(t, http.StatusMisdirectedRequest, code("other.example", "http://other.example"))
	o.Pipeline = nil
	require.Equal(t, http.StatusForbidden, code("localhost", ""))
}
