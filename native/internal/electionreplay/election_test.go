package electionreplay

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/flight"
	"github.com/synodlab/synod/native/internal/flight/account"
	"github.com/synodlab/synod/native/internal/flight/events"
)

var began = time.Date(2027, 1, 4, 10, 0, 0, 0, time.UTC)

// A script writes a merged log, with a millisecond between two records.
type script struct {
	log  trace.Log
	now  int64
	sent uint32

	voters      []string
	firstLeader int // leads with round 1 when the log begins
}

// newScript returns a cluster that node 1 leads.
func newScript(nodes int) *script {
	s := &script{firstLeader: 1}
	for n := 1; n <= nodes; n++ {
		s.log.Nodes = append(s.log.Nodes, fmt.Sprint(n))
	}
	s.voters = s.log.Nodes
	s.log.Kinds = []string{"prepare", "promise", "nack", "accept", "accepted"}
	return s
}

func ballot(round, node int) int64 { return trace.Parts(uint64(round), 1, uint8(node)) }

func (s *script) wait(d time.Duration) { s.now += d.Microseconds() }

func (s *script) event(kind trace.Kind, node int, b int64) *trace.Record {
	s.wait(time.Millisecond)
	x := trace.New(kind, trace.Node(node-1))
	x.At = s.now
	x.Ballot = b
	return &s.log.Records[s.log.Append(x)]
}

func (s *script) note(node int, text, value string) *trace.Record {
	x := s.event(trace.Note, node, trace.NoNumber)
	x.Note = s.log.Names.Of(text)
	x.Value = s.log.Names.Of(value)
	return x
}

func (s *script) suspect(node, peer int, reason string) {
	s.note(node, trace.Suspects, reason).To = trace.Node(peer - 1)
}

// send returns the index of the message's record.
func (s *script) send(kind string, from, to int, b, slot int64) int {
	s.sent++
	x := s.event(trace.Send, from, b)
	x.Message = s.sent
	x.From = trace.Node(from - 1)
	x.To = trace.Node(to - 1)
	x.Slot = slot
	for i, name := range s.log.Kinds {
		if name == kind {
			x.Type = uint8(i + 1)
		}
	}
	return len(s.log.Records) - 1
}

func (s *script) end(kind trace.Kind, send int) {
	s.wait(time.Millisecond)
	x := s.log.Records[send]
	x.Kind = kind
	x.Node = x.To
	x.At = s.now
	x.Cause = uint32(send + 1)
	s.log.Append(x)
}

func (s *script) pass(kind string, from, to int, b int64) {
	s.end(trace.Deliver, s.send(kind, from, to, b, 1))
}

// elect lets a candidate collect promises, and win.
func (s *script) elect(round, winner int, voters ...int) {
	b := ballot(round, winner)
	s.event(trace.Promise, winner, b)
	for _, voter := range voters {
		s.pass("prepare", winner, voter, b)
		s.pass("promise", voter, winner, b)
	}
	s.event(trace.Lead, winner, b)
}

func (s *script) write(round, leader int, slot int64, voters ...int) {
	b := ballot(round, leader)
	for _, voter := range voters {
		s.end(trace.Deliver, s.send("accept", leader, voter, b, slot))
		s.event(trace.Accept, voter, b).Slot = slot
		s.wait(-time.Millisecond) // the reply leaves in the same turn
		s.end(trace.Deliver, s.send("accepted", voter, leader, b, 1))
	}
	x := s.event(trace.Chosen, leader, trace.NoNumber)
	x.Slot = slot
	x.Value = s.log.Names.Of(fmt.Sprintf("put k=%d", slot))
}

func (s *script) kill(leader int, witnesses ...int) {
	s.event(trace.Crash, leader, trace.NoNumber)
	for _, witness := range witnesses {
		s.suspect(witness, leader, events.ConnectionClosed)
	}
}

