package rsm

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/internal/certs/certstest"
	"github.com/synodlab/synod/native/internal/engine/adminapi"
)

func TestCommandsRunAtMostOnceAndGetTheirOwnResultsIfTheLeaderStops(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.start(1, 2, 3)
	leader := c.leader()
	var results sync.Map
	var clients sync.WaitGroup
	for client := range 8 {
		g := c.groups[(leader+client%2)%3+1]
		clients.Go(func() {
			for i := range 100 {
				command := fmt.Sprintf("%d.%d", client, i)
				if result, err := g.Do(t.Context(), []byte(command)); err == nil {
					results.Store(command, string(result))
				}
			}
		})
	}
	c.eventually(func() bool { return c.groups[leader].Status().Applied > 50 })
	c.stop(leader)
	clients.Wait()
	c.start(leader)

	lines, answered := c.read(leader), 0
	require.Len(t, slices.Compact(slices.Sorted(slices.Values(lines))), len(lines))
	for command, result := range results.Range {
		n, err := strconv.Atoi(result.(string))
		require.NoError(t, err)
		require.Equal(t, command, lines[n-1])
		answered++
	}
	require.Greater(t, answered, 700)
}

func TestMembersAreAddedReplacedAndRemoved(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	c.start(1, 2)
	for i := range 100 {
		c.do(1, fmt.Sprint(i))
	}
	c.peers[3] = testenv.FreeAddress(t)
	c.adjustConfig = func(c *Config) { c.Join = true }
	c.start(3)
	require.Len(t, c.read(3), 100)
	require.NoError(t, c.groups[3].Add(t.Context(), 3))

	c.stop(2)
	require.NoError(t, os.RemoveAll(filepath.Join(c.dir, "2")))
	c.start(2)
	require.Len(t, c.read(2), 100)
	require.NoError(t, c.groups[1].Replace(t.Context(), 2))

	require.NoError(t, c.groups[2].Remove(t.Context(), 1))
	c.stop(1)
	require.Equal(t, "101", c.do(2, "last"))
	c.eventually(func() bool { return slices.Equal(c.groups[2].Status().Voters, []int{2, 3}) })
	require.ErrorContains(t, c.groups[2].Add(t.Context(), 16), "not a node number")
	require.ErrorContains(t, c.groups[2].AddWitness(t.Context(), 4, "example.com"), "witness")
}

func TestTLSRequiresACertificateExceptForMonitoring(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	issued := map[int]certs.Files{}
	for number, address := range c.peers {
		host, _, _ := net.SplitHostPort(address)
		subject := certs.Node("synod", uint8(number), []string{host})
		issued[number] = certstest.Issue(t, c.dir, fmt.Sprint("node-", number), subject, time.Hour)
	}
	c.adjustConfig = func(c *Config) {
		files := issued[c.Node]
		c.CertFile, c.KeyFile, c.CAFile = files.Cert, files.Key, files.CA
	}
	c.start(1, 2)
	require.Equal(t, "1", c.do(2, "first"))

	list := func(files certs.Files) (*tls.Config, error) {
		keeper, err := certs.Open(files, nil, nil)
		require.NoError(t, err)
		conn, err := grpc.NewClient(c.peers[1],
			grpc.WithTransportCredentials(credentials.NewTLS(keeper.Client())))
		require.NoError(t, err)
		defer conn.Close()
		return keeper.Client(), conn.Invoke(t.Context(), adminapi.MemberMethod,
			wrapperspb.Bytes([]byte(`{"op":"list"}`)), new(wrapperspb.BytesValue))
	}
	_, err := list(issued[2])
	require.NoError(t, err)
	anonymous, err := list(certs.Files{CA: issued[2].CA})
	require.Equal(t, codes.Unauthenticated, status.Code(err))

	client := &http.Client{Transport: &http.Transport{TLSClientConfig: anonymous}}
	defer client.CloseIdleConnections()
	_, metrics := get(t, client, "https://"+c.peers[1]+"/metrics")
	require.Contains(t, metrics, "\nsynod_applied_slots ")
	code, _ := get(t, client, "https://"+c.peers[1]+"/peer")
	require.GreaterOrEqual(t, code, 400)
}

