package sim

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/electionreplay"
	"github.com/synodlab/synod/native/internal/flight"
	"github.com/synodlab/synod/native/internal/flight/account"
	"github.com/synodlab/synod/native/internal/flight/events"
	"github.com/synodlab/synod/native/internal/timeline"
)

// An accountView is what an operator has at hand after a run: the flight files on the current disks
// of some machines, whose clocks may be wrong.
type accountView struct {
	*groundTruth
	world *World
	nodes []paxos.NodeID
	skew  [paxos.MaxNodes]time.Duration
	// slack is how wrong a time may be. Heartbeats date events only to within their interval.
	slack time.Duration

	lines []account.Line // all of them, without any shortening
	bands []account.Band
}

// checkAccounts checks the accounts of the run that several operators would get.
func (w *World) checkAccounts() *Failure {
	for _, p := range w.processes() {
		p.life.takeRecording(p)
	}

	if problem := w.checkQuietRecorders(); problem != "" {
		return &Failure{Name: "flight recorder", At: w.now, Detail: problem}
	}

	random := newRandom(w.result.Seed)
	for _, isComplete := range []bool{true, false} {
		v := w.newAccountView(random, isComplete)
		if problem := v.check(random, isComplete); problem != "" {
			return &Failure{Name: "account", At: w.now, Detail: v.describe(problem)}
		}
	}
	return nil
}

// checkQuietRecorders checks that the recorders of an idle run have fallen quiet, and that their
// inputs can be replayed although they have gaps.
func (w *World) checkQuietRecorders() string {
	if !w.options.Idle {
		return ""
	}

	hasMark := false
	for _, l := range w.truth.lives {
		hasMark = hasMark || bytes.Contains(l.flightEvents, []byte(events.Idle))
		player := paxos.NewPlayer(1 << 30)
		if _, err := player.Play(l.flightInputs); err != nil || player.Comparison().Different > 0 {
			return fmt.Sprintf("the inputs of node %d from %v on replay differently: %v",
				l.id, l.from, err)
		}
	}
	if !hasMark {
		return "no recorder has fallen quiet"
	}
	return ""
}

func (w *World) newAccountView(random *rand.Rand, isComplete bool) *accountView {
	v := &accountView{
		groundTruth: w.truth,
		world:       w,
		slack:       w.Plan.Election/2 + 2*w.Plan.LinkTime + 200*time.Millisecond,
	}
	isSkewed := random.IntN(2) == 0
	for _, m := range w.machines {
		if m == nil || len(v.flightEventsOf(m.ID)) == 0 || (!isComplete && random.IntN(3) == 0) {
			continue
		}
		v.nodes = append(v.nodes, m.ID)
		if isSkewed {
			limit := int64(Pick(random, 50*time.Millisecond, 5*time.Second, 48*time.Hour))
			v.skew[m.ID] = time.Duration(random.Int64N(2*limit) - limit)
		}
	}
	return v
}

// isRecorded reports whether the view has the events of a process.
func (v *accountView) isRecorded(l *processLife) bool {
	return slices.Contains(v.nodes, l.id) && l.disk == v.world.machines[l.id].disk &&
		len(l.flightEvents) > 0
}

func (v *accountView) flightEventsOf(id paxos.NodeID) (lines []byte) {
	for _, l := range v.lives {
		if l.id == id && l.disk == v.world.machines[id].disk {
			lines = append(lines, l.flightEvents...)
		}
	}
	return lines
}

func (v *accountView) reconstruct() (*flight.Trace, events.Clocks) {
	var streams []*events.Stream
	var recordings []account.Recording
	for _, id := range v.nodes {
		s := events.Parse(v.flightEventsOf(id))
		for i := range s.Events {
			s.Events[i].At += events.TimeOf(v.skew[id])
		}
		streams = append(streams, s)
		isDead := v.world.machines[id].process == nil
		recordings = append(recordings, account.Recording{Stream: s, Dead: isDead})
	}
	clocks := events.Align(streams)
	return flight.MergeStreams(account.Reconstruct(recordings, clocks), streams, 0), clocks
}

