package tests

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/electionreplay"
	"github.com/synodlab/synod/native/synod/internal/play"
)

// post sends a request as the page does. It decodes a successful answer into result, if that is not
// nil, and returns the status.
func (p *playProcess) post(t *testing.T, path string, result any) int {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, p.pageURL+path, nil)
	require.NoError(t, err)
	r.Header.Set("Origin", strings.TrimSuffix(p.pageURL, "/"))
	answer, err := http.DefaultClient.Do(r)
	require.NoError(t, err)
	defer answer.Body.Close()

	body, err := io.ReadAll(answer.Body)
	require.NoError(t, err)
	if result != nil && answer.StatusCode == http.StatusOK {
		require.NoError(t, json.Unmarshal(body, result))
	}
	return answer.StatusCode
}

// playReport is the part of cluster.json that these tests read.
type playReport struct {
	Nodes    []play.ListedNode
	Observer int
	Health   struct{ Leader, Survives int }
	Tour     play.TourReport
}

func (p *playProcess) awaitReport(t *testing.T, holds func(playReport) bool) (r playReport) {
	t.Helper()
	require.Eventually(t, func() bool {
		r = playReport{}
		return json.Unmarshal([]byte(fetch(t, p.pageURL+"cluster.json")), &r) == nil && holds(r)
	}, 3*waitLimit, pollInterval)
	return r
}

// awaitLeader returns the leader, once all nodes work.
func (p *playProcess) awaitLeader(t *testing.T) int {
	t.Helper()
	return p.awaitReport(t, func(r playReport) bool {
		isStopped := func(n play.ListedNode) bool { return n.PID == 0 }
		return r.Health.Leader == r.Observer && r.Health.Survives == (len(r.Nodes)-1)/2 &&
			!slices.ContainsFunc(r.Nodes, isStopped)
	}).Health.Leader
}

// latestIncident returns the incident since the last step, which a later change may replace.
func (p *playProcess) latestIncident(t *testing.T) (in play.Incident) {
	t.Helper()
	p.awaitReport(t, func(r playReport) bool {
		return p.post(t, fmt.Sprint("incidents/", r.Tour.Incident), &in) == http.StatusOK
	})
	return in
}

// runStep returns the victim and the incident of a step. A busy machine can make a step fail.
func (p *playProcess) runStep(t *testing.T, name string) (victim int, in play.Incident) {
	t.Helper()
	for range 5 {
		p.awaitLeader(t)
		if p.post(t, "steps/"+name, nil) != http.StatusNoContent {
			continue
		}
		steps := p.awaitReport(t, func(r playReport) bool {
			return r.Tour.Steps[len(r.Tour.Steps)-1].Incident != 0
		}).Tour.Steps
		if step := steps[len(steps)-1]; step.Result != nil {
			require.Equal(t, http.StatusOK, p.post(t, fmt.Sprint("incidents/", step.Incident), &in))
			return step.Node, in
		}
	}
	require.FailNow(t, "the step has no result", name)
	return 0, in
}

// provokeDuel freezes the leader, and returns it. It also suspends the followers while their
// election timers run out, so that they usually start their ballots together.
func (p *playProcess) provokeDuel(t *testing.T) (victim int, in play.Incident) {
	t.Helper()
	leader := p.awaitLeader(t)
	var followers []int
	var leaderPID int
	for i, n := range p.nodes(t) {
		if i+1 == leader {
			leaderPID = n.PID
		} else {
			followers = append(followers, n.PID)
		}
	}
	signal := func(s syscall.Signal, pids ...int) {
		for _, pid := range pids {
			require.NoError(t, syscall.Kill(pid, s))
		}
	}

	signal(syscall.SIGSTOP, leaderPID)
	defer signal(syscall.SIGCONT, leaderPID) // a frozen process could not be stopped
	time.Sleep(900 * time.Millisecond)       // the leader's last heartbeat has expired
	signal(syscall.SIGSTOP, followers...)
	time.Sleep(500 * time.Millisecond)
	signal(syscall.SIGCONT, followers...)

	p.awaitReport(t, func(r playReport) bool {
		return r.Health.Leader == r.Observer && r.Observer != 0 && r.Observer != leader
	})
	time.Sleep(600 * time.Millisecond) // the old leader must be too late to take part
	signal(syscall.SIGCONT, leaderPID)
	resumedAt := time.Now()

	// The length of the pause is known only once the old leader is back.
	for in = p.latestIncident(t); in.Ongoing; in = p.latestIncident(t) {
		require.Less(t, time.Since(resumedAt), waitLimit, "the incident does not end")
		time.Sleep(pollInterval)
	}
	return leader, in
}

