package setup

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/native/synod/internal/remote"
)

const votersEndpoints = "a:2379,[fd00::2]:2379,c:4000"

func enterClusterWithReplica(t *testing.T) {
	enterNewCluster(t)
	require.NoError(t, runInit("--add --replica far"))
}

func TestOnlyAReplicasOwnFolderSendsCommandsToIt(t *testing.T) {
	enterClusterWithReplica(t)
	require.NoError(t, runInit("--add e"))

	require.Subset(t, settingsOf(t, "node-4"),
		map[string]string{"replica": "true", "endpoint": "far:2379"})
	require.Equal(t, votersEndpoints+",e:2379", settingsOf(t, "admin")["endpoint"])
	require.Equal(t, "e:2379,"+votersEndpoints, settingsOf(t, "node-5")["endpoint"])
	for _, folder := range []string{"admin", "node-5"} {
		require.NotContains(t, settingsOf(t, folder), "replica", "release 0.13 would refuse it")
	}
}

func TestRebuiltReplicaStaysAReplica(t *testing.T) {
	enterClusterWithReplica(t)
	want := map[string]string{"replica": "true", "endpoint": "farther:2379"}
	require.NoError(t, runInit("--rebuild 4 farther"))
	require.Subset(t, settingsOf(t, "node-4"), want)

	require.NoError(t, os.RemoveAll("node-4"))
	require.NoError(t, runInit("--rebuild 4"))
	require.Subset(t, settingsOf(t, "node-4"), want)
}

func TestPromotedReplicaIsRebuiltAsAVoter(t *testing.T) {
	enterClusterWithReplica(t)
	require.NoError(t, os.Remove("admin/node-4.replica"))
	require.NoError(t, runInit("--rebuild 4"))
	require.NotContains(t, settingsOf(t, "node-4"), "replica")
}

func TestVoterWithTheNumberOfARemovedReplicaIsNoReplica(t *testing.T) {
	enterClusterWithReplica(t)
	require.NoError(t, cli.EditSettings("admin", func(e cli.Editor) {
		e.EditList("peers", func(peers []string) []string { return peers[:3] })
	}))
	for _, path := range []string{"node-4", "admin/node-4.crt", "admin/node-4.key"} {
		require.NoError(t, os.RemoveAll(path))
	}

	require.NoError(t, runInit("--add e"))
	require.NoError(t, os.RemoveAll("node-4"))
	require.NoError(t, runInit("--rebuild 4"))
	require.NotContains(t, settingsOf(t, "node-4"), "replica")
}

func TestReplicaDoesNotTakeOverWhileAnotherNodeAnswers(t *testing.T) {
	enterClusterWithReplica(t)
	before := filesIn(t, ".")
	for _, answer := range []error{nil, status.Error(codes.PermissionDenied, "not root")} {
		ask := func(_ context.Context, _ *remote.Flags, endpoint string) error {
			if endpoint == "c:4000" {
				return answer
			}
			return status.Error(codes.DeadlineExceeded, "timeout")
		}
		for _, folder := range []string{"admin", "node-4"} {
			require.ErrorContains(t, runInitAsking("--take-over 4 --config "+folder, ask),
				"node 3 still answers")
		}
	}
	require.Equal(t, before, filesIn(t, "."))

	require.NoError(t, os.Remove("admin/root.key"))
	require.ErrorContains(t, runInit("--take-over 4"), "cannot be asked")
}

func TestNodeThatRefusesTheFoldersCertificateIsNotLost(t *testing.T) {
	enterNewCluster(t)
	require.NoError(t, runInit("--dir own 127.0.0.1"))
	require.NoError(t, runInit("--dir foreign 127.0.0.1"))
	connection := &remote.Flags{CertFiles: certs.Files{
		CA:   "own/admin/ca.crt",
		Cert: "own/admin/root.crt",
		Key:  "own/admin/root.key",
	}}

	for dir, isNode := range map[string]bool{"own": true, "foreign": false} {
		cert, err := tls.LoadX509KeyPair(dir+"/node-1/node-1.crt", dir+"/node-1/node-1.key")
		require.NoError(t, err)
		server := grpc.NewServer(grpc.Creds(credentials.NewTLS(&tls.Config{
			Certificates: []tls.Certificate{cert},
			ClientAuth:   tls.RequireAndVerifyClientCert,
			ClientCAs:    x509.NewCertPool(),
		})))
		t.Cleanup(server.Stop)
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		go func() { _ = server.Serve(listener) }()

		result := askNode(t.Context(), connection, listener.Addr().String())
		require.Equal(t, isNode, isAnswer(result), "%s: %v", dir, result)
	}
}

func TestRestoreMakesNoReplicaAVoter(t *testing.T) {
	enterClusterWithReplica(t)
	require.NoError(t, runInit("--add e"))
	require.Error(t, runInit("--restore p q r s t"))
	require.NoError(t, runInit("--restore p q r s"))
	require.Equal(t, "1=p:2380,2=q:2380,3=r:2380,5=s:2380", settingsOf(t, "admin")["peers"])
}

func TestOnlyAReplicaTakesOver(t *testing.T) {
	enterClusterWithReplica(t)
	before := filesIn(t, ".")
	for _, args := range []string{
		"--take-over 1", "--take-over 9", "--take-over 4 host", "--take-over 4 --config node-1",
		"--take-over 1 --config node-4", "--replica x", "--replica --rebuild 1",
	} {
		require.Error(t, runInit(args), args)
	}
	require.Equal(t, before, filesIn(t, "."))

	require.NoError(t, os.Rename("node-4", "shipped"))
	for _, folder := range []string{"admin", "shipped", "admin", "shipped"} { // it can be repeated
		require.NoError(t, runInit("--take-over 4 --config "+folder))
		settings := settingsOf(t, folder)
		require.Subset(t, settings, map[string]string{"peers": "4=far:2380", "endpoint": "far:2379"})
		require.NotContains(t, settings, "replica")
		require.NotContains(t, settings, "join")
		saved, err := filepath.Glob(folder + "/synod.yaml.*")
		require.NoError(t, err)
		require.Len(t, saved, 1, "only the old cluster's settings are saved")
	}

	require.NoError(t, runInit("--add e"))
	require.Subset(t, settingsOf(t, "node-5"),
		map[string]string{"peers": "4=far:2380,5=e:2380", "endpoint": "e:2379,far:2379"})
}
