package tests

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/folder"
)

// auditedPut is the last command in the pinned audit log of node 1.
const auditedPut = "synod put greeting hello --config admin --endpoint localhost:2379"

func (r *manualRunner) home() string { return filepath.Join(r.root(operatorHost), "home/operator") }

// unpackFolders copies the folders of a release to the operator's host.
func (r *manualRunner) unpackFolders(commit string) {
	archive, err := filepath.Abs(releasedFile(commit, "folders.tar.gz"))
	require.NoError(r.t, err)
	r.runInNamespaces(operatorHost, "tar -C '"+r.home()+"' -xzf '"+archive+"'")
	// The pinned certificates last for only a year.
	r.run(operatorHost, `synod cert renew --config admin admin/{root,app,node-?}.crt
		for n in node-?; do cp admin/$n.crt $n; done`)
}

// startLocalFolders starts three nodes from folders on the operator's host.
func (r *manualRunner) startLocalFolders() {
	for n := 1; n <= clusterSize; n++ {
		r.nodes[n] = r.start(operatorHost,
			forNode("synod serve --config node-1 --segment-mib 8 --audit-log node-1/audit", n))
	}
	r.retryCommand("synod status --config admin")
}

// lastAuditedPut returns the fields of the last put in the audit log of node 1.
func (r *manualRunner) lastAuditedPut() (fields map[string]any) {
	line := r.run(operatorHost, "grep greeting node-1/audit | tail -1")
	require.NoError(r.t, json.Unmarshal([]byte(line), &fields))
	return fields
}

func TestFoldersAndAuditLogsOfEarlierReleasesStillWork(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	testenv.EachRelease(t, "0.6", func(t *testing.T, commit string) {
		r := newManualRunner(t, operatorHost)
		r.unpackFolders(commit)
		released := r.lastAuditedPut()
		r.startLocalFolders()

		const get = getGreeting + " --config admin --cert admin/app.crt --key admin/app.key"
		require.Equal(t, "hello\n", r.retryCommand(get))
		r.run(operatorHost, "! "+strings.ReplaceAll(get, "app", "former"))
		r.run(operatorHost, "synod init --add localhost:2679; test -s node-4/synod.yaml")

		r.retryCommand(auditedPut)
		r.nodes[1].stop()
		current := r.lastAuditedPut()
		require.Greater(t, current["revision"], released["revision"])
		for name, value := range released {
			require.IsType(t, value, current[name], name)
		}
	})
}

func TestFolderRecordsOfEarlierReleasesAreRead(t *testing.T) {
	t.Parallel()
	testenv.EachRelease(t, "0.7", func(t *testing.T, commit string) {
		dir := t.TempDir()
		testenv.Unpack(t, releasedFile(commit, "folders.tar.gz"), dir)
		record, exists, err := folder.ReadRecord(folder.RecordPath(filepath.Join(dir, "node-1"), 1))
		require.NoError(t, err)
		require.True(t, exists)
		require.Len(t, strings.Split(record.Voters, ","), clusterSize)
		require.Equal(t, "data", filepath.Base(record.DataDir))
	})
}

func TestPinReleaseWritesFolderAndAuditLogFixtures(t *testing.T) {
	commit := testenv.Pinning(t)
	r := newManualRunner(t, operatorHost)
	r.run(operatorHost, `synod init localhost localhost localhost
		export SYNOD_CONFIG=admin
		synod cert client app
		synod cert client former
		synod cert renew admin/app.crt
		synod cert revoke admin/former.crt
		for n in node-?; do cp admin/revoked.crl $n; done`)
	r.startLocalFolders()
	r.retryCommand(auditedPut)
	for _, node := range r.nodes {
		node.stop()
	}
	archive := r.run(operatorHost, "tar -czf - admin node-?")
	testenv.WriteFile(t, releasedFile(commit, "folders.tar.gz"), []byte(archive))
}
