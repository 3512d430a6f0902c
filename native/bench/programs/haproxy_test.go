package programs

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/synodlab/synod/native/bench/internal/servers"
)

const haproxyConfig = `global
  ssl-load-extra-del-ext
defaults
  mode http
  option redispatch
  timeout connect 1s
  timeout client 5m
  timeout server 5m
listen etcd
  bind %[1]s ssl crt %[2]s/node-1.crt alpn h2,http/1.1
  option httpchk GET /readyz
  default-server ssl ca-file %[2]s/ca.crt crt %[2]s/client.crt alpn h2,http/1.1
  default-server check check-alpn h2 inter 200ms fall 1 rise 1
  server one %[3]s
  server two %[4]s
  server three %[5]s
`

func TestHAProxyCarriesGRPCAndJSONOverTLS(t *testing.T) {
	x, front := startSynod(t), servers.Address(firstPort+10)
	config := x.file("haproxy.cfg")
	require.NoError(t, os.WriteFile(config, fmt.Appendf(nil, haproxyConfig, front, x.Certs,
		x.Endpoint(0), x.Endpoint(1), x.Endpoint(2)), 0o600))
	runInBackground(t, exec.Command("haproxy", "-db", "-f", config), os.Kill)
	gateway := func() bool {
		code, _ := x.request("POST", "https://"+front+"/v3/kv/put", `{"key":"Zm9v"}`)
		return code == http.StatusOK
	}
	eventually(t, "the JSON gateway", gateway)
	secure, err := x.ClientTLS()
	require.NoError(t, err)
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{front}, TLS: secure,
		Logger: zap.NewNop()})
	require.NoError(t, err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 5*waitLimit)
	defer cancel()

	w := startWriters(t, func(name string) bool {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		_, err := client.Put(ctx, name, "")
		return err == nil
	})
	x.restartNodes(func() {
		w.awaitProgress()
		eventually(t, "the JSON gateway", gateway)
	})
	w.stop()

	missing := map[string]bool{}
	for _, name := range w.names {
		missing[name] = true
	}
	events := client.Watch(ctx, "w", clientv3.WithPrefix(), clientv3.WithRev(1))
	for len(missing) > 0 {
		batch, open := <-events
		require.True(t, open, "%d acknowledged keys are missing", len(missing))
		require.NoError(t, batch.Err())
		for _, e := range batch.Events {
			delete(missing, string(e.Kv.Key))
		}
	}
	t.Logf("%d keys", len(w.names))

	x.requireFollowsRestore(client)
	eventually(t, "the JSON gateway", gateway)
}
