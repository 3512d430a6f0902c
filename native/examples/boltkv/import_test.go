//go:build unix

package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/bbolt"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/rsm"
)

// The tests in this file follow "Starting from existing data" in native/rsm/README.md.

// An embeddedNode is a node in the test's own process.
type embeddedNode struct {
	*rsm.Group
	store *simulatedStore
}

// openNode opens the database in dir as the machine of a node.
func openNode(t *testing.T, config rsm.Config, dir string) embeddedNode {
	store, err := openSimulated(dir)
	require.NoError(t, err)
	g, err := rsm.Open(config, store)
	require.NoError(t, err)
	n := embeddedNode{g, store}
	t.Cleanup(func() { _ = n.close() }) // the test may have closed it
	return n
}

func (n embeddedNode) close() error { return cmp.Or(n.Group.Close(), n.store.Close()) }

func (n embeddedNode) require(t *testing.T, key, want string) {
	var got []byte
	eventually(t, func() bool {
		return n.Read(t.Context(), func() { got = n.store.get(key) }) == nil
	})
	require.Equal(t, want, string(got))
}

func eventually(t *testing.T, condition func() bool) {
	t.Helper()
	require.Eventually(t, condition, time.Minute, 10*time.Millisecond)
}

// editDatabase changes the database in dir as a program that knows nothing of rsm would.
func editDatabase(t *testing.T, dir string, edit func(*bbolt.Bucket) error) {
	db, err := bbolt.Open(filepath.Join(dir, "db"), 0o600, nil)
	require.NoError(t, err)
	require.NoError(t, db.Update(func(tx *bbolt.Tx) error {
		bucket, err := tx.CreateBucketIfNotExists([]byte("kv"))
		return cmp.Or(err, edit(bucket))
	}))
	require.NoError(t, db.Close())
}

// importDatabase creates the directory of a new group from the database in dir.
func importDatabase(t *testing.T, dir string, config rsm.Config) {
	alone := openNode(t, rsm.Config{Dir: t.TempDir()}, dir)
	var file bytes.Buffer
	eventually(t, func() bool { file.Reset(); return alone.Backup(t.Context(), &file) == nil })
	require.NoError(t, alone.close())
	require.NoError(t, rsm.Restore(t.Context(), config, &file))
}

func newConfigs(t *testing.T) (all []rsm.Config) {
	peers := map[int]string{}
	for node := 1; node <= 3; node++ {
		peers[node] = testenv.FreeAddress(t)
		all = append(all, rsm.Config{Dir: t.TempDir(), Node: node, Peers: peers})
	}
	return all
}

func newExistingDatabase(t *testing.T) (dir string) {
	dir = t.TempDir()
	editDatabase(t, dir, func(b *bbolt.Bucket) (err error) {
		for i := range 500 {
			err = cmp.Or(err, b.Put(fmt.Append(nil, "/", i), []byte("old")))
		}
		return err
	})
	return dir
}

func TestFounderWithAnExistingDatabaseIsReported(t *testing.T) {
	configs := newConfigs(t)
	openNode(t, configs[0], newExistingDatabase(t))
	openNode(t, configs[1], t.TempDir())
	third := openNode(t, configs[2], t.TempDir())
	troubles := func() string { return strings.Join(third.Status().Troubles, "\n") }
	eventually(t, func() bool { return strings.Contains(troubles(), "1 and 3 started with diff") })
	require.NotContains(t, troubles(), "2 and 3 started")
}

func TestExistingDatabaseIsImportedIntoThreeNodes(t *testing.T) {
	configs, dir := newConfigs(t), newExistingDatabase(t)
	alone := openNode(t, rsm.Config{Dir: configs[0].Dir}, dir)
	alone.append(t, "/first", "command")
	require.NoError(t, alone.close())
	nodes := []embeddedNode{openNode(t, configs[0], dir)}
	for _, config := range configs[1:] {
		config.Join = true
		nodes = append(nodes, openNode(t, config, t.TempDir()))
	}
	awaitRoles := func(others string) {
		eventually(t, func() bool {
			s := nodes[0].Status()
			var want []rsm.Member
			for _, c := range configs {
				m := rsm.Member{Node: c.Node, Address: c.Peers[c.Node], Role: others}
				if c.Node == s.Leader {
					m.Role = "leader"
				}
				want = append(want, m)
			}
			return s.Leader != 0 && slices.Equal(s.Members, want)
		})
	}
	awaitRoles("learner")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.NoError(t, nodes[0].Add(ctx, 2))
	require.NoError(t, nodes[0].Add(ctx, 3))
	awaitRoles("follower")
	nodes[2].append(t, "/499", "er")
	for _, n := range nodes {
		n.require(t, "/0", "old")
		n.require(t, "/499", "older")
		require.NotContains(t, strings.Join(n.Status().Troubles, "\n"), "differ")
	}
}

func (n embeddedNode) append(t *testing.T, key, data string) {
	eventually(t, func() bool {
		_, err := n.Do(t.Context(), []byte("POST "+key+" "+data))
		return err == nil || errors.Is(err, rsm.ErrUnknownOutcome)
	})
}

func TestDatabaseWhoseDirectoryIsLostIsImportedWithoutItsBookmark(t *testing.T) {
	dir := t.TempDir()
	n := openNode(t, rsm.Config{Dir: t.TempDir()}, dir)
	n.append(t, "/key", "value")
	require.NoError(t, n.Group.Close())
	_, err := rsm.Open(rsm.Config{Dir: t.TempDir()}, n.store)
	require.ErrorContains(t, err, "belongs to another data directory")
	require.NoError(t, n.close())

	editDatabase(t, dir, func(b *bbolt.Bucket) error { return b.Delete([]byte("bookmark")) })
	config := rsm.Config{Dir: t.TempDir()}
	importDatabase(t, dir, config)
	openNode(t, config, t.TempDir()).require(t, "/key", "value")
}