// check returns the first problem of the view's account, or "".
func (v *accountView) check(random *rand.Rand, isComplete bool) string {
	if len(v.nodes) == 0 {
		return ""
	}
	merged, clocks := v.reconstruct()
	history := merged.History
	v.lines = history.Account(0, math.MaxInt32)
	v.bands = history.Bands(0)

	// The account says that it cannot compare these clocks, so nothing can be expected of its times.
	for _, id := range clocks.Uncompared {
		if v.skew[id] != v.skew[v.nodes[0]] {
			return ""
		}
	}

	// The account of only the last minutes has a heading that sums up the time before them.
	first := v.lines[0].At
	since := first + events.Time(random.Int64N(int64(history.End()-first)+1))
	laterHeading := history.Account(since, account.MaxLines)[:1]
	if !v.coversPeriod(v.lines[0]) || !v.coversPeriod(laterHeading[0]) {
		return "the period is wrong: " + laterHeading[0].Text
	}

	for _, line := range slices.Concat(v.lines, laterHeading) {
		if problem := v.checkLine(line); problem != "" {
			return fmt.Sprintf("%s: %s %s", problem, line.Clock, line.Text)
		}
	}
	if problem := v.checkShortened(history.Account(0, account.MaxLines)); problem != "" {
		return problem
	}
	if _, err := timeline.Parse(history.Timeline(since).Encode()); err != nil {
		return err.Error()
	}
	for _, e := range electionreplay.Find(merged, time.Time{}, electionreplay.Pause{}) {
		if problem := v.checkReplay(e); problem != "" {
			return problem
		}
	}

	var bands []band
	for _, b := range v.bands {
		bands = append(bands, v.newBand(b, history.End()))
	}
	if problem := v.checkBands(bands); problem != "" {
		return problem
	}
	if isComplete {
		return v.checkNothingIsMissing(bands)
	}
	return ""
}

// timeOf converts a time of the account, which is by the first node's clock, to the run's time.
func (v *accountView) timeOf(at events.Time) time.Duration {
	return time.UnixMicro(int64(at)).Sub(simulationStartTime) - v.skew[v.nodes[0]]
}

// checkShortened checks that the short account lists or counts every election of the long one.
func (v *accountView) checkShortened(short []account.Line) string {
	if len(short) > account.MaxLines {
		return fmt.Sprintf("the account has %d lines", len(short))
	}
	count := func(lines []account.Line) (sum, most int) {
		for _, line := range lines {
			sum += line.Elections
			most = max(most, line.Elections)
		}
		return sum, most
	}
	// A folded line counts all elections, including one that is listed too.
	want, _ := count(v.lines)
	if sum, most := count(short); sum != want && most != want {
		return fmt.Sprintf("the short account has %d of %d elections", sum, want)
	}
	return ""
}

// leavesEvidence reports whether the recordings must show a reign. A leader can die before it has
// written anything or has reached anybody, and its disk can be replaced.
func (v *accountView) leavesEvidence(r *reign) bool {
	if r.to == r.from {
		return false
	}
	if v.hasWritten(r) {
		return true
	}

	return slices.ContainsFunc(v.lives, func(l *processLife) bool {
		late := v.written(l)
		late.from = max(late.from, r.from+2*v.slack)
		late.to = min(late.to, r.to-time.Second)
		// On a slow link, the other messages of that time can be older than the election.
		return len(l.pauses) == 0 && late.containsAny(l.claimedAt[r.ballot])
	})
}

// hasWritten reports whether the view must have the event with which a reign begins.
func (v *accountView) hasWritten(r *reign) bool {
	writing := interval{r.from, r.from + v.slack}
	isKept := v.isRecorded(r.life) && r.life.recordedFrom <= r.from && !r.life.lostEvents
	return isKept && !r.life.isPausedDuring(writing) && min(r.life.to, v.world.now) > writing.to
}

// mayLookLate reports whether a higher ballot wins so soon after a reign has begun that the
// comparison of two wrong clocks cannot tell which came first.
func (v *accountView) mayLookLate(r *reign) bool {
	return slices.ContainsFunc(v.reigns, func(next *reign) bool {
		uncertainty := v.world.Plan.LinkTime + v.longestDelay(interval{r.from, next.from})
		return next.ballot > r.ballot && next.from-r.from < uncertainty &&
			v.skew[next.life.id] != v.skew[r.life.id]
	})
}

func (v *accountView) describe(problem string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\nThe account of nodes %v is:", problem, v.nodes)
	for _, line := range v.lines {
		fmt.Fprintf(&b, "\n%10.3f %s", v.timeOf(line.At).Seconds(), line.Text)
	}

	for _, band := range v.bands {
		fmt.Fprintf(&b, "\n  %v", v.newBand(band, 0))
	}

	fmt.Fprintf(&b, "\nA time may be wrong by %v. The processes and the leaders were:", v.slack)
	for _, l := range v.lives {
		fmt.Fprintf(&b, "\n  node %d runs %v, recorded: %t, pauses: %v",
			l.id, l.interval, v.isRecorded(l), l.pauses)
	}
	for _, r := range v.reigns {
		fmt.Fprintf(&b, "\n  node %d leads %v with ballot %v", r.life.id, r.interval, r.ballot)
	}
	return b.String()
}
