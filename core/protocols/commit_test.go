package protocols_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/scenario"
)

// commitCrashScenario is a scenario that covers every point at which a site can crash and restart:
// the coordinator X before or after each message that it sends, and a participant before or after
// each answer.
const commitCrashScenario = `coordinator X
participants P1 P2 P3
timeout 100ms
each w in before after
until 3s
case coordinator
each k in SAYS
each p in P1 P2 P3
crash X $w sending $k to $p
X proposes t1
at 1s restart X
expect atomic
expect *.locks = free
case participant
each k in ANSWERS
each p in P1 P2 P3
crash $p $w sending $k
X proposes t1
at 1s restart $p
expect atomic
expect *.locks = free
case refused
each p in P1 P2 P3
P2 votes no
crash $p $w sending vote
X proposes t1
at 1s restart $p
expect atomic
expect *.locks = free
expect not P1.state = committed
`

func TestTwoPhaseCommitStaysAtomicAndUnlocksAfterCrashes(t *testing.T) { // K-02, E-18
	requireMet(t, "each m in abort wait\nprotocol two-phase-commit retransmit=70ms missing-vote=$m\n"+
		strings.NewReplacer("SAYS", "canCommit doCommit", "ANSWERS", "vote ack").
			Replace(commitCrashScenario))
}

func TestTwoPhaseCommitAbortsEverywhereIfAVoteIsMissing(t *testing.T) {
	const aborted = "expect *.state = aborted\nexpect *.locks = free\nexpect atomic\n"
	for name, steps := range map[string]string{
		"lost vote":    "lose vote P2 -> X\nX proposes t1\nat 99ms expect X.state = waiting\n",
		"lost request": "lose canCommit X -> P2\nX proposes t1\n",
		"late vote":    "link P2 -> X delay 150ms\nX proposes t1\n",
		"lost yes and a no": "lose vote P1 -> X\nP2 votes no\nX proposes t1\n" +
			"at 50ms expect P1.locks = free\n",
		"crashed participant": "crash P2 before sending vote\nX proposes t1\n" +
			"at 200ms expect P1.locks = free\nat 1s restart P2\n",
		"restarted coordinator": "lose every vote P2 -> X\nX proposes t1\nat 50ms crash X\n" +
			"at 1s expect P1.locks = held\nrestart X\n",
	} {
		t.Run(name, func(t *testing.T) {
			requireMet(t, "protocol two-phase-commit\ncoordinator X\nparticipants P1 P2 P3\n"+
				"timeout 100ms\nuntil 3s\n"+steps+aborted)
		})
	}
}

func TestPreparedParticipantOfTwoPhaseCommitNeverTimesOut(t *testing.T) {
	requireMet(t, `protocol two-phase-commit
coordinator X
participants P1 P2
crash X before sending doCommit
crash P2 after sending vote
X proposes t1
at 1s restart P2
until 5s
expect blocked 10
expect P1.state = prepared
expect P2.state = prepared
`)
}

func TestTwoPhaseCommitIsAtomicWheneverTheCoordinatorTimesOut(t *testing.T) {
	requireMet(t, `protocol two-phase-commit
coordinator X
participants P1 P2
schedule by-hand
X proposes t1
explore crashes 1 restarts 1 timeouts 2 messages once
expect safe
expect some end X.state = aborted
expect some end X.state = committed
`)
}

func TestThreePhaseCommitIsAtomicWithAnAccurateDetector(t *testing.T) { // T-02
	text := "protocol three-phase-commit\ndetector accurate 50ms\n" + strings.NewReplacer(
		"SAYS", "canCommit preCommit doCommit", "ANSWERS", "vote ack").Replace(commitCrashScenario)
	requireMet(t, text)
	requireMet(t, `protocol three-phase-commit
detector accurate 50ms
coordinator X
participants P1 P2 P3
timeout 100ms
until 2s
each k in preCommit doCommit
each p in P1 P2 P3
each t in 45 55 65 75 85 95 110
crash X after sending $k to $p
X proposes t1
at ${t}ms crash P1
at 1s restart X P1
expect atomic
expect *.locks = free
`)
}

func TestDecisionOfAnotherTransactionDoesNotCancelATimeout(t *testing.T) {
	requireMet(t, `protocol three-phase-commit
coordinator X
participants A B
timeout 100ms
lose canCommit X -> B
lose every abort X -> B
A votes no
X proposes t1
run 50ms
crash A
X proposes t2
run 30ms
crash X
restart A
run 1s
expect B.locks = free
`)
}

