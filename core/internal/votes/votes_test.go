package votes

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// majorities returns a solver for n acceptors.
func majorities(n int) *Solver { return withQuorum(n, n/2+1) }

func withQuorum(n, promises int) *Solver {
	s := &Solver{Cluster: Cluster{PromiseQuorum: promises, VoteQuorum: max(n-promises+1, n/2+1)}}
	for a := range n {
		s.Acceptors = append(s.Acceptors, "A"+strconv.Itoa(a+1))
	}
	return s
}

// parse reads votes such as "18x - 22y".
func parse(text string) (last []Vote) {
	for word := range strings.FieldsSeq(text) {
		var v Vote
		if word != "-" {
			v.Ballot, _ = strconv.ParseInt(word[:len(word)-1], 10, 64)
			v.Value = word[len(word)-1:]
		}
		last = append(last, v)
	}
	return last
}

func exactly(last []Vote) (patterns []Pattern) {
	for _, v := range last {
		if v.IsNone() {
			patterns = append(patterns, Pattern{None: true})
		} else {
			patterns = append(patterns, Pattern{Ballots: []int64{v.Ballot}, Values: []string{v.Value}})
		}
	}
	return patterns
}

// replay checks each ballot of a run against the rules of Paxos, and returns the last votes.
func replay(t *testing.T, c *Cluster, run []Ballot) []Vote {
	votes := make([]Vote, len(c.Acceptors))
	for i, b := range run {
		var highest Vote
		for a, v := range votes {
			if b.Quorum.Members.Has(a) && v.Ballot > highest.Ballot {
				highest = v
			}
		}
		isValid := (i == 0 || b.Number > run[i-1].Number) &&
			b.Quorum.Members.Len() == c.PromiseQuorum && highest == b.Quorum.Highest &&
			(highest.IsNone() || (highest.Value == b.Value && votes[b.Quorum.Reporter] == highest))
		if !isValid {
			t.Fatalf("ballot %d of %+v breaks a rule", b.Number, run)
		}
		for a := range votes {
			if b.Voters.Has(a) {
				votes[a] = Vote{b.Number, b.Value}
			}
		}
	}
	return votes
}

func TestHiddenBallotNeedsAFreeNumber(t *testing.T) {
	for text, hidden := range map[string][]int64{
		"20x - 22y 20x 18x": {19},
		"3x - 4y 3x 1x":     {2},
		"10x 20x 30y":       {11},
		"1x 2y 3x":          nil,
	} {
		last := parse(text)
		s := majorities(len(last))
		answer := s.Solve(exactly(last))
		require.Equal(t, Reachable, answer.Verdict, text)
		require.Equal(t, last, replay(t, &s.Cluster, answer.Run))

		var found []int64
		for _, b := range answer.Run {
			if b.Hidden {
				found = append(found, b.Number)
			}
		}
		require.Equal(t, hidden, found, text)
	}

	s := majorities(3)
	require.Equal(t, Unreachable, s.Solve(exactly(parse("1x 2x 3y"))).Verdict)
	s.IsUsable = func(ballot int64) bool { return ballot%10 == 0 }
	require.Equal(t, Unreachable, s.Solve(exactly(parse("10x 20x 30y"))).Verdict)
}

func TestUnreachableVotesHaveAReason(t *testing.T) {
	xy := []string{"x", "y"}
	for text, want := range map[string]Obstacle{
		"2x 2y -": {Kind: SharedBallot, Holders: 0b11, From: 2, Values: xy},
		"1x 2y 3z": {
			Kind: Forced, Holders: 0b11, From: 1, To: 2, Values: xy, Victim: Vote{3, "z"},
			Quorums: []Forcing{
				{Quorum{0b011, Vote{2, "y"}, 1}, nil},
				{Quorum{0b101, Vote{1, "x"}, 0}, []string{"y"}},
				{Quorum{0b110, Vote{2, "y"}, 1}, []string{}},
			},
		},
		"5x 5x 9y": {
			Kind: Forced, Holders: 0b11, From: 5, To: 5, Values: xy[:1], Victim: Vote{9, "y"},
		},
		"10x 20y 30z":       {Kind: TooManyValues, Values: []string{"x", "y", "z"}},
		"10z 10z 20x 30y -": {Kind: Crowded, Holders: 0b11, From: 10, To: 10, Values: xy},
		"1z 2x 4y 4y 5z": {
			Kind: NoRoom, Holders: 0b1110, From: 2, To: 4, Values: xy, Victim: Vote{5, "z"},
		},
	} {
		last := parse(text)
		s := majorities(len(last))
		answer := s.Solve(exactly(last))
		require.Equal(t, Answer{Verdict: Unreachable, Obstacle: &want}, answer, text)

		// The words name every value that the obstacle is about.
		words := strings.FieldsFunc(fmt.Sprint(s.DescribeObstacle(&want)), func(r rune) bool {
			return !unicode.IsLetter(r)
		})
		require.Subset(t, words, want.Values, text)
	}
}

