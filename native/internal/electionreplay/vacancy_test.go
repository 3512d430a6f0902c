package electionreplay

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/flight"
	"github.com/synodlab/synod/native/internal/flight/events"
)

// vacancy lists the stages before the first ballot, with their times and pictures.
func vacancy(r Replay) (lines []string) {
	for _, s := range r.Stages {
		if s.Name == Prepare {
			break
		}
		lines = append(lines, fmt.Sprintf("%s at %s %v: %s", s.Name, s.Elapsed, roles(s), s.Sentence))
	}
	return lines
}

func (s *script) crash(node int)   { s.event(trace.Crash, node, trace.NoNumber) }
func (s *script) restart(node int) { s.event(trace.Restart, node, trace.NoNumber) }

// ledByNode3 returns a cluster of three that has been idle for a while.
func ledByNode3() *script {
	s := newScript(3)
	s.firstLeader = 3
	s.write(1, 3, 4, 1, 2)
	s.wait(10 * time.Second)
	return s
}

func TestReplayBeginsWithTheFreezeThatCostsTheLeaderItsMajority(t *testing.T) {
	s := ledByNode3()
	s.wait(1200 * time.Millisecond)
	s.event(trace.StepDown, 3, ballot(1, 3))
	s.wait(29 * time.Second)
	for node := 1; node <= 2; node++ {
		s.note(node, events.Wakes, "30.2s")
		s.suspect(node, 3, "")
	}
	s.elect(2, 1, 3)

	r := s.only(t).Replay
	require.Equal(t, []string{
		"Failure at 0 ms [silent silent leader]: Nodes 1 and 2 freeze, and do not run for 30.2 s.",
		"Step-down at 1.2 s [silent silent follower]: Node 3 is no longer the leader.",
		"Return at 30.2 s [follower follower follower]: Nodes 1 and 2 run again.",
	}, vacancy(r))
	require.Contains(t, r.Stages[1].Detail, "has lost its majority")
}

func TestFreezeOfAllNodesPrecedesTheStepDownThatItCauses(t *testing.T) {
	s := ledByNode3()
	s.wait(20 * time.Second)
	for node := 1; node <= 3; node++ {
		s.note(node, events.Wakes, "20s")
	}
	s.event(trace.StepDown, 3, ballot(1, 3))
	s.elect(2, 1, 3)

	require.Equal(t, []string{
		"Failure at 0 ms [silent silent silent]: Node 3, the leader, freezes, and does not run for 20.0 s.",
		"Return at 20.0 s [follower follower follower]: Nodes 1, 2 and 3 run again.",
		"Step-down at 20.0 s [follower follower follower]: Node 3 is no longer the leader.",
	}, vacancy(s.only(t).Replay))
}

func TestFailuresAndRestartsThatAreFarApartHaveTheirOwnStages(t *testing.T) {
	s := ledByNode3()
	for node := 1; node <= 3; node++ {
		s.wait(time.Second)
		s.crash(node)
	}
	s.wait(200 * time.Second)
	s.restart(2)
	s.wait(6 * time.Second)
	s.restart(1)
	s.elect(2, 2, 1)

	r := s.only(t).Replay
	require.Equal(t, []string{
		"Failure at 0 ms [stopped stopped leader]: Node 2 stops.",
		"Failure at 1.0 s [stopped stopped stopped]: Node 3, the leader, has stopped, and the cluster has no leader.",
		"Restart at 201.0 s [stopped follower stopped]: Node 2 restarts.",
		"Restart at 207.0 s [follower follower stopped]: Node 1 restarts.",
	}, vacancy(r))
	require.Contains(t, r.Stages[0].Detail, "Node 1 has stopped too.")
}

func TestNodeThatFailsAfterTheLeaderIsNotDrawnAsStoppedBeforehand(t *testing.T) {
	s := ledByNode3()
	s.crash(1)
	s.wait(time.Minute)
	s.kill(3, 2)
	s.wait(10 * time.Second)
	s.crash(2)
	s.wait(10 * time.Second)
	s.restart(1)
	s.restart(2)
	s.elect(2, 2, 1)

	require.Equal(t, []string{
		"Failure at 0 ms [stopped follower stopped]: Node 3, the leader, has stopped, and the cluster has no leader.",
		"Suspicion at 1 ms [stopped follower stopped]: Node 2 suspects that node 3 has failed.",
		"Failure at 10.0 s [stopped stopped stopped]: Node 2 stops.",
		"Restart at 20.0 s [follower follower stopped]: Nodes 1 and 2 restart.",
	}, vacancy(s.only(t).Replay))
}

func TestNodeThatIsKilledWhileFrozenDoesNotWake(t *testing.T) {
	s := ledByNode3()
	s.crash(2)
	s.wait(5 * time.Second)
	s.note(3, events.Wakes, "4s")
	s.wait(-time.Millisecond)
	s.crash(3)
	s.restart(2)
	s.elect(2, 1, 2)

	for _, stage := range s.only(t).Replay.Stages {
		require.NotEqual(t, Return, stage.Name)
	}
}

func TestStageWhoseEventsAreFarApartGivesBothTimes(t *testing.T) {
	s := ledByNode3()
	s.kill(3, 1)
	s.wait(2 * time.Second)
	s.suspect(2, 3, "")
	s.elect(2, 1, 2)

	require.Equal(t, "1 ms to 2.0 s", s.only(t).Replay.Stages[1].Elapsed)
}