func TestInvalidConfigIsReportedAndLeavesNoDirectory(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer taken.Close()
	for want, c := range map[string]Config{
		"Config.Node is 0": {Peers: map[int]string{1: "127.0.0.1:1"}},
		"the same address": {Node: 1, Peers: map[int]string{1: "localhost:1",
			2: "localhost:1"}},
		"Config.Peers is 16":     {Node: 1, Peers: map[int]string{16: "127.0.0.1:1"}},
		"use host:port":          {Node: 1, Peers: map[int]string{1: "localhost"}},
		"node 2":                 {Node: 2, Peers: map[int]string{1: "127.0.0.1:1"}},
		"without TLS":            {Node: 1, Peers: map[int]string{1: "192.0.2.1:7000"}},
		"all of CertFile":        {CertFile: "node.crt"},
		"Listen needs Peers":     {Listen: "127.0.0.1:1"},
		"must not be negative":   {SnapshotBytes: -1},
		"address already in use": {Node: 1, Peers: map[int]string{1: taken.Addr().String()}},
	} {
		c.Dir = filepath.Join(t.TempDir(), "data")
		_, err := Open(c, new(listMachine))
		assert.ErrorContains(t, err, want)
		assert.ErrorIs(t, err, ErrInvalid)
		assert.NoDirExists(t, c.Dir, want)
	}
	_, err = Open(Config{}, new(listMachine))
	require.ErrorContains(t, err, "directory")
}

func TestOpenRefusesAClusterMembersDirectoryIfNoPeersAreConfigured(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	c.start(1, 2)
	c.do(1, "first")
	c.stop(1)
	_, err := Open(Config{Dir: filepath.Join(c.dir, "1")}, new(listMachine))
	require.ErrorContains(t, err, "Config.Peers")
	c.start(1)
	require.Len(t, c.read(1), 1)
}

func TestSingleNodeGrowsIntoACluster(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	c.adjustConfig = func(c *Config) { c.Peers = nil }
	c.start(1)
	c.do(1, "first")
	c.stop(1)
	c.adjustConfig = func(c *Config) { c.Join = c.Node != 1 }
	c.start(1, 2)
	require.Len(t, c.read(2), 1)
	require.NoError(t, c.groups[1].Add(t.Context(), 2))
	require.Equal(t, "2", c.do(2, "second"))
}

func TestErrorSaysWhetherTheCommandMayTakeEffect(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.start(1)
	g := c.groups[1]
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := g.Do(ended, []byte("never"))
	require.Equal(t, context.Canceled, err)
	_, err = g.Do(t.Context(), make([]byte, 1536<<10))
	require.ErrorIs(t, err, ErrTooLarge)
	require.Equal(t, "1", c.do(1, ""))
	require.Equal(t, "2", c.do(1, string(make([]byte, 1536<<10-1))))
	require.PanicsWithValue(t, "mine", func() { _ = g.Read(t.Context(), func() { panic("mine") }) })

	c.stop(1)
	require.NoError(t, g.Close())
	<-g.Done()
	_, err = g.Do(t.Context(), []byte("never"))
	require.ErrorIs(t, err, ErrStopped)
	require.NotErrorIs(t, err, ErrUnknownOutcome)
	require.ErrorIs(t, g.Read(t.Context(), func() { t.Error("a stopped node reads") }), ErrStopped)
}

type unreadableMachine struct{ listMachine }

var errUnreadable = errors.New("unknown version")

func (*unreadableMachine) Restore(io.Reader) error { return errUnreadable }

func TestOpenReportsAFailedSnapshotRestoreAndLosesNoData(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.start(1)
	c.do(1, "kept")
	require.NoError(t, c.groups[1].engine.Rewrite(t.Context()))
	c.stop(1)
	_, err := Open(Config{Dir: filepath.Join(c.dir, "1"), Node: 1, Peers: c.peers},
		new(unreadableMachine))
	require.ErrorIs(t, err, errUnreadable)
	c.start(1)
	require.Equal(t, []string{"kept"}, c.read(1))
}