// merged returns the log with the history of its nodes, as their parent process would report it.
func (s *script) merged() *flight.Trace {
	zero := account.Time(began.UnixMicro())
	var recordings []*flight.Recording
	for n, name := range s.log.Nodes {
		r := &flight.Recording{Observed: account.Observations{Until: zero + account.Time(s.now)}}
		record := func(at int64, kind trace.Kind, format string, args ...any) {
			r.Events = fmt.Appendf(r.Events, `{"at":%d,"node":%q,"kind":%q%s}`+"\n",
				zero+account.Time(at), name, kind.String(), fmt.Sprintf(format, args...))
		}
		record(0, trace.Configure, `,"ballot":1,"value":%q,"note":"quorums %d/%[2]d"`,
			strings.Join(s.voters, " "), len(s.voters)/2+1)
		if n+1 == s.firstLeader {
			record(0, trace.Note, `,"ballot":"1.1.%s","note":%q`, name, events.Idle)
		}

		for _, x := range s.log.Records {
			switch {
			case int(x.Node) != n || x.Kind == trace.Lose:
			case x.Kind == trace.Crash:
				record(x.At, trace.Note, `,"note":"runs"`)
				r.Observed.Exits = append(r.Observed.Exits, account.Exit{At: zero + account.Time(x.At)})
				r.Dead = true
			case x.Kind == trace.Note:
				record(x.At, x.Kind, `,"to":"%d","value":%q,"note":%q`,
					x.To+1, s.log.Names.Text(x.Value), s.log.Names.Text(x.Note))
			default:
				record(x.At, x.Kind, `,"ballot":%q`, ballotText(x.Ballot))
				r.Dead = false
			}
		}
		if !r.Dead {
			record(s.now, trace.Note, `,"note":"runs"`)
		}
		recordings = append(recordings, r)
	}

	history, _ := flight.Reconstruct(recordings)
	return &flight.Trace{Log: &s.log, Began: began, History: history}
}

func (s *script) only(t *testing.T) Election {
	t.Helper()
	elections := Find(s.merged(), began, Pause{})
	require.Len(t, elections, 1)
	return elections[0]
}

// outline lists the stages with their messages.
func outline(r Replay) (lines []string) {
	for _, s := range r.Stages {
		line := s.Name
		if s.Skipped {
			line += " skipped"
		}
		for _, m := range s.Messages {
			line += strings.TrimRight(fmt.Sprintf(" | %s>%s %s %s", m.From, m.To, m.Label, m.Fate), " ")
		}
		lines = append(lines, line)
	}
	return lines
}

func roles(s Stage) (all []Role) {
	for _, n := range s.Nodes {
		all = append(all, n.Role)
	}
	return all
}

func killedLeader() *script {
	s := newScript(3)
	s.write(1, 1, 4, 2, 3)
	s.kill(1, 3, 2)
	s.end(trace.Lose, s.send("prepare", 2, 1, ballot(2, 2), 1))
	s.elect(2, 2, 3)
	s.end(trace.Lose, s.send("prepare", 2, 1, ballot(2, 2), 1))
	s.write(2, 2, 8, 3)
	s.write(2, 2, 12, 3)
	return s
}

func TestKilledLeaderIsReplacedInFiveStages(t *testing.T) {
	r := killedLeader().only(t).Replay
	require.Equal(t, "Node 1 stops, and node 2 becomes the leader", r.Title)
	require.Equal(t, []string{
		"Failure",
		"Suspicion",
		"Prepare | 2>1 prepare 2.1.2 lost | 2>3 prepare 2.1.2",
		"Promises | 3>2 promise 2.1.2",
		"First slot | 2>3 accept k=8 | 3>2 accepted",
	}, outline(r))
	require.Equal(t, "Nodes 2 and 3 suspect that node 1 has failed.", r.Stages[1].Sentence)
	require.Contains(t, r.Stages[1].Detail, "connections have closed")
	require.Equal(t, []Role{Stopped, Candidate, Follower}, roles(r.Stages[2]))
	require.Equal(t, []Role{Stopped, Leader, Follower}, roles(r.Stages[3]))
}