// traceEvent is a line of a trace, without the fields that depend on where the trace begins.
type traceEvent struct {
	Node, Kind, From, To, Message, Value, Note string
	Ballot                                     any // a configuration has a number
	Slot                                       int64
}

func parseTraceEvents(t *testing.T, lines string) (events []traceEvent) {
	t.Helper()
	for line := range strings.Lines(lines) {
		var e traceEvent
		require.NoError(t, json.Unmarshal([]byte(line), &e))
		events = append(events, e)
	}
	return events
}

// electionAfter returns the last election that has replaced a node.
func electionAfter(t *testing.T, in play.Incident, victim int, verb string) play.Election {
	t.Helper()
	var titles []string
	for _, e := range slices.Backward(in.Elections) {
		if strings.HasPrefix(e.Replay.Title, fmt.Sprintf("Node %d %s,", victim, verb)) {
			return e
		}
		titles = append(titles, e.Replay.Title)
	}
	require.FailNow(t, "the election is missing", "node %d %s: %q\n%s", victim, verb, titles, in.Trace)
	return play.Election{}
}

// checkElection compares a replay with the rules of Paxos, and with the unabridged recordings. It
// returns the number of candidates.
func (p *playProcess) checkElection(t *testing.T, e play.Election, victim int, writes bool) int {
	t.Helper()
	var whole play.LastMinute
	require.Equal(t, http.StatusOK, p.post(t, "last-minute", &whole))
	recorded := parseTraceEvents(t, whole.Trace)
	kept := parseTraceEvents(t, e.Trace)
	for _, event := range kept {
		if event.Node != "" {
			require.True(t, slices.Contains(recorded, event), "%+v was not recorded", event)
		}
	}

	var names []string
	var shown []electionreplay.Message
	stages := map[string]electionreplay.Stage{}
	for _, s := range e.Replay.Stages {
		t.Logf("%-10s %7s  %s %s", s.Name, s.Elapsed, s.Sentence, s.Detail)
		require.True(t, !s.Skipped || (s.Name == electionreplay.FirstSlot && !writes), e.Trace)
		names = append(names, s.Name)
		shown = append(shown, s.Messages...)
		stages[s.Name] = s
	}
	require.Equal(t, []string{"Failure", "Suspicion", "Prepare", "Promises", "First slot"}, names)
	for _, m := range shown {
		kind, _, _ := strings.Cut(m.Label, " ")
		require.True(t, slices.ContainsFunc(kept, func(x traceEvent) bool {
			return x.From == m.From && x.To == m.To && x.Message == kind
		}), "%+v is not in the trace", m)
	}

	winner := e.Replay.Winner
	require.NotEqual(t, strconv.Itoa(victim), winner)
	require.Contains(t, stages[electionreplay.Failure].Sentence, fmt.Sprintf("Node %d, the leader", victim))
	first := func(kind, message string) int {
		return slices.IndexFunc(kept, func(x traceEvent) bool {
			return x.Kind == kind && x.Message+x.Note == message
		})
	}
	require.IsIncreasing(t, []int{first("crash", ""), first("note", "suspects"),
		first("send", "prepare"), first("deliver", "promise"), first("lead", "")}, e.Trace)

	// Together with its own vote, the winner has a majority in both phases.
	others := len(stages[electionreplay.Failure].Nodes) / 2
	votes := func(stage, kind string) (count int) {
		for _, m := range stages[stage].Messages {
			if strings.HasPrefix(m.Label, kind) && m.To == winner && m.Fate == "" {
				require.NotEqual(t, strconv.Itoa(victim), m.From)
				count++
			}
		}
		return count
	}
	require.GreaterOrEqual(t, votes(electionreplay.Promises, "promise"), others, e.Trace)
	if writes {
		require.GreaterOrEqual(t, votes(electionreplay.FirstSlot, "accepted"), others, e.Trace)
	}

	candidates := map[string]bool{}
	for _, m := range stages[electionreplay.Prepare].Messages {
		candidates[m.From] = true
	}
	require.True(t, candidates[winner])
	require.Equal(t, len(candidates) > 1,
		strings.Contains(stages[electionreplay.Prepare].Sentence, "competing"))
	return len(candidates)
}

