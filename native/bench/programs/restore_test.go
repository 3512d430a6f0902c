package programs

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/synodlab/synod/native/bench/internal/servers"
)

// backup saves a backup, and returns its path.
func (x *cluster) backup() string {
	file := filepath.Join(x.Dir, "backup.db")
	x.synod("backup", file)
	return file
}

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

	scheme := "https://"
	if x.Certs == "" {
		scheme = "http://"
	}
	eventually(x.t, "the restored node to be ready", func() bool {
		code, _ := x.request("GET", scheme+x.HTTP(0)+"/readyz", "")
		return code == http.StatusOK
	})
	for _, node := range []string{"2", "3"} {
		x.synod("member", "add", node, "--wait", "1m")
	}
}

// synod runs a command against the first node.
func (x *cluster) synod(args ...string) {
	args = slices.Concat(args, x.ClientFlags(), []string{"--endpoint", x.Endpoint(0)})
	if x.Password != "" {
		args = append(args, "--user", "root:"+x.Password)
	}
	run(x.t, synodPath, args...)
}

// requireFollowsRestore restores the cluster under a client that watches a key. The watch must end,
// and the client must then read the saved value, and see a new write at a higher revision.
func (x *cluster) requireFollowsRestore(client *clientv3.Client) {
	const key = "setting"
	ctx, cancel := context.WithTimeout(x.t.Context(), waitLimit)
	defer cancel()
	put := func(value string) (revision int64) {
		// A proxy may still avoid the nodes that were down.
		eventually(x.t, "a write", func() bool {
			written, err := client.Put(ctx, key, value)
			if err == nil {
				revision = written.Header.Revision
			}
			return err == nil
		})
		return revision
	}

	put("saved")
	file := x.backup()
	lost := put("lost")
	x.restore(file)

	eventually(x.t, "the old position to be compacted", func() bool {
		ended := <-client.Watch(ctx, key, clientv3.WithRev(lost+1))
		return errors.Is(ended.Err(), rpctypes.ErrCompacted)
	})
	got, err := client.Get(ctx, key)
	require.NoError(x.t, err)
	require.Equal(x.t, "saved", string(got.Kvs[0].Value))

	watch := client.Watch(ctx, key, clientv3.WithRev(got.Header.Revision+1))
	require.Greater(x.t, put("later"), lost)
	events := (<-watch).Events
	require.NotEmpty(x.t, events)
	require.Equal(x.t, "later", string(events[0].Kv.Value))
}

func TestClientsOfNginxContinueAfterARestore(t *testing.T) {
	x, _ := startSynodBehindLink(t)
	nginx := x.startNginx()[1]
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{nginx}, Logger: zap.NewNop()})
	require.NoError(t, err)
	defer client.Close()

	x.requireFollowsRestore(client)

	python := startPuts(t, nginx, `{}`)
	require.True(t, python.output.Scan())
	require.NoError(t, python.Wait(), "%s", &python.errors)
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
	file := x.backup()
	create("b-lost")
	highest := awaitCached("a-saved", "b-lost")

	for _, name := range []string{"c-after-first-restore", "d-after-second-restore"} {
		x.restore(file)
		require.Greater(t, awaitCached("a-saved"), highest)
		create(name)
		highest = awaitCached("a-saved", name)
	}
}
