package lessons

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/scenario"
)

// A safetySearch is an exhaustive search with the faults that some pages are about.
type safetySearch struct {
	name string
	// pages lists the pages whose protocols must pass the search.
	pages string
	// repair is a protocol that a page recommends without being its own run. It must pass too.
	repair string
	// flawedProtocol is a protocol that must fail the search, which shows that its bounds are wide
	// enough.
	flawedProtocol string
	// steps is a scenario without a protocol, with semicolons between its lines.
	steps string
}

const (
	threeAcceptors = "proposers P Q; acceptors A B C; "
	twoProposals   = "proposers P Q R; acceptors A B C; P proposes x; deliver prepare P -> A B; " +
		"deliver all promise; Q proposes y; deliver prepare Q -> B C; deliver all promise; "
	electedLeader = "servers A B C; clients X Y; A leads; deliver prepare A -> B; " +
		"deliver promise B -> A; lose all prepare; "
)

var safetySearches = []safetySearch{
	{
		name: "reordering and loss", pages: "paxos.leader",
		flawedProtocol: "leader-accept order=none",
		steps: "servers A B; clients X Y; X sends x; Y sends y; " +
			"explore messages once losses 1 timeouts 1",
	},
	{
		name: "a leader's crash", pages: "paxos.split-brain", flawedProtocol: "retrans-accept",
		steps: "servers A B; clients X Y; X sends x; deliver request X -> A; crash A; " +
			"B suspects A; Y sends y to B; explore messages once losses 1 timeouts 1",
	},
	{
		name: "one vote each", pages: "paxos.majorities",
		flawedProtocol: "vote mode=many",
		steps:          threeAcceptors + "P proposes x; Q proposes y; explore crashes 1",
	},
	{
		name: "rival ballots and a restart",
		pages: "paxos.discovery paxos.quorum paxos.chosen paxos.duel " +
			"paxos.cost paxos.your-ballot disks.votes",
		flawedProtocol: "textbook disk=n_a,v_a,n,value",
		steps:          threeAcceptors + "explore numbers 1..2 values x y restarts 1",
	},
	{
		name: "refused ballots", pages: "paxos.ballots paxos.promises",
		flawedProtocol: "textbook accept=any",
		steps: threeAcceptors + "P proposes x; Q proposes y; lose prepare P -> C; " +
			"lose prepare Q -> A; explore messages once",
	},
	{
		name: "conflicting reports", pages: "paxos.highest-ballot paxos.proof",
		flawedProtocol: "textbook adopt=lowest",
		steps:          twoProposals + "explore numbers 3..3 values z",
	},
	{
		name: "a late accept", repair: "paxos",
		flawedProtocol: "textbook accept=literal",
		steps:          twoProposals + "explore numbers 3..3 values z",
	},
	{
		name: "four acceptors", pages: "paxos.cluster-size", flawedProtocol: "textbook quorum=2",
		repair: "textbook prepare-quorum=3 quorum=2",
		steps:  "proposers P Q; acceptors A B C D; explore numbers 1..2 values x y",
	},
	{
		name: "a proposer's restart", pages: "disks.votes", repair: "paxos",
		flawedProtocol: "textbook disk=n_h,n_a,v_a answer=at-least",
		steps: "proposers P; acceptors A B C; P proposes x; deliver all prepare; " +
			"deliver promise A B -> P; restart P; P proposes y; explore messages once",
	},
	{
		name: "a new disk", repair: "paxos", flawedProtocol: "textbook wiped=votes",
		steps: threeAcceptors + "P proposes x; deliver all prepare; deliver all promise; " +
			"deliver accept P -> B; wipe B; restart B; Q proposes y; explore messages once",
	},
	{
		name:           "an election with open slots",
		pages:          "paxos.gaps paxos.multi-paxos paxos.raft members.replace",
		flawedProtocol: "textbook-log gaps=compact",
		steps: electedLeader + "X sends x to A; Y sends y to A; deliver all request; " +
			"lose accept(x) A -> B C; crash A; C leads; Y sends z to C; explore messages once; " +
			"expect reachable chosen z",
	},
	{
		name:           "two leaders",
		pages:          "links.partition links.one-way links.hub links.chain",
		flawedProtocol: "rounds promise=bare",
		steps: "servers A B C; clients X Y; A leads; run 30ms; cut A <-> C; " +
			"X sends x to A; C leads; Y sends y to C; " +
			"explore messages once; expect reachable chosen x and chosen y",
	},
	{
		name:  "a read at an old leader",
		pages: "reads.lease", repair: "textbook-log reads=round",
		flawedProtocol: "textbook-log reads=local",
		steps: electedLeader + "machine kv; cut A <-> C; X sends put(k,old) to A; run 50ms; " +
			"X sends get(k) to A; each wait in 50ms 105ms 200ms; run $wait; C leads; " +
			"Y sends put(k,new) to C; each more in 50ms 1ms; run $more; " +
			"X sends get(k) to A; explore messages once",
	},
	{
		name: "a read at a follower", pages: "reads.follower",
		flawedProtocol: "multi-paxos reads=local",
		steps: "servers A B C; clients X Y; machine kv; A leads; run 50ms; " +
			"lose every accept A -> C; X sends put(k,new) to B; run until X heard put(k,new); " +
			"Y sends get(k) to C; explore messages once",
	},
	{
		name: "a change of members", pages: "members.replace", repair: "textbook-log",
		flawedProtocol: "textbook-log members=newest",
		steps: electedLeader + "spares D; cut A <-> C; lose every chosen(seq=1) A -> D; " +
			"X sends x to A; run 50ms; members B C D; run 100ms; crash A; D leads; " +
			"explore messages once; expect reachable D leads",
	},
	{
		name: "retries", pages: "systems.retries", flawedProtocol: "client-server seqno=no",
		steps: "servers A; clients X; retry 50ms same; X sends x y; " +
			"explore messages once duplicates 1 timeouts 2",
	},
	{
		name: "learning among five", pages: "systems.learners",
		flawedProtocol: "rounds learn=on-accept",
		steps: "servers A B C D E; clients X Y; partition A B | C D E; X sends x to A; " +
			"C leads with 3; Y sends y to C; explore messages once",
	},
	{
		name: "false suspicions", pages: "systems.views", flawedProtocol: "view-change agree=local",
		steps: "servers A B C; A suspects C; C suspects A; A leads; C leads; explore messages once",
	},
}