func TestConditionOnAValueCalledNullWaitsForTheVote(t *testing.T) {
	requireMet(t, `protocol paxos
proposers P1
acceptors A1 A2 A3
crash A1 before sending promise
P1 proposes null
run 1s
expect A2.v_a = null
expect not A1.v_a = null
`)
}

func TestThreePhaseCommitDoesNotWaitForASuspectedNode(t *testing.T) {
	requireClean(t, `protocol three-phase-commit
detector accurate 50ms
coordinator X
participants P1 P2
timeout 100ms
crash P1 before sending ack
X proposes t1
expect by 90ms X sent doCommit
expect P2.state = committed
`)
}

func TestParticipantHoldingLocksVotesNo(t *testing.T) {
	requireClean(t, `protocol two-phase-commit
schedule by-hand
coordinator X
participants P
X proposes t1
deliver canCommit X -> P
wipe X
restart X
X proposes t2
deliver canCommit(t2) X -> P
expect sent vote(t2,no) P -> X = 1
expect P.state = prepared
expect P.locks = held
`)
}

func TestCommitProtocolsRejectUnsupportedActionsWithAReason(t *testing.T) {
	for step, why := range map[string]string{
		"P proposes t1":                     "only the coordinator starts a transaction",
		"X proposes":                        "a transaction needs a name",
		"X votes no":                        "only participants vote",
		"X leads":                           "nodes in a commit protocol can only propose and vote",
		"X proposes t1\nX proposes t2":      "the coordinator has not decided t1 yet",
		"X proposes t1\nrun\nX proposes t1": "t1 is already decided",
	} {
		f := mustParse(t, step, "protocol two-phase-commit\ncoordinator X\nparticipants P\n"+
			"schedule by-hand\n"+step+"\n")
		_, err := scenario.RunFile(f, scenario.Choice{})
		require.ErrorContains(t, err, why, step)
	}
	for roles, why := range map[string]string{
		"coordinator X":                   "one coordinator and at least one other participant",
		"coordinator X Y\nparticipants P": "one coordinator and at least one other participant",
		"coordinator X\nparticipants X P": "one coordinator and at least one other participant",
		"servers S1 S2 S3":                "one coordinator and at least one other participant",
	} {
		f := mustParse(t, roles, "protocol three-phase-commit\n"+roles+"\nrun\n")
		_, err := scenario.RunFile(f, scenario.Choice{})
		require.ErrorContains(t, err, why, roles)
	}
}

func TestTwoPhaseCommitStateIsIndependentOfVoteOrder(t *testing.T) {
	requireClean(t, `protocol two-phase-commit
schedule by-hand
coordinator X
participants P1 P2
X proposes t1
deliver canCommit X -> P1 P2
case one this way
deliver vote P1 -> X
deliver vote P2 -> X
case other that way
deliver vote P2 -> X
deliver vote P1 -> X
expect same-state X with case one
`)
}

func TestCommitProtocolsSurviveForgedMessages(t *testing.T) {
	for _, protocol := range []string{"two-phase-commit retransmit=50ms", "three-phase-commit"} {
		var b strings.Builder
		b.WriteString("protocol " + protocol + "\ncoordinator X\nparticipants P Q\nclients C\n" +
			"machine bank P=1 Q=1\nX proposes transfer(P,Q,1)\n")
		for _, kind := range []string{"canCommit", "vote", "doCommit", "abort", "ack",
			"preCommit"} {
			if kind == "preCommit" && strings.HasPrefix(protocol, "two") {
				continue
			}
			for _, fields := range []string{"", "(v=odd)", "(v=transfer(P,Q,2147483647))",
				"(v=transfer(P,Q,1))"} {
				for _, ends := range []string{"X -> P", "P -> X", "Q -> P", "C -> X", "P -> C"} {
					b.WriteString("forge " + kind + fields + " " + ends + "\n")
				}
			}
		}
		b.WriteString("at 100ms crash X P Q\nrestart X P Q\nuntil 1s\nexpect X is up\n")
		f := mustParse(t, protocol, b.String())
		_, err := scenario.RunFile(f, scenario.Choice{})
		require.NoError(t, err)
	}
}

