package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
)

// startLearner starts this program's node as a learner with a new log. It returns the snapshots
// that the cluster's only voter has taken after one, two and three commands.
func startLearner(t *testing.T) (snapshots [][]byte) {
	genesis := paxos.Genesis{Name: "test", Limits: replicaLimits}
	genesis.Founders[0] = paxos.DiskID{1}
	voter, err := paxos.Open(&paxos.Config{Genesis: genesis, Disk: genesis.Founders[0]})
	require.NoError(t, err)
	voter.Start(0)

	state := listStateMachine{Last: map[uint64]uint64{}}
	for at := paxos.Time(0); len(snapshots) < 3; at += 10_000_000 {
		voter.Tick(at)
		voter.Propose(&paxos.Entry{Kind: paxos.Value, Client: 1, Seq: state.Last[1] + 1})
		voter.Drain()
		voter.Persisted(voter.Written())
		if len(voter.Drain().Chosen) == 0 {
			continue
		}
		voter.Applied(voter.Prefix())
		state.Last[1]++
		state.Lines = append(state.Lines, []byte("word"))

		var rec paxos.Record
		require.True(t, voter.Checkpoint(&rec))
		encoded, err := json.Marshal(state)
		require.NoError(t, err)
		snapshots = append(snapshots, append(paxos.AppendRecord(nil, &rec), encoded...))
	}

	t.Chdir(t.TempDir())
	logFileName = "1.log"
	replicaConfig = &paxos.Config{Genesis: genesis, Node: 1, Disk: paxos.DiskID{2}}
	writeRecords(logFileName, os.O_CREATE, replicaConfig.Disk[:])
	restart()
	return snapshots
}

func restart() {
	replicatedList = listStateMachine{Last: map[uint64]uint64{}}
	startReplica(replicaConfig, readRecords(logFileName)[1:])
}

func postSnapshot(cluster paxos.ClusterID, snapshot []byte) (status int) {
	url := fmt.Sprintf("/snapshot?%x", cluster)
	response := httptest.NewRecorder()
	http.DefaultServeMux.ServeHTTP(response,
		httptest.NewRequest(http.MethodPost, url, bytes.NewReader(snapshot)))
	return response.Code
}

// requireLines checks the length of the list, both before and after a restart.
func requireLines(t *testing.T, want int) {
	t.Helper()
	for range 2 {
		require.Len(t, replicatedList.Lines, want)
		require.EqualValues(t, want, replica.Prefix())
		restart()
	}
}

func TestDelayedOrRepeatedSnapshotIsIgnored(t *testing.T) {
	snapshots := startLearner(t)
	newest := 0
	for _, i := range []int{1, 1, 0, 2, 1} {
		require.Equal(t, http.StatusOK, postSnapshot(replica.Cluster(), snapshots[i]))
		newest = max(newest, i)
		requireLines(t, newest+1)
	}
}

func TestForeignOrInvalidSnapshotIsNotStored(t *testing.T) {
	snapshots := startLearner(t)
	require.Equal(t, http.StatusBadRequest, postSnapshot(paxos.ClusterID{1}, snapshots[0]))

	invalid := paxos.Record{Kind: paxos.Snapshot, Span: paxos.Span{Lo: 1, Hi: 10}, Chosen: 9}
	body := append(paxos.AppendRecord(nil, &invalid), "{}"...)
	require.Equal(t, http.StatusBadRequest, postSnapshot(replica.Cluster(), body))
	requireLines(t, 0)
}

func TestCrashBetweenStoringAndInstallingKeepsTheSnapshot(t *testing.T) {
	for i, snapshot := range startLearner(t) {
		storeSnapshot(snapshot)
		restart()
		requireLines(t, i+1)
	}
}