func TestTraceHoldsTheCaptionsAndOnlyTheMessagesOfTheReplay(t *testing.T) {
	e := killedLeader().only(t)
	reader := trace.NewReader()
	reader.Take((&flight.Trace{Log: e.Log}).Lines())
	reader.Finish()
	log := reader.Log

	var shown, stored []uint32
	account := flight.AccountOf(log)
	require.Len(t, account, 1+len(e.Replay.Stages)+1)
	for i, s := range e.Replay.Stages {
		require.Equal(t, s.Sentence+" "+s.Detail, account[1+i].Text)
		require.Regexp(t, `^10:00:00\.\d{3}$`, account[1+i].Clock)
		for _, m := range s.Messages {
			shown = append(shown, m.ID)
		}
	}
	for _, x := range log.Records {
		if x.Kind == trace.Send {
			stored = append(stored, x.Message)
		}
	}
	require.ElementsMatch(t, shown, stored)

	want, err := json.Marshal(e.Replay)
	require.NoError(t, err)
	require.Equal(t, string(want), log.Names.Text(log.Records[account[len(account)-1].Event].VValue))
	picture, err := flight.TimelineOf(log)
	require.NoError(t, err)
	require.Nil(t, picture)
}

func TestPauseBelongsToTheFirstElectionThatReplacesItsLeader(t *testing.T) {
	s := newScript(3)
	s.firstLeader = 0
	s.elect(1, 3, 1)
	for i, winner := range []int{1, 2, 1, 2} {
		s.wait(2 * time.Second)
		s.elect(2+i, winner, 3)
	}

	const sentence = "A client was writing at the time, and its writes paused for 29 ms."
	elections := Find(s.merged(), began, Pause{Leader: "1", Length: 29 * time.Millisecond})
	var measurements []string
	for _, e := range elections {
		measurements = append(measurements, e.Replay.Measurement)
	}
	require.Equal(t, []string{"", "", sentence, "", ""}, measurements)
	require.Equal(t, sentence, flight.AccountOf(elections[2].Log)[1].Text)
}

func TestLostPromiseIsNotSaidToHaveComeLater(t *testing.T) {
	for end, cameLater := range map[trace.Kind]bool{trace.Deliver: true, trace.Lose: false} {
		s := newScript(3)
		s.elect(2, 2, 3)
		s.end(end, s.send("promise", 1, 2, ballot(2, 2), 1))

		detail := s.only(t).Replay.Stages[3].Detail
		require.Equal(t, cameLater, strings.Contains(detail, "came later"), detail)
	}
}

func TestFrozenLeaderDoesNotAnswerInTheReplay(t *testing.T) {
	s := newScript(3)
	s.write(1, 1, 4, 2, 3)
	s.wait(time.Second)
	s.suspect(3, 1, "")
	waiting := s.send("prepare", 3, 1, ballot(2, 3), 1)
	s.elect(2, 3, 2)
	s.wait(2 * time.Second)
	s.note(1, events.Wakes, "3s")
	s.end(trace.Deliver, waiting)
	s.pass("promise", 1, 3, ballot(2, 3))

	r := s.only(t).Replay
	require.Equal(t, "Node 1 freezes, and node 3 becomes the leader", r.Title)
	require.Equal(t, []string{
		"Failure",
		"Suspicion",
		"Prepare | 3>1 prepare 2.1.3 late | 3>2 prepare 2.1.3",
		"Promises | 2>3 promise 2.1.3",
		"First slot skipped",
	}, outline(r))
	require.Contains(t, r.Stages[1].Detail, "wait for an election timer")
}

func TestLeaderThatWakesLateIsNotTakenForTheNextVictim(t *testing.T) {
	s := newScript(3)
	s.elect(2, 2, 3)
	s.wait(2 * time.Second)
	s.event(trace.StepDown, 1, ballot(1, 1))
	s.suspect(1, 2, "")
	s.note(1, trace.Trusts, "").To = 1
	s.wait(2 * time.Second)
	s.kill(2, 3)
	s.elect(3, 3, 1)

	r := Find(s.merged(), began, Pause{})[1].Replay
	require.Equal(t, "Node 2 stops, and node 3 becomes the leader", r.Title)
	require.Equal(t, "Node 3 suspects that node 2 has failed.", r.Stages[1].Sentence)
}

func TestLatePrepareOfTheOldLeaderIsNoRival(t *testing.T) {
	s := newScript(3)
	s.pass("prepare", 1, 3, ballot(1, 1))
	s.event(trace.StepDown, 3, ballot(1, 1))
	s.kill(1, 2, 3)
	s.elect(2, 2, 3)

	r := s.only(t).Replay
	require.Equal(t, "Node 1 stops, and node 2 becomes the leader", r.Title)
	require.Equal(t, "Prepare | 2>3 prepare 2.1.2", outline(r)[2])
}

