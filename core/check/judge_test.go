package check

import (
	"reflect"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/synodlab/synod/core/trace"
)

// appendCommands appends a long correct run: n commands that are accepted, chosen, executed and
// answered, with an occasional crash and new round.
func (r *checkedTrace) appendCommands(n int) *checkedTrace {
	var done []string
	for k := range n {
		m, slot := "m"+strconv.Itoa(k), int64(k+1)
		done = append(done, m)
		r.issues(c1, m).startsRound(s1, slot).proposes(s1, slot, m)
		r.promises(s1, slot).promises(s2, slot)
		r.acceptsIn(slot, s1, slot, m).acceptsIn(slot, s2, slot, m)
		for _, s := range []trace.Node{s1, s2, s3} {
			r.learns(s, slot, m).executes(s, done...)
		}
		r.getsReply(c1, m, done...)
		r.note(s3, trace.Waits, m).note(s3, trace.Settled, m).leads(s1, slot)
	}
	return r
}

func TestLongCorrectRunViolatesNoProperty(t *testing.T) {
	r := newTrace(t).appendCommands(50).end(true)
	require.Empty(t, r.violations)
	for _, got := range r.judge.Results(nil) {
		require.NotEqual(t, Breaks, got.Status, got.Name)
	}
	r.requireStatus(Holds, "agree", "chosen-once", "valid", "learn", "stable", "promise", "order",
		"prefix", "once", "reply-durable", "linearizable", "one-primary", "all-execute", "decides")
	require.Len(t, r.judge.Chosen(), 50)
}

func TestCheckerAllocatesNothingInSteadyState(t *testing.T) {
	r := newTrace(t).appendCommands(100)
	c := judgeConfig(&r.log)
	require.Zero(t, testing.AllocsPerRun(10, func() {
		r.judge.Reset(c)
		for i := range r.log.Records {
			r.judge.Event(i)
		}
		r.judge.End(0, true)
	}))
}

func TestOnlySelectedPropertiesAreChecked(t *testing.T) {
	r := newTrace(t)
	c := judgeConfig(&r.log)
	c.Checks = []string{"order", "no such check"}
	r.judge.Reset(c)
	r.executes(s1, "a").executes(s2, "b").executes(s2, "b", "b").end(true)
	r.requireStatus(NotApplicable, "agree", "once", "all-execute", "valid", "no such check")
	r.requireViolation("order", 1, 0)
	require.Len(t, r.judge.Results(nil), 1)
	require.Len(t, r.violations, 1)
}

func TestEachViolationIsReportedOnce(t *testing.T) {
	r := newTrace(t).withoutAccepts().executes(s1, "a").executes(s2, "b").executes(s3, "c").
		executes(s2, "b", "d")
	names := []string{}
	for _, v := range r.violations {
		names = append(names, v.Name)
	}
	slices.Sort(names)
	require.Equal(t, []string{"agree", "order", "valid"}, names)
}

func TestPropertyNamesAreKnownAndListSafetyFirst(t *testing.T) {
	all := Names()
	require.Len(t, all, 22)
	for i, name := range all {
		require.Less(t, findProperty(name), numProperties, name)
		require.Equal(t, i < 17, Safety(name), name)
	}
	require.Equal(t, numProperties, findProperty("consistency"))
	require.False(t, Safety("consistency"))
}

// appendRandom appends a random event, chosen from a small set of nodes, values and ballots.
func (r *checkedTrace) appendRandom(t *rapid.T) {
	node := func(label string) trace.Node { return trace.Node(rapid.IntRange(0, 2).Draw(t, label)) }
	client := trace.Node(rapid.IntRange(3, 4).Draw(t, "client"))
	value := rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "value")
	state := rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b", "c"}), 1, 3).Draw(t, "state")
	ballot := rapid.Int64Range(0, 3).Draw(t, "ballot")
	n := node("node")
	switch rapid.IntRange(0, 11).Draw(t, "kind") {
	case 0:
		r.issues(client, value)
	case 1:
		r.promises(n, ballot)
	case 2:
		r.proposes(n, ballot, value)
	case 3:
		r.acceptsIn(rapid.Int64Range(1, 2).Draw(t, "slot"), n, ballot, value)
	case 4:
		r.learns(n, rapid.Int64Range(1, 2).Draw(t, "slot"), value)
	case 5:
		r.executes(n, state...)
	case 6:
		r.getsReply(client, value, state...)
	case 7:
		faults := []trace.Kind{trace.Crash, trace.Restart, trace.Lose}
		r.event(rapid.SampledFrom(faults).Draw(t, "fault"), n)
	case 8:
		r.leads(n, ballot)
	case 9:
		r.startsRound(n, ballot).refuses(n, node("owner"), ballot)
	case 10:
		words := []string{trace.Waits, trace.Settled, trace.Commits, trace.Aborts, trace.Wiped}
		r.note(n, rapid.SampledFrom(words).Draw(t, "word"), value)
	case 11:
		r.getsResult(client, value,
			rapid.SampledFrom([]string{"granted", "released"}).Draw(t, "answer"))
	}
}

// verdicts returns all results of a judge.
func (r *checkedTrace) verdicts(j *Judge) []Result {
	all := []Result{j.Livelock(2), j.Decides(1), j.NoProgress(1, SetOf(c1)), j.Blocked(0)}
	for _, name := range Names() {
		all = append(all, j.Result(name))
	}
	return all
}

