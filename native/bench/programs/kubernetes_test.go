package programs

import (
	"context"
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/bench/internal/servers"
)

const apiserver = "../../../bin/kubernetes-server/bin/kube-apiserver"

type kubeObject struct {
	Metadata struct{ Name, ResourceVersion string }
	Items    []kubeObject
}

// startAPIServer runs kube-apiserver against the cluster, and returns its URL once it is ready.
func (x *cluster) startAPIServer() string {
	const port = firstPort + 10
	runInBackground(x.t, exec.Command(apiserver, "--etcd-servers", x.endpoints("https://"),
		"--etcd-cafile", x.file("ca.crt"), "--etcd-certfile", x.file("client.crt"),
		"--etcd-keyfile", x.file("client.key"), "--etcd-compaction-interval", "10s",
		"--bind-address", "127.0.0.1", "--secure-port", strconv.Itoa(port),
		"--advertise-address", "192.0.2.1", "--endpoint-reconciler-type", "none",
		"--tls-cert-file", x.file("node-1.crt"), "--tls-private-key-file", x.file("node-1.key"),
		"--client-ca-file", x.file("ca.crt"), "--service-cluster-ip-range", "10.0.0.0/24",
		"--service-account-issuer", "https://issuer.test",
		"--service-account-key-file", x.file("node-1.crt"),
		"--service-account-signing-key-file", x.file("node-1.key")), os.Kill)
	server := "https://" + servers.Address(port)
	x.awaitAPIServer(server)
	return server
}

func (x *cluster) awaitAPIServer(server string) {
	eventually(x.t, "kube-apiserver to be ready", func() bool {
		code, _ := x.request("GET", server+"/readyz", "")
		return code == http.StatusOK
	})
}

func TestKubeAPIServerLosesNoWriteAndDeliversWatchEventsInOrder(t *testing.T) {
	x := startSynod(t)
	server := x.startAPIServer()
	maps := server + "/api/v1/namespaces/default/configmaps"
	list := func() (all kubeObject) {
		code, text := x.request("GET", maps, "")
		require.Equal(t, http.StatusOK, code, text)
		require.NoError(t, json.Unmarshal([]byte(text), &all))
		return all
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*waitLimit)
	defer cancel()
	events := make(chan kubeObject, 1<<20)
	go x.watch(ctx, maps, list().Metadata.ResourceVersion, events)

	w := startWriters(t, func(name string) bool {
		code, _ := x.request("POST", maps, `{"metadata":{"name":"`+name+`"}}`)
		return code == http.StatusCreated
	})
	x.restartNodes(w.awaitProgress)
	w.stop()

	stored, last := map[string]bool{}, 0
	for _, item := range list().Items {
		stored[item.Metadata.Name] = true
	}
	for _, name := range w.names {
		require.True(t, stored[name], "%s was acknowledged, and is not listed", name)
	}
	for len(stored) > 0 {
		event, open := <-events
		require.True(t, open, "the watch missed %d objects", len(stored))
		version, err := strconv.Atoi(event.Metadata.ResourceVersion)
		require.NoError(t, err, "the watch was told to start over")
		require.Greater(t, version, last)
		delete(stored, event.Metadata.Name)
		last = version
	}
	x.awaitAPIServer(server)
	t.Logf("%d objects", len(w.names))
}

// watch sends the changes to a resource after the given version to events. Like a Kubernetes
// informer, it resumes from the last version when the stream ends.
func (x *cluster) watch(ctx context.Context, url, version string, events chan<- kubeObject) {
	defer close(events)
	for version != "" {
		r, _ := http.NewRequestWithContext(ctx, "GET", url+"?watch=1&resourceVersion="+version, nil)
		answer, err := x.httpClient.Do(r)
		if err != nil {
			return
		}
		for lines := json.NewDecoder(answer.Body); ; {
			var event struct{ Object kubeObject }
			if lines.Decode(&event) != nil {
				break
			}
			version = event.Object.Metadata.ResourceVersion
			events <- event.Object
		}
		_ = answer.Body.Close()
	}
}