func TestSameValueInTwoBallotsMayStillLose(t *testing.T) {
	f := majorities(3).Future(parse("1x 3x -"))
	require.True(t, f.Chosen.IsNone())
	require.Equal(t, []LateVote{{Ballot: 2, Acceptor: 0}}, f.Late)
	require.Contains(t, f.Summary(), "any other value")

	require.Empty(t, majorities(3).Future(parse("1x 2x -")).Late)
	require.Equal(t, Vote{3, "x"}, majorities(3).Future(parse("1y 3x 3x")).Chosen)
}

func TestExhaustedSolverNeverSaysNo(t *testing.T) {
	last := parse("10z 20z 30z 40w 50w 60y 70x")
	for left := range 100 {
		s := majorities(7)
		s.Steps = MaxSteps - left
		require.NotEqual(t, Unreachable, s.Solve(exactly(last)).Verdict)

		s.Steps = MaxSteps - left
		f := s.Future(parse("10x 20x 30x 40x 50x 60x 70x"))
		require.NotEqual(t, f.IsIncomplete, len(f.Late) > 0)
	}
	require.Contains(t, strings.ReplaceAll(LimitText, ",", ""), strconv.Itoa(MaxSteps))
}

// letters are the values of the oracle.
const letters = "xyz"

// oracleState holds, for each acceptor, its last vote at the question's moment and its last vote of
// all. A vote is 4*ballot + value + 1.
type oracleState struct {
	asked, latest [7]uint8
	late          Set // the acceptors that have passed the question's moment
}

// oracle takes the ballots 1 to last in order, and tries every quorum and every set of voters. It
// returns the reachable last votes, each with the set of values that can be chosen afterwards.
//
// With lateVotes, any acceptor may pass the question's moment before any promise or vote. A ballot
// that hears from such an acceptor takes place after that moment, and so do its votes.
func oracle(n, quorum, last int, lateVotes bool) map[[7]uint8]uint8 {
	states := map[oracleState]bool{{}: true}
	for ballot := 1; ballot <= last; ballot++ {
		next := map[oracleState]bool{}
		for s := range states {
			next[s] = true
			early := proposableAfter(&s.latest, n, quorum, s.late)
			all := proposableAfter(&s.latest, n, quorum, 0)
			for value := range len(letters) {
				for voters := Set(1); voters < 1<<n && all>>value&1 == 1; voters++ {
					for late := voters; ; late = (late - 1) & voters {
						isOrdered := (voters&^late)&s.late == 0 && (late == voters || early>>value&1 == 1)
						if isOrdered && (lateVotes || late == 0) {
							next[s.after(voters, late, uint8(4*ballot+value+1))] = true
						}
						if late == 0 {
							break
						}
					}
				}
			}
		}
		states = next
	}

	result := map[[7]uint8]uint8{}
	for s := range states {
		result[s.asked] |= proposableAfter(&s.latest, n, quorum, 0)
	}
	return result
}

func (s oracleState) after(voters, late Set, vote uint8) oracleState {
	s.late |= late
	for a := range s.latest {
		if voters.Has(a) {
			s.latest[a] = vote
		}
		if (voters &^ late).Has(a) {
			s.asked[a] = vote
		}
	}
	return s
}

// proposableAfter returns the set of values that some quorum without the absent acceptors allows.
func proposableAfter(votes *[7]uint8, n, quorum int, absent Set) (values uint8) {
	for members := range Set(1) << n {
		if members.Len() != quorum || members&absent != 0 {
			continue
		}
		var highest uint8
		for a, v := range votes {
			if members.Has(a) {
				highest = max(highest, v)
			}
		}
		if highest == 0 {
			return 1<<len(letters) - 1
		}
		values |= 1 << (highest%4 - 1)
	}
	return values
}

func decode(codes []uint8) []Vote {
	last := make([]Vote, len(codes))
	for a, code := range codes {
		if code != 0 {
			last[a] = Vote{int64(code / 4), letters[code%4-1 : code%4]}
		}
	}
	return last
}

// eachCombination visits the last votes of n acceptors, in one order of the acceptors each.
func eachCombination(n, lastBallot int, visit func(codes [7]uint8)) {
	var codes [7]uint8
	var fill func(a int, from uint8)
	fill = func(a int, from uint8) {
		if a == n {
			visit(codes)
			return
		}
		for code := from; int(code) < 4*(lastBallot+1); code++ {
			if code == 0 || (code > 4 && code%4 != 0) {
				codes[a] = code
				fill(a+1, code)
			}
		}
	}
	fill(0, 0)
}

