package tests

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// gatewayWorkerConfig sends all requests of the Worker to one address.
const gatewayWorkerConfig = `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  services = [(name = "node", external = (address = "%[1]s", http = ())),
    (name = "main", worker = (compatibilityDate = "2026-04-01", globalOutbound = "node",
      modules = [(name = "worker.js", esModule = embed "worker.js")],
      bindings = [(name = "SYNOD", text = "http://%[1]s")]))],
  sockets = [(name = "http", address = "127.0.0.1:0", http = (), service = "main")]);`

func TestWorkerOfTheManualReadsWritesAndWatches(t *testing.T) {
	testenv.Slow(t)
	workerd, c := testenv.Program(t, workerdProgram), newProcessCluster(t)
	c.startAll()
	c.awaitHealthy()
	script := regexp.MustCompile("(?s)// worker.js\n(.*?)```").
		FindSubmatch(testenv.ReadFile(t, "../../docs/etcd-api.md"))[1]
	config := filepath.Join(c.dir, "config.capnp")
	require.NoError(t, os.WriteFile(filepath.Join(c.dir, "worker.js"), script, 0o600))
	require.NoError(t, os.WriteFile(config,
		fmt.Appendf(nil, gatewayWorkerConfig, c.addrs[0].client), 0o600))

	cmd := exec.CommandContext(t.Context(), workerd, "serve", config, "--control-fd=1")
	cmd.Stderr = t.Output()
	reports, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // it reports that it was killed
	var listens struct{ Port int }
	require.NoError(t, json.NewDecoder(reports).Decode(&listens))

	url := fmt.Sprint("http://127.0.0.1:", listens.Port, "/greeting")
	client := &http.Client{Timeout: waitLimit}
	send := func(method, body string, status int) string {
		r, err := testenv.Fetch(t.Context(), client, method, url, body)
		require.NoError(t, err)
		require.Equal(t, status, r.Status, r.Body)
		return r.Body
	}
	send("GET", "", http.StatusNotFound)
	watch, err := client.Get(url + "?watch=1")
	require.NoError(t, err)
	defer watch.Body.Close()
	lines := bufio.NewScanner(watch.Body)
	require.True(t, lines.Scan(), "the watch is created")
	for _, value := range []string{"grüße \xff", ""} {
		send("PUT", value, http.StatusOK)
		require.Equal(t, value, send("GET", "", http.StatusOK))
		var message struct {
			Result struct {
				Events []struct{ KV struct{ Value []byte } }
			}
		}
		require.True(t, lines.Scan(), lines.Err())
		require.NoError(t, json.Unmarshal(lines.Bytes(), &message))
		require.Equal(t, value, string(message.Result.Events[0].KV.Value))
	}
}