func TestLateAcknowledgmentIsNoVoteOnTheNextTransaction(t *testing.T) {
	const steps = `
coordinator K
participants P1 P2
K proposes t1
when K sent doCommit P2 votes no
K proposes t2
`
	for protocol, want := range map[string]string{
		"two-phase-commit":                   "expect K.state = aborted\nexpect atomic",
		"two-phase-commit missing-vote=wait": "expect K.state = aborted\nexpect atomic",
		"three-phase-commit":                 "expect K.state = aborted\nexpect atomic",
		"two-phase-commit defaults=0.14":     "expect breaks atomic", // an old link keeps its run
	} {
		file, err := scenario.Parse("", "protocol "+protocol+steps+want+"\n", scenario.Known())
		require.NoError(t, err)
		verdict, err := scenario.RunFile(file, scenario.Choice{})
		require.NoError(t, err)
		require.True(t, verdict.Passed, protocol)
	}
}

func TestNewCoordinatorAsksForTheStatesBeforeItAborts(t *testing.T) {
	const header = `detector accurate 50ms
coordinator X
participants P1 P2 P3
timeout 100ms
until 2s
`
	const onlyP2IsPreCommitted = header + "lose preCommit X -> P1\ncrash X after sending preCommit to P2\n"
	for name, text := range map[string]string{
		"one is pre-committed": "\n" + onlyP2IsPreCommitted +
			"X proposes t1\nat 1s restart X\nexpect *.state = committed\n",
		"all are waiting": "\n" + header + "crash X before sending preCommit\nX proposes t1\nat 1s restart X\n" +
			"expect sent getState P1 -> * = 2\nexpect *.state = aborted\n",
		"one has not voted": "\n" + header + "crash X after sending canCommit to P2\nX proposes t1\n" +
			"at 1s restart X\nexpect *.state = aborted\n",
		"the successor crashes too": "\n" + onlyP2IsPreCommitted + "each w in before after\n" +
			"each k in getState preCommit doCommit\neach p in P2 P3\ncrash P1 $w sending $k to $p\n" +
			"X proposes t1\nat 1s restart X P1\nexpect atomic\nexpect *.locks = free\n",
		"an old link": " defaults=0.14\n" + onlyP2IsPreCommitted +
			"X proposes t1\nexpect P2.state = aborted\nexpect sent getState = 0\n",
	} {
		t.Run(name, func(t *testing.T) { requireMet(t, "protocol three-phase-commit"+text) })
	}
}

func TestRestartedSiteOfThreePhaseCommitDoesNotDecideAlone(t *testing.T) {
	requireMet(t, `protocol three-phase-commit
detector accurate 50ms
coordinator X
participants P1 P2
crash X before sending preCommit
X proposes t1
at 500ms crash P1 P2
at 1s restart X
at 2s expect X.state = pre-committed
restart P2
until 3s
expect X.state = aborted
expect atomic
`)
}

func TestCrashesAloneDoNotSplitThreePhaseCommit(t *testing.T) {
	sites := []string{"X", "P1", "P2", "P3"}
	for seed := range uint64(1500) {
		random := rand.New(rand.NewPCG(seed, 0))
		text := "protocol three-phase-commit\ndetector accurate 20ms\ncoordinator X\nparticipants P1 P2 P3\n" +
			"timeout 200ms\n"
		// If all sites return in the end, the coordinator must not crash after that.
		allReturn := seed%2 == 0
		if !allReturn {
			text += fmt.Sprintf("try crash X %s sending %s to P%d\n", []string{"before", "after"}[random.IntN(2)],
				[]string{"canCommit", "preCommit", "preCommit", "doCommit"}[random.IntN(4)], 1+random.IntN(3))
		}
		if seed%4 == 1 {
			text += fmt.Sprintf("try crash P1 before sending %s\n", []string{"abort", "doCommit"}[random.IntN(2)])
		}
		text += "X proposes t1\n"
		now := 0
		for range 8 {
			now += random.IntN(30)
			action := []string{"crash", "restart"}[random.IntN(2)]
			text += fmt.Sprintf("at %dms try %s %s\n", now, action, sites[random.IntN(len(sites))])
		}
		if allReturn {
			text += "at 1s try restart X\nat 1100ms try restart P1\ntry restart P2\ntry restart P3\n" +
				"expect *.locks = free\n"
		}
		// A run fails by itself if it violates atomicity.
		verdict, err := scenario.RunFile(mustParse(t, "crashes", text), scenario.Choice{})
		require.NoError(t, err)
		require.True(t, verdict.Passed, text)
	}
}

func TestPreCommitOfAReplacedCoordinatorIsIgnored(t *testing.T) {
	for restart := 60; restart < 130; restart += 2 {
		requireMet(t, fmt.Sprintf(`protocol three-phase-commit
coordinator X
participants P1 P2
detector accurate 50ms
until 2s
crash X before sending preCommit
try crash P1 before sending abort
X proposes t1
at %dms restart X
expect atomic
`, restart))
	}
}
