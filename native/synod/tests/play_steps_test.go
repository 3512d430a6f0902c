package tests

import (
	"encoding/json"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/synod/internal/play"
)

// startTour is like startPlay, but waits for the nodes to exit before the test's files are removed.
func startTour(t *testing.T, args ...string) *playProcess {
	t.Helper()
	p := startPlay(t, args...)
	t.Cleanup(func() {
		require.NoError(t, p.cmd.Process.Signal(os.Interrupt))
		require.NoError(t, p.awaitExit(t))
	})
	return p
}

// awaitTour polls cluster.json until its report of the steps meets a condition.
func (p *playProcess) awaitTour(t *testing.T, holds func(play.TourReport) bool) {
	t.Helper()
	for end := time.Now().Add(3 * waitLimit); ; time.Sleep(50 * time.Millisecond) {
		var answer struct{ Tour play.TourReport }
		body := fetch(t, p.pageURL+"cluster.json")
		require.NoError(t, json.Unmarshal([]byte(body), &answer))
		if holds(answer.Tour) {
			return
		}
		require.True(t, time.Now().Before(end), "%s%s", body, p.log)
	}
}

// injectFault starts a step, and waits for its fault. It tries again if a busy machine causes an
// election first.
func (p *playProcess) injectFault(t *testing.T, name string) (step play.StepReport) {
	t.Helper()
	started := false
	p.awaitTour(t, func(r play.TourReport) bool {
		if !started {
			started = postAsPage(t, p.pageURL, "steps/"+name) == http.StatusNoContent
			return false
		}
		step = r.Steps[len(r.Steps)-1]
		started = step.Error == ""
		return step.FaultAt != 0
	})
	return step
}

func (p *playProcess) awaitStepEnd(t *testing.T) (step play.StepReport) {
	t.Helper()
	p.awaitTour(t, func(r play.TourReport) bool {
		step = r.Steps[len(r.Steps)-1]
		return step.Result != nil || step.Error != ""
	})
	return step
}

func TestPlayStepsReportWhatAnotherClientFinds(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	p := startTour(t, "--record", t.TempDir())
	for _, name := range []string{"kill", "freeze", "damage", "wipe"} {
		before := p.nodes(t)
		victim := p.injectFault(t, name).Node - 1
		require.Equal(t, http.StatusConflict, postAsPage(t, p.pageURL, "steps/wipe"))
		step := p.awaitStepEnd(t)
		require.Empty(t, step.Error, "%s: %s", name, p.log)
		t.Logf("%s: %d writes, %+v", name, step.Confirmed, *step.Result)
		require.Zero(t, step.Result.Missing)
		require.Positive(t, step.Result.Pause)
		require.Equal(t, name == "damage", step.Result.DamageFound)
		require.Equal(t, name == "freeze", before[victim].PID == p.nodes(t)[victim].PID)
		if name == "freeze" {
			require.Greater(t, step.Result.Pause, int64(100), "the followers wait for a silent leader")
		}
		stored, err := p.client(t).Get(t.Context(), step.Prefix, clientv3.WithPrefix())
		require.NoError(t, err)
		require.Contains(t, []int{step.Confirmed, step.Confirmed + 1}, len(stored.Kvs),
			"the client has stopped, with at most one write unconfirmed")
	}
}

func TestPlayStepNoticesMissingAndChangedWrites(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	p := startTour(t)
	step := p.injectFault(t, "wipe") // the longest step
	client := p.client(t)
	_, err := client.Delete(t.Context(), step.Prefix+"1")
	require.NoError(t, err)
	put(t, client, step.Prefix+"2", "changed")
	step = p.awaitStepEnd(t)
	require.Empty(t, step.Error)
	require.Equal(t, 2, step.Result.Missing)
}

func TestPlayReportsALostMajorityAndStartsAfresh(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	p := startTour(t)
	post := func(path string) {
		require.Equal(t, http.StatusNoContent, postAsPage(t, p.pageURL, path), "%s", p.log)
	}
	p.injectFault(t, "freeze")
	post("nodes/1/stop")
	post("nodes/2/stop")
	require.Nil(t, p.awaitStepEnd(t).Result, "an interrupted step has measured nothing")
	p.awaitTour(t, func(r play.TourReport) bool { return r.Lost == "stopped" })
	require.Equal(t, http.StatusConflict, postAsPage(t, p.pageURL, "steps/wipe"))

	for _, n := range p.nodes(t)[:2] {
		require.False(t, n.Frozen)
		require.NoError(t, os.RemoveAll(filepath.Join(p.dataDir, "node"+n.Name)))
		post(n.Control + "/restart")
	}
	p.awaitTour(t, func(r play.TourReport) bool { return r.Lost == "destroyed" })
	post("reset")
	p.awaitTour(t, func(r play.TourReport) bool { return r.Lost == "" && len(r.Steps) == 0 })
	stored, err := p.client(t).Get(t.Context(), "", clientv3.WithPrefix())
	require.NoError(t, err)
	require.Empty(t, stored.Kvs)
}

func TestFrozenNodeDoesNotOutlivePlay(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	signals := []os.Signal{os.Interrupt}
	if runtime.GOOS == "linux" {
		signals = append(signals, os.Kill)
	}
	for _, signal := range signals {
		p := startPlay(t)
		nodes := p.nodes(t)
		p.injectFault(t, "freeze")
		require.NoError(t, p.cmd.Process.Signal(signal))
		for _, n := range nodes {
			require.Eventually(t, func() bool {
				conn, err := net.Dial("tcp", n.Client)
				return err != nil || conn.Close() != nil
			}, waitLimit, 100*time.Millisecond, "%v", signal)
		}
		require.Equal(t, signal == os.Kill, p.awaitExit(t) != nil)
	}
}