func TestTwoCandidatesAreOneElection(t *testing.T) {
	for name, ledFirst := range map[string]bool{"refused": false, "deposed": true} {
		t.Run(name, func(t *testing.T) {
			s := newScript(3)
			s.kill(1, 2, 3)
			s.event(trace.Promise, 2, ballot(2, 2))
			rival := s.send("prepare", 2, 3, ballot(2, 2), 1)
			s.end(trace.Deliver, rival)
			answer := "nack"
			if ledFirst {
				answer = "promise"
			}
			s.pass(answer, 3, 2, ballot(2, 2))
			if ledFirst {
				s.event(trace.Lead, 2, ballot(2, 2))
			}
			s.elect(2, 3, 2)

			r := s.only(t).Replay
			require.Equal(t, "3", r.Winner)
			require.Equal(t, []string{
				"Prepare | 2>3 prepare 2.1.2 | 3>2 prepare 2.1.3",
				"Promises | 3>2 " + answer + " 2.1.2 | 2>3 promise 2.1.3",
			}, outline(r)[2:4])
			require.Contains(t, r.Stages[2].Sentence, "Nodes 2 and 3 are competing")
			require.Equal(t, []Role{Stopped, Candidate, Candidate}, roles(r.Stages[2]))
			require.Equal(t, []Role{Stopped, Follower, Leader}, roles(r.Stages[3]))
			require.Equal(t, ledFirst, strings.Contains(r.Stages[3].Detail, "led for a moment"))
		})
	}
}

func TestTwoLeadersKilledInQuickSuccessionAreTwoElections(t *testing.T) {
	s := newScript(5)
	s.kill(1, 2, 3, 4, 5)
	s.elect(2, 2, 3, 4)
	s.kill(2, 3, 4, 5)
	s.elect(3, 3, 4, 5)
	s.write(3, 3, 8, 4, 5)

	elections := Find(s.merged(), began, Pause{})
	require.Len(t, elections, 2)
	first, second := elections[0].Replay, elections[1].Replay
	require.Equal(t, "First slot skipped", outline(first)[4], "the slot is the next leader's")
	require.Equal(t, "Node 2 stops, and node 3 becomes the leader", second.Title)
	require.Contains(t, second.Stages[0].Detail, "Node 1 has stopped too.")
	require.Equal(t, []Role{Stopped, Stopped, Leader, Follower, Follower}, roles(second.Stages[3]))
}

func TestCandidateThatIsKilledBeforeItWinsIsShownAsStopped(t *testing.T) {
	s := newScript(5)
	s.kill(1, 2, 3, 4, 5)
	s.event(trace.Promise, 2, ballot(2, 2))
	s.pass("prepare", 2, 3, ballot(2, 2))
	s.kill(2)
	s.elect(3, 3, 4, 5)

	promises := s.only(t).Replay.Stages[3]
	require.Contains(t, promises.Detail, "Node 2 has stopped in the meantime.")
	require.Equal(t, []Role{Stopped, Stopped, Leader, Follower, Follower}, roles(promises))
}

func TestElectionThatWaitsForAMajorityShowsTheRestart(t *testing.T) {
	s := newScript(3)
	s.event(trace.Crash, 2, trace.NoNumber)
	s.kill(1, 3)
	s.wait(5 * time.Second)
	s.event(trace.Restart, 2, trace.NoNumber)
	s.suspect(2, 1, "")
	s.elect(2, 3, 2)

	r := s.only(t).Replay
	require.Equal(t, []Role{Stopped, Stopped, Follower}, roles(r.Stages[0]))
	require.Equal(t, "Node 3 suspects that node 1 has failed.", r.Stages[1].Sentence)
	require.Equal(t, "Node 2 restarts.", r.Stages[2].Sentence)
	require.Equal(t, "5.0 s", r.Stages[2].Elapsed)
	require.Equal(t, []Role{Stopped, Follower, Leader}, roles(r.Stages[4]))
}

func TestFirstElectionIsNotBlamedOnANodeThatNeverLed(t *testing.T) {
	s := newScript(3)
	s.firstLeader = 0
	s.suspect(2, 3, "")
	s.elect(1, 2, 1)

	r := s.only(t).Replay
	require.Equal(t, "Node 2 becomes the leader", r.Title)
	require.Equal(t, []Role{Follower, Follower, Unknown}, roles(r.Stages[0]))
}