// replaceLeader causes an election in one of four ways, checks its replay, and returns the number of
// its candidates.
func (p *playProcess) replaceLeader(t *testing.T, way string) int {
	t.Helper()
	switch way {
	case "kill":
		victim, in := p.runStep(t, way)
		return p.checkElection(t, electionAfter(t, in, victim, "stops"), victim, true)
	case "freeze":
		victim, in := p.runStep(t, way)
		return p.checkElection(t, electionAfter(t, in, victim, "freezes"), victim, true)
	case "duel":
		victim, in := p.provokeDuel(t)
		return p.checkElection(t, electionAfter(t, in, victim, "freezes"), victim, false)
	}

	victim := p.awaitLeader(t)
	p.post(t, fmt.Sprintf("nodes/%d/stop", victim), nil)
	defer p.post(t, fmt.Sprintf("nodes/%d/restart", victim), nil)
	return p.checkElection(t, electionAfter(t, p.latestIncident(t), victim, "stops"), victim, false)
}

func TestTwentyRealElectionsHaveTheirStages(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	ways := []string{"kill", "freeze", "by hand", "kill", "duel"}
	for _, nodes := range []string{"3", "5"} {
		t.Run(nodes+" nodes", func(t *testing.T) {
			p := startPlay(t, "--nodes", nodes)
			duels := 0
			for _, way := range slices.Repeat(ways, 2) {
				if p.replaceLeader(t, way) > 1 {
					duels++
				}
			}

			// A duel is a race, which one candidate may win before the other has started.
			for tries := 0; duels == 0; tries++ {
				require.Less(t, tries, 30, "no election has had two candidates")
				duels += p.replaceLeader(t, "duel") - 1
			}
			t.Logf("%d elections had several candidates", duels)
		})
	}
}

func TestKillsAndRestartsOutsideTheStepsFormOneIncident(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	p := startPlay(t)
	leader := p.awaitLeader(t)
	follower := leader%clusterSize + 1
	require.Equal(t, http.StatusNoContent, p.post(t, "incidents/1", nil))

	// The first kill comes from a terminal, and the second destroys the majority.
	pid := nodePID(t, p.dataDir, follower)
	require.NoError(t, syscall.Kill(pid, syscall.SIGSTOP))
	time.Sleep(2 * time.Second) // the last sign of life precedes the exit by more than an incident's margin
	require.NoError(t, syscall.Kill(pid, syscall.SIGKILL))
	in := p.latestIncident(t)
	require.NotNil(t, in.Timeline)
	require.Contains(t, in.Trace, fmt.Sprintf(`"node":"%d","kind":"crash"`, follower))
	p.post(t, fmt.Sprintf("nodes/%d/stop", leader), nil)
	p.post(t, fmt.Sprintf("nodes/%d/restart", follower), nil)

	in = p.latestIncident(t)
	require.NotEmpty(t, in.Elections, in.Trace)
	require.Contains(t, in.Trace, fmt.Sprintf(`"node":"%d","kind":"crash"`, follower))
	require.Contains(t, in.Trace, fmt.Sprintf(`"node":"%d","kind":"crash"`, leader))
	require.Contains(t, in.Elections[len(in.Elections)-1].Trace, `"message":"promise"`)

	require.Equal(t, http.StatusNoContent, p.post(t, "reset", nil))
	require.Zero(t, p.awaitReport(t, func(playReport) bool { return true }).Tour.Incident)
}

func TestIncidentOfALaterStepHasItsPauseAndAdvisesNoCommand(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	p := startPlay(t)
	p.runStep(t, "kill")
	victim, in := p.runStep(t, "kill")

	require.Contains(t, in.Account[0].Text, "an earlier fault")
	require.NotContains(t, in.Account[0].Text, "synod trace")
	require.NotContains(t, in.Trace, "--last")

	isMeasured := func(e play.Election) bool { return e.Replay.Measurement != "" }
	measured := slices.IndexFunc(in.Elections, isMeasured)
	require.NotEqual(t, -1, measured, in.Trace)
	require.Contains(t, in.Elections[measured].Replay.Title, fmt.Sprintf("Node %d stops", victim))
}
