package check

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/trace"
)

// The nodes of every run of these tests.
const (
	s1, s2, s3 = trace.Node(0), trace.Node(1), trace.Node(2)
	c1, c2     = trace.Node(3), trace.Node(4)

	acceptKind = 1
)

// checkedTrace is a handwritten trace whose records are checked as they are appended. Each step
// adds one record, numbered from 0, and advances the time by a millisecond.
type checkedTrace struct {
	*testing.T
	log        trace.Log
	judge      *Judge
	violations []Violation
}

func judgeConfig(log *trace.Log) Config {
	return Config{Log: log, Servers: SetOf(s1, s2, s3), Acceptors: SetOf(s1, s2, s3),
		Proposers: SetOf(s1, s2, s3), Clients: SetOf(c1, c2), Quorum: 2, AcceptKind: acceptKind,
		AcceptPromises: true, TimeoutHi: 100_000}
}

func newTrace(t *testing.T) *checkedTrace {
	r := &checkedTrace{T: t}
	r.log.Nodes = []string{"S1", "S2", "S3", "C1", "C2"}
	r.log.Kinds = []string{"accept"}
	r.judge = New(judgeConfig(&r.log))
	return r
}

// withoutAccepts resets the checker so that it expects a protocol that has no accept events.
func (r *checkedTrace) withoutAccepts() *checkedTrace {
	c := judgeConfig(&r.log)
	c.Quorum = 0
	r.judge.Reset(c)
	return r
}

func (r *checkedTrace) intern(text string) trace.Value { return r.log.Names.Of(text) }

func (r *checkedTrace) add(rec trace.Record) *checkedTrace {
	rec.At = int64(len(r.log.Records)+1) * 1000
	r.judge.Event(r.log.Append(rec))
	r.violations = append(r.violations, r.judge.Violations()...)
	return r
}

func (r *checkedTrace) note(n trace.Node, word, value string) *checkedTrace {
	rec := trace.New(trace.Note, n)
	rec.Note, rec.Value = r.intern(word), r.intern(value)
	return r.add(rec)
}

func (r *checkedTrace) issues(n trace.Node, value string) *checkedTrace {
	return r.note(n, trace.Proposes, value)
}

func (r *checkedTrace) promises(n trace.Node, ballot int64) *checkedTrace {
	rec := trace.New(trace.Promise, n)
	rec.Ballot = ballot
	return r.add(rec)
}

func (r *checkedTrace) proposes(n trace.Node, ballot int64, value string) *checkedTrace {
	rec := trace.New(trace.Send, n)
	rec.Type, rec.Ballot, rec.Value, rec.From = acceptKind, ballot, r.intern(value), n
	return r.add(rec)
}

func (r *checkedTrace) accepts(n trace.Node, ballot int64, value string) *checkedTrace {
	return r.acceptsIn(trace.NoNumber, n, ballot, value)
}

func (r *checkedTrace) acceptsIn(
	slot int64, n trace.Node, ballot int64, value string,
) *checkedTrace {
	rec := trace.New(trace.Accept, n)
	rec.Slot, rec.Ballot, rec.Value = slot, ballot, r.intern(value)
	return r.add(rec)
}

func (r *checkedTrace) learns(n trace.Node, slot int64, value string) *checkedTrace {
	rec := trace.New(trace.Chosen, n)
	rec.Slot, rec.Value = slot, r.intern(value)
	return r.add(rec)
}

// history returns the sequence of commands.
func (r *checkedTrace) history(commands ...string) trace.History {
	h := trace.History(0)
	for _, c := range commands {
		h = r.log.Histories.Then(h, r.intern(c))
	}
	return h
}

// executes appends a record in which n executes the last of the given commands. The record's state
// consists of all of them.
func (r *checkedTrace) executes(n trace.Node, commands ...string) *checkedTrace {
	rec := trace.New(trace.Execute, n)
	rec.Value, rec.State = r.intern(commands[len(commands)-1]), r.history(commands...)
	return r.add(rec)
}

// getsReply appends a record in which client n receives the reply to command. The reply lists the
// commands executed so far, given in state.
func (r *checkedTrace) getsReply(n trace.Node, command string, state ...string) *checkedTrace {
	rec := trace.New(trace.Reply, n)
	rec.Value, rec.State = r.intern(command), r.history(state...)
	return r.add(rec)
}

// getsResult appends a reply with a text result for client n.
func (r *checkedTrace) getsResult(n trace.Node, command, answer string) *checkedTrace {
	rec := trace.New(trace.Reply, n)
	rec.Value, rec.VValue = r.intern(command), r.intern(answer)
	return r.add(rec)
}

func (r *checkedTrace) sends(n trace.Node, command string) *checkedTrace {
	rec := trace.New(trace.Send, n)
	rec.Type, rec.Value, rec.From = 2, r.intern(command), n
	return r.add(rec)
}

func (r *checkedTrace) event(kind trace.Kind, n trace.Node) *checkedTrace {
	return r.add(trace.New(kind, n))
}

func (r *checkedTrace) leads(n trace.Node, view int64) *checkedTrace {
	rec := trace.New(trace.Lead, n)
	rec.Ballot = view
	return r.add(rec)
}

// startsRound appends a record in which n starts a round with the given ballot.
func (r *checkedTrace) startsRound(n trace.Node, ballot int64) *checkedTrace {
	rec := trace.New(trace.Note, n)
	rec.Note, rec.Ballot = r.intern(trace.Round), ballot
	return r.add(rec)
}

func (r *checkedTrace) refuses(acceptor, owner trace.Node, ballot int64) *checkedTrace {
	rec := trace.New(trace.Note, acceptor)
	rec.Note, rec.Ballot, rec.VBallot, rec.To = r.intern(trace.Refuses), ballot, ballot+1, owner
	return r.add(rec)
}

func (r *checkedTrace) end(quiet bool) *checkedTrace {
	r.judge.End(int64(len(r.log.Records))*1000, quiet)
	r.violations = append(r.violations, r.judge.Violations()...)
	return r
}

// requireViolation requires that the property name was violated by the record with index event, in
// conflict with the record with index other. The violation must have been reported as soon as it
// occurred.
func (r *checkedTrace) requireViolation(name string, event, other int) Result {
	r.Helper()
	got := r.judge.Result(name)
	require.Equal(r, "breaks", got.Status.String(), name)
	require.Equal(r, [2]int{event, other}, [2]int{got.Event, got.Other}, "%s: %s", name, got.Detail)
	require.NotEmpty(r, got.Detail)
	if Safety(name) {
		require.Contains(r, r.violations, Violation{name, event, other, got.Finding})
	}
	return got
}

// party returns a party of a finding that has a node and a value.
func (r *checkedTrace) party(n trace.Node, value string) Party {
	return Party{Node: n, Value: r.log.Names.Of(value)}
}

// vote returns a party of a finding that has a value and a ballot.
func (r *checkedTrace) vote(value string, ballot int64) Party {
	return Party{Value: r.log.Names.Of(value), Ballot: ballot}
}

func (r *checkedTrace) requireStatus(s Status, names ...string) {
	r.Helper()
	for _, name := range names {
		got := r.judge.Result(name)
		require.Equal(r, s.String(), got.Status.String(), "%s: %s", name, got.Detail)
	}
}