func TestRemovedNodesDoNotCountTowardAMajority(t *testing.T) {
	s := newScript(5)
	s.voters = s.log.Nodes[:3]
	s.crash(4)
	s.crash(5)
	s.wait(4 * time.Second)
	s.crash(2)
	s.wait(2 * time.Second)
	s.kill(1, 3)
	s.wait(4 * time.Second)
	s.restart(2)
	s.elect(2, 3, 2)

	r := s.only(t).Replay
	require.Equal(t, []string{
		"Failure at 0 ms [stopped stopped follower]: Node 1, the leader, has stopped, and the cluster has no leader.",
		"Suspicion at 1 ms [stopped stopped follower]: Node 3 suspects that node 1 has failed.",
		"Restart at 4.0 s [stopped follower follower]: Node 2 restarts.",
	}, vacancy(r))
	require.NotContains(t, r.Stages[2].Detail, "too few")
}

func TestStagesWithoutRecordsAreSkippedAndSaySo(t *testing.T) {
	s := newScript(3)
	s.firstLeader = 0
	s.send("prepare", 2, 3, ballot(2, 2), 1)
	s.event(trace.Lead, 2, ballot(2, 2))

	r := s.only(t).Replay
	require.Equal(t, "Node 2 becomes the leader", r.Title)
	require.Equal(t, []string{
		"Failure skipped",
		"Suspicion skipped",
		"Prepare | 2>3 prepare 2.1.2 late",
		"Promises skipped",
		"First slot skipped",
	}, outline(r))
	for _, stage := range r.Stages {
		if stage.Skipped {
			require.Contains(t, stage.Sentence, "record")
		}
	}
	require.Equal(t, []Role{Unknown, Leader, Unknown}, roles(r.Stages[4]))
}

func TestLeaderOfAnIdleClusterIsKnownWithoutAnySuspicion(t *testing.T) {
	s := newScript(3)
	for node := 1; node <= 3; node++ {
		s.event(trace.Crash, node, trace.NoNumber)
	}
	s.wait(3 * time.Minute)
	s.event(trace.Restart, 1, trace.NoNumber)
	s.event(trace.Restart, 3, trace.NoNumber)
	s.elect(2, 3, 1)

	s.firstLeader = 2
	r := s.only(t).Replay
	require.Equal(t, "Node 2 stops, and node 3 becomes the leader", r.Title)
	require.Equal(t, []Role{Stopped, Stopped, Stopped}, roles(r.Stages[0]))
}

func TestOnlyElectionsOfThePeriodAreFound(t *testing.T) {
	s := killedLeader()
	require.Empty(t, Find(s.merged(), began.Add(time.Second), Pause{}))

	follower := newScript(3)
	follower.write(1, 1, 4, 2, 3)
	follower.event(trace.Crash, 3, trace.NoNumber)
	require.Empty(t, Find(follower.merged(), began, Pause{}))

	alone := newScript(1)
	alone.elect(1, 1)
	require.Empty(t, Find(alone.merged(), began, Pause{}))
}

// Any record can be missing from a recording, and no gap may make a replay invent a message.
func TestReplayShowsOnlyRecordedMessagesWhateverIsMissing(t *testing.T) {
	whole := killedLeader().log
	for from := range whole.Records {
		for to := from; to <= len(whole.Records); to++ {
			s := killedLeader()
			recorded := map[uint32]bool{}
			for i := range s.log.Records {
				x := &s.log.Records[i]
				isCut := func(i int) bool { return from <= i && i < to }
				if isCut(int(x.Cause) - 1) {
					x.Cause = 0
				}
				if isCut(i) {
					at := x.At
					*x = trace.New(trace.Note, trace.NoNode)
					x.At = at
				}
				recorded[x.Message] = true
			}

			for _, e := range Find(s.merged(), began, Pause{}) {
				for _, stage := range e.Replay.Stages {
					require.NotEmpty(t, stage.Sentence)
					for _, m := range stage.Messages {
						require.True(t, recorded[m.ID])
					}
				}
			}
		}
	}
}