func TestCopiedCheckerBehavesLikeTheOriginal(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		r := newTrace(t)
		for range rapid.IntRange(0, 30).Draw(rt, "before") {
			r.appendRandom(rt)
		}
		other := newTrace(t).appendCommands(2).judge // a judge whose memory is already in use
		other.CopyFrom(r.judge)
		split := len(r.log.Records)
		for range rapid.IntRange(0, 20).Draw(rt, "after") {
			r.appendRandom(rt)
		}
		r.end(true)
		for i := split; i < len(r.log.Records); i++ {
			other.Event(i)
		}
		other.End(r.judge.now, true)
		require.Equal(t, r.verdicts(r.judge), r.verdicts(other))
		require.Equal(t, r.judge.RolledBack(), other.RolledBack())
	})
}

func TestResetCheckerBehavesLikeANewOne(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		r := newTrace(t)
		for range rapid.IntRange(0, 40).Draw(rt, "records") {
			r.appendRandom(rt)
		}
		used := newTrace(t).appendCommands(3).executes(s1, "x").executes(s2, "y").end(true).judge
		used.Reset(judgeConfig(&r.log))
		for i := range r.log.Records {
			used.Event(i)
		}
		require.Equal(t, r.verdicts(r.judge), r.verdicts(used))
	})
}

func TestCopiedCheckerSharesNoMemory(t *testing.T) {
	r := newTrace(t).appendCommands(5).note(s1, trace.Waits, "t").note(s1, trace.Commits, "t").
		executes(s3, "z").end(true)
	rec := trace.New(trace.Configure, s1)
	rec.Slot, rec.Value = 100, r.intern("S1 S2")
	r.add(rec)
	promise := trace.New(trace.Promise, s1)
	promise.Slot, promise.Ballot = 1, 1000
	r.add(promise)
	copied := new(Judge)
	copied.CopyFrom(r.judge)
	slices := 0
	requireDeepCopy(t, reflect.ValueOf(r.judge).Elem(), reflect.ValueOf(copied).Elem(),
		"Judge", &slices)
	require.Greater(t, slices, 20)
}

// requireDeepCopy fails the test unless a is an independent copy of b: their scalar fields must be
// equal, and their slices must have the same lengths but not share memory.
func requireDeepCopy(t *testing.T, a, b reflect.Value, path string, slices *int) {
	switch a.Kind() {
	case reflect.Slice:
		if path == "Judge.cfg.Checks" {
			return
		}
		*slices++
		require.Equal(t, a.Len(), b.Len(), path)
		require.NotZero(t, a.Len(), "%s is empty: the test says nothing about it", path)
		require.NotEqual(t, a.Pointer(), b.Pointer(), path)
	case reflect.Struct:
		for i := range a.NumField() {
			requireDeepCopy(t, a.Field(i), b.Field(i), path+"."+a.Type().Field(i).Name, slices)
		}
	case reflect.Array:
		require.True(t, a.Equal(b), path)
	case reflect.Bool, reflect.Int, reflect.Int32, reflect.Int64:
		require.True(t, a.Equal(b), path)
	}
}

func TestRolledBackReplyCountMatchesBruteForce(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		r := newTrace(t)
		var states []trace.History
		for range rapid.IntRange(0, 9).Draw(rt, "answers") {
			state := rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b"}), 1, 4).Draw(rt, "state")
			r.getsReply(c1, "a", state...)
			states = append(states, r.history(state...))
		}
		require.Equal(t, naiveRolledBack(&r.log.Histories, states), r.judge.RolledBack())
	})
}

// naiveRolledBack computes RolledBack by brute force, trying every set of replies to keep.
func naiveRolledBack(t *trace.Histories, states []trace.History) int {
	best := len(states)
	for kept := range 1 << len(states) {
		if allComparable(t, states, kept) {
			best = min(best, len(states)-Set(kept).Len())
		}
	}
	return best
}

func allComparable(t *trace.Histories, states []trace.History, kept int) bool {
	for a := range states {
		for b := range a {
			if kept>>a&1 == 1 && kept>>b&1 == 1 && !t.Comparable(states[a], states[b]) {
				return false
			}
		}
	}
	return true
}

func TestHistoryChecksAgreeWithBruteForceVersions(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		r := newTrace(t).withoutAccepts()
		type sequence struct {
			node  trace.Node
			state trace.History
		}
		var all []sequence
		for range rapid.IntRange(1, 8).Draw(rt, "executions") {
			state := rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b"}), 1, 4).Draw(rt, "state")
			n := trace.Node(rapid.IntRange(0, 2).Draw(rt, "node"))
			r.event(trace.Restart, n).executes(n, state...).getsReply(c1, "a", state...)
			all = append(all, sequence{n, r.history(state...)})
		}
		order, stable, prefix := Holds, Holds, Holds
		for a := range all {
			for b := range a {
				if r.log.Histories.Comparable(all[a].state, all[b].state) {
					continue
				}
				prefix = Breaks
				if all[a].node == all[b].node {
					stable = Breaks
				} else {
					order = Breaks
				}
			}
		}
		r.requireStatus(prefix, "prefix", "agree", "reply-durable")
		if stable == Holds {
			r.requireStatus(order, "order")
		}
		r.requireStatus(stable, "stable")
	})
}

func BenchmarkCheckTrace(b *testing.B) {
	r := newTrace(&testing.T{}).appendCommands(1000)
	c := judgeConfig(&r.log)
	b.ReportAllocs()
	for b.Loop() {
		r.judge.Reset(c)
		for i := range r.log.Records {
			r.judge.Event(i)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(r.log.Records)), "ns/event")
}
