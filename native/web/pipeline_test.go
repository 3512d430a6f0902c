package web

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/etcd"
)

func TestCrossOriginPageCannotAccessKeys(t *testing.T) {
	o := Options{AnyHost: true, Hosts: []string{"node1.example"},
		Pipeline: etcd.NewFrontend(nil).Pipeline()}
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
