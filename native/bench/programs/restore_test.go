package programs

import (
	"context"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/bench/internal/servers"
)

// restore replaces the cluster with one that is restored from a backup, as the manual describes.
func (x *cluster) restore(file string) {
	for i := range servers.Nodes {
		x.Kill(i)
		require.NoError(x.t, os.RemoveAll(x.DataDir(i)))
	}
	run(x.t, synodPath, "restore", file, "--data-dir", x.DataDir(0))
	for i := range servers.Nodes {
		require.NoError(x.t, x.StartNode(context.Background(), i))
	}
	eventually(x.t, "the restored node to be ready", func() bool {
		code, _ := x.request("GET", "https://"+x.HTTP(0)+"/readyz", "")
		return code == http.StatusOK
	})
	for _, node := range []string{"2", "3"} {
		x.synod("member", "add", node, "--wait", "1m")
	}
}

// synod runs a command against the first node.
func (x *cluster) synod(args ...string) {
	run(x.t, synodPath, slices.Concat(args, x.ClientFlags(), []string{"--endpoint", x.Endpoint(0)})...)
}

func TestKubeAPIServerShowsTheRestoredDataAfterEachOfTwoRestores(t *testing.T) {
	x := startSynod(t)
	server := x.startAPIServer()
	maps := server + "/api/v1/namespaces/default/configmaps"
	create := func(name string) {
		eventually(t, "the creation of "+name, func() bool {
			code, _ := x.request("POST", maps, `{"metadata":{"name":"`+name+`"}}`)
			return code == http.StatusCreated || code == http.StatusConflict
		})
	}
	// With this version, the answer comes from the cache that kube-apiserver fills by watching.
	awaitCached := func(want ...string) (version int) {
		eventually(t, "the cache to hold the stored objects", func() bool {
			var all kubeObject
			code, text := x.request("GET", maps+"?resourceVersion=0", "")
			if code != http.StatusOK {
				return false
			}
			require.NoError(t, json.Unmarshal([]byte(text), &all))
			version, _ = strconv.Atoi(all.Metadata.ResourceVersion)

			var names []string
			for _, item := range all.Items {
				names = append(names, item.Metadata.Name)
			}
			slices.Sort(names)
			return slices.Equal(names, want)
		})
		return version
	}

	create("a-saved")
	file := filepath.Join(x.Dir, "backup.db")
	x.synod("backup", file)
	create("b-lost")
	highest := awaitCached("a-saved", "b-lost")

	for _, name := range []string{"c-after-first-restore", "d-after-second-restore"} {
		x.restore(file)
		require.Greater(t, awaitCached("a-saved"), highest)
		create(name)
		highest = awaitCached("a-saved", name)
	}
}