// partialRepairs lists the protocols that cure the fault of their search, but go wrong with another.
// No search calls them safe, so they must finish without a violation.
var partialRepairs = []string{"wait-for-learn", "textbook-log reads=lease"}

// weakDesignPages lists the pages that show a design's weakness without an `expect breaks` line.
var weakDesignPages = []string{
	"paxos.order", "paxos.one-server", "systems.two-phase-commit", "systems.locks",
	"systems.determinism",
}

func pagesByAddress(t *testing.T) map[string]Page {
	t.Helper()
	paths, err := All()
	require.NoError(t, err)
	pages := map[string]Page{}
	for _, path := range paths {
		for _, page := range path.Pages {
			pages[path.Name+"."+page.Name] = page
		}
	}
	return pages
}

// run returns the search of a protocol, and whether it has visited every state and found all of
// them safe.
func (r safetySearch) run(t *testing.T, protocol string) (*scenario.Search, bool) {
	t.Helper()
	text := "protocol " + protocol + "; schedule by-hand; " + r.steps + "; expect safe"
	f, err := scenario.Parse(protocol, strings.ReplaceAll(text, "; ", "\n"), scenario.Known())
	require.NoError(t, err)
	v, err := scenario.RunFile(f, scenario.Choice{Search: scenario.Bounds{States: 300_000}})
	require.NoError(t, err)
	t.Logf("%s: %s", protocol, v.First.Expectations[0].Detail)

	s := v.First.Searches[0]
	if slices.Contains(partialRepairs, protocol) {
		return s, s.Complete() && len(s.Breaks) == 0
	}
	return s, v.Passed
}

func TestProtocolFixesTaughtInLessonsPassModelChecking(t *testing.T) {
	testenv.Slow(t)
	pages := pagesByAddress(t)
	protocolLine := regexp.MustCompile(`(?m)^protocol (.*)`)
	for _, r := range safetySearches {
		t.Run(r.name, func(t *testing.T) {
			flawed, _ := r.run(t, r.flawedProtocol)
			require.NotEmpty(t, flawed.Breaks, "the search misses the flaw of %s", r.flawedProtocol)
			safe := map[string]bool{}
			if r.repair != "" {
				_, safe[r.repair] = r.run(t, r.repair)
				require.True(t, safe[r.repair], r.repair)
			}
			for _, address := range strings.Fields(r.pages) {
				require.Contains(t, pages, address)
				protocol := protocolLine.FindStringSubmatch(pages[address].Run)[1]
				if !safe[protocol] {
					_, safe[protocol] = r.run(t, protocol)
				}
				require.True(t, safe[protocol], address)
			}
		})
	}
}

func TestLessonPagesWithoutAViolationAreModelCheckedUnlessExempt(t *testing.T) {
	covered := slices.Clone(weakDesignPages)
	for _, r := range safetySearches {
		covered = append(covered, strings.Fields(r.pages)...)
	}
	for address, page := range pagesByAddress(t) {
		if !strings.Contains(page.Run, "\nexpect breaks ") && !slices.Contains(covered, address) {
			t.Errorf("%s ends without a violation: add it to safetySearches or weakDesignPages",
				address)
		}
	}
}