// choosable returns the oracle's set of the values that a future allows.
func choosable(f *Future) (set uint8) {
	add := func(value string) {
		if value == "" {
			set = 1<<len(letters) - 1
		} else {
			set |= 1 << strings.Index(letters, value)
		}
	}
	for _, q := range f.New {
		add(q.Highest.Value)
	}
	for _, v := range f.Late {
		add(v.Value)
	}
	return set
}

func requireAgreement(t *testing.T, n, quorum, lastBallot int, lateVotes bool) {
	want := oracle(n, quorum, lastBallot, lateVotes)
	random := rand.New(rand.NewPCG(1, 2))
	eachCombination(n, lastBallot, func(codes [7]uint8) {
		last := decode(codes[:n])
		random.Shuffle(n, func(a, b int) { last[a], last[b] = last[b], last[a] })
		s := withQuorum(n, quorum)
		answer := s.Solve(exactly(last))

		values, isReachable := want[codes]
		switch {
		case !isReachable && answer.Verdict == Unreachable:
		case !isReachable || answer.Verdict != Reachable:
			t.Fatalf("%v is called %v", last, answer.Verdict)
		case !slices.Equal(last, replay(t, &s.Cluster, answer.Run)):
			t.Fatalf("%+v does not end with %v", answer.Run, last)
		case lateVotes:
			if f := s.Future(last); choosable(&f) != values {
				t.Fatalf("%v allows the values %03b, and not %+v", last, values, f)
			}
		}
	})
}

func TestAnswersAgreeWithTryingEveryQuorumAndVoter(t *testing.T) {
	requireAgreement(t, 1, 1, 3, true)
	requireAgreement(t, 2, 2, 4, true)
	requireAgreement(t, 3, 2, 4, true)
}

func TestAnswersAgreeWithTryingEveryQuorumAndVoterInLargerClusters(t *testing.T) {
	testenv.Soak(t)
	for _, x := range []struct {
		acceptors, quorum, ballots int
		lateVotes                  bool
	}{
		{3, 2, 7, true}, {3, 1, 4, true}, {4, 3, 5, true}, {4, 2, 4, true}, {5, 3, 3, true},
		{4, 2, 7, false}, {5, 3, 6, false}, {5, 4, 5, false}, {7, 4, 3, false},
	} {
		t.Run(fmt.Sprint(x), func(t *testing.T) {
			requireAgreement(t, x.acceptors, x.quorum, x.ballots, x.lateVotes)
		})
	}
}

func TestPatternsAgreeWithTheVotesThatMatchThem(t *testing.T) {
	const n, lastBallot = 3, 4
	reachable := oracle(n, 2, lastBallot, false)
	random := rand.New(rand.NewPCG(3, 4))
	verdicts := map[Verdict]int{}
	for range 1000 {
		patterns := make([]Pattern, n)
		for a := range patterns {
			patterns[a] = randomPattern(random, lastBallot)
		}
		matches := func(last []Vote) bool {
			for a, v := range last {
				p := &patterns[a]
				isListed := slices.Contains(p.Ballots, v.Ballot) && slices.Contains(p.Values, v.Value)
				if !p.Any && !isListed && !(p.None && v.IsNone()) {
					return false
				}
			}
			return true
		}

		want := Unreachable
		for codes := range reachable {
			if matches(decode(codes[:n])) {
				want = Reachable
				break
			}
		}
		s := majorities(n)
		answer := s.Solve(patterns)
		require.Equal(t, want, answer.Verdict, "%+v", patterns)
		require.True(t, want == Unreachable || matches(replay(t, &s.Cluster, answer.Run)))
		verdicts[want]++
	}
	require.Greater(t, min(verdicts[Reachable], verdicts[Unreachable]), 100)
}

func randomPattern(random *rand.Rand, lastBallot int) (p Pattern) {
	if random.IntN(6) == 0 {
		return Pattern{Any: true}
	}
	p.None = random.IntN(8) == 0
	for range 1 + random.IntN(2) {
		p.Ballots = append(p.Ballots, 1+random.Int64N(int64(lastBallot)))
	}
	for range 1 + random.IntN(4)/3 {
		i := random.IntN(len(letters))
		p.Values = append(p.Values, letters[i:i+1])
	}
	return p
}

// These are the hardest votes that hill climbing over the values and the gaps has found.
func TestSevenAcceptorsStayWellBelowTheLimit(t *testing.T) {
	testenv.Slow(t)
	for _, text := range []string{
		"1w 101z 201y 202y 203y 303w 403w",
		"1z 101y 201y 202y 302y 402z 502x",
		"1z 101z 201z 202z 302z 303x 304y",
		"100y 200y 300y 400w 500w 600z 700x",
	} {
		last := parse(text)
		s := majorities(len(last))
		answer := s.Solve(exactly(last))
		require.Equal(t, last, replay(t, &s.Cluster, answer.Run))
		s.Future(last)
		require.Less(t, s.Steps, MaxSteps/3, text)
	}
}