func TestRestartDuringTheBallotIsMentioned(t *testing.T) {
	s := ledByNode3()
	s.crash(2)
	s.kill(3, 1)
	s.event(trace.Promise, 1, ballot(2, 1))
	s.wait(3 * time.Second)
	s.restart(2)
	s.elect(2, 1, 2)

	promises := s.only(t).Replay.Stages[3]
	require.Contains(t, promises.Detail, "Node 2 has restarted in the meantime.")
	require.Equal(t, []Role{Leader, Follower, Stopped}, roles(promises))
}

func TestLongVacancyFitsIntoTheStagesThatThePagePlays(t *testing.T) {
	s := ledByNode3()
	s.crash(2)
	s.crash(3)
	for range 20 {
		s.wait(time.Second)
		s.crash(1)
		s.wait(time.Second)
		s.restart(1)
	}
	s.wait(time.Second)
	s.restart(2)
	s.elect(2, 1, 2)

	r := s.only(t).Replay
	require.Len(t, r.Stages, 12)
	require.Equal(t,
		"Meanwhile at 4.0 s to 37.0 s [stopped stopped stopped]: 34 more events happen at node 1.",
		vacancy(r)[4])
}

func TestAdoptedEntryIsTheFirstSlot(t *testing.T) {
	s := ledByNode3()
	s.kill(3, 1)
	s.event(trace.Promise, 1, ballot(2, 1))
	s.pass("prepare", 1, 2, ballot(2, 1))
	s.pass("promise", 2, 1, ballot(2, 1))
	// A node records the messages of a turn before its new role.
	request := s.send("accept", 1, 2, ballot(2, 1), 5)
	s.event(trace.Lead, 1, ballot(2, 1))
	s.end(trace.Deliver, request)
	s.event(trace.Accept, 2, ballot(2, 1)).Slot = 5
	s.wait(-time.Millisecond)
	s.pass("accepted", 2, 1, ballot(2, 1))
	chosen := s.event(trace.Chosen, 1, trace.NoNumber)
	chosen.Slot = 5
	chosen.Value = s.log.Names.Of("put k=5")

	require.Equal(t, "First slot | 1>2 accept k=5 | 2>1 accepted", outline(s.only(t).Replay)[4])
}

func TestLeaderWhoseSlotsAreRecordedInPartIsNotCalledIdle(t *testing.T) {
	s := ledByNode3()
	s.kill(3, 1)
	s.elect(2, 1, 2)
	s.event(trace.Accept, 2, ballot(2, 1)).Slot = 5

	last := s.only(t).Replay.Stages[4]
	require.Contains(t, last.Sentence, "Node 1 has proposed an entry")
	require.NotContains(t, last.Detail, "idle")
}

func TestSampledSlotHasNoTimeUnlessItIsTheVeryFirst(t *testing.T) {
	for slot, elapsed := range map[int64]string{1: "8 ms", 8: "later"} {
		s := ledByNode3()
		s.kill(3, 1)
		s.elect(2, 1, 2) // from slot 1 on
		s.write(2, 1, slot, 2)

		merged := s.merged()
		merged.Nodes = []flight.Summary{{Every: 8}}
		require.Equal(t, elapsed, Find(merged, began, Pause{})[0].Replay.Stages[4].Elapsed)
	}
}

func TestBriefSilenceOfTheLeaderExplainsItsReplacement(t *testing.T) {
	s := ledByNode3()
	s.note(3, "runs", "")
	s.wait(170 * time.Millisecond)
	s.suspect(1, 3, "163ms")
	s.suspect(2, 3, "164ms")
	s.elect(2, 1, 2)

	r := s.only(t).Replay
	require.Equal(t, "Node 3 falls silent, and node 1 becomes the leader", r.Title)
	require.Equal(t, []string{
		"Failure at 0 ms [follower follower silent]: Node 3, the leader, falls silent.",
		"Suspicion at 163 ms [follower follower silent]: Nodes 1 and 2 suspect that node 3 has failed.",
	}, vacancy(r))
	require.Contains(t, r.Stages[1].Detail, "silent for 163 ms")
}

func TestSilentLeaderIsHeardAgainDuringALongBallot(t *testing.T) {
	s := ledByNode3()
	s.note(3, "runs", "")
	s.wait(170 * time.Millisecond)
	s.suspect(1, 3, "163ms")
	s.suspect(2, 3, "164ms")
	b := ballot(2, 1)
	s.event(trace.Promise, 1, b)
	s.pass("prepare", 1, 2, b)
	s.wait(3 * time.Second)
	s.pass("fetch", 3, 1, trace.NoNumber)
	s.pass("promise", 2, 1, b)
	s.event(trace.Lead, 1, b)

	stages := s.only(t).Replay.Stages
	require.Equal(t, Silent, stages[0].Nodes[2].Role)
	require.Equal(t, "heard again", stages[len(stages)-1].Nodes[2].Status)
}

func TestEarlierLoneSuspicionIsNotPartOfAnElection(t *testing.T) {
	s := ledByNode3()
	s.suspect(2, 3, "")
	s.wait(5 * time.Second)
	s.kill(3, 1)
	s.elect(2, 1, 2)

	require.Equal(t, []string{
		"Failure at 0 ms [follower follower stopped]: Node 3, the leader, has stopped, and the cluster has no leader.",
		"Suspicion at 1 ms [follower follower stopped]: Node 1 suspects that node 3 has failed.",
	}, vacancy(s.only(t).Replay))
}

func TestHandOverJustAfterAnElectionIsNoDuel(t *testing.T) {
	s := ledByNode3()
	s.kill(3, 1)
	s.elect(2, 1, 2)
	s.event(trace.StepDown, 1, ballot(2, 1))
	s.elect(3, 2, 1)

	elections := Find(s.merged(), began, Pause{})
	require.Len(t, elections, 2)
	require.Equal(t, "Node 1 steps down, and node 2 becomes the leader", elections[1].Replay.Title)
}
