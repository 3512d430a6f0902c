package exercise

import (
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/scenario"
)

// The parts of an exercise. The settings take lines 1 to 5, and the opening steps lines 6 to 8.
const (
	settings = `title Milk wins
protocol textbook refuse=nack numbers=karp
proposers P1 P2
acceptors A1 A2 A3
schedule by-hand
`
	opening = `P1 proposes tea
deliver prepare P1 -> A1 A2
lose every accepted
`
	solution = `P2 proposes milk
deliver prepare P2 -> A2 A3
deliver promise A2 A3 -> P2
deliver accept P2 -> A2 A3
`
	goals = "expect chosen milk\n"

	task   = settings + opening + goals
	solved = settings + opening + solution + goals
)

func parse(t testing.TB, text string) *scenario.File {
	t.Helper()
	f, err := scenario.Parse("test.synod", text, scenario.Known())
	require.NoError(t, err)
	return f
}

func checkAnswer(t testing.TB, task, answer string) Result {
	t.Helper()
	e, err := New(parse(t, task), FromFile)
	require.NoError(t, err)
	return e.Check(parse(t, answer), FromFile)
}

// edited returns the solved exercise with a part replaced.
func edited(t *testing.T, old, replacement string) string {
	t.Helper()
	require.Contains(t, solved, old)
	return strings.Replace(solved, old, replacement, 1)
}

func TestSolutionPassesHoweverItIsWritten(t *testing.T) {
	for _, edit := range [][2]string{
		{"Milk wins", "Ann's answer\nabout It took an hour.\nwords karp"},
		{"A1 A2 A3\n", "A1..A3 # three of them\n"},
		{"proposers P1 P2\nacceptors A1 A2 A3\n", "acceptors A1 A2 A3\nproposers P1 P2\n"},
		{"refuse=nack numbers=karp", "numbers=karp refuse=nack quorum=majority"},
		{"schedule by-hand", "seed 1\nSCHEDULE by-hand"},
		{"deliver prepare P1 -> A1 A2", "\n  Deliver Q1 P1->A1..A2"},
		{solution, "# " + answerComment + "\n" + solution},
		{"P2 proposes milk\n", "expect chosen juice\nP2 proposes milk\n"},
		{goals, ""},
	} {
		result := checkAnswer(t, task, edited(t, edit[0], edit[1]))
		require.True(t, result.Passed, "%s: %s", edit[1], result.Reason)
		require.Equal(t, 4, result.Steps)
		require.Equal(t, []Goal{{Text: "expect chosen milk", Met: true}}, result.Goals)
	}
}

func TestStudentsSelectorMatchesAMessageWithSeveralEntries(t *testing.T) {
	const start = `protocol multi-paxos batch=5ms
servers S1..S3
clients C1 C2
schedule by-hand
S1 leads
run 50ms
C1 sends a to S1
C2 sends b to S1
deliver all request
run 5ms
`
	const goal = "expect S2 received accept\n"
	result := checkAnswer(t, start+goal, start+"deliver accept(b) S1 -> S2\n"+goal)
	require.True(t, result.Passed, result.Reason)
}

func TestAnswerIsJudgedByTheTeachersGoals(t *testing.T) {
	for _, own := range []string{"", "expect nothing chosen\n", "expect not chosen milk\n"} {
		answer := settings + opening + "P2 proposes milk\n" + own
		verdict, err := scenario.RunFile(parse(t, answer), scenario.Choice{})
		require.NoError(t, err)
		require.True(t, verdict.Passed, "the answer meets its own expectations")

		result := checkAnswer(t, task, answer)
		require.False(t, result.Passed)
		require.Contains(t, result.Reason, "expect chosen milk")
		require.False(t, result.Goals[0].Met)
	}
}

func TestReasonNamesTheConditionAndCountsTheUnmetGoals(t *testing.T) {
	for goal, condition := range map[string]string{
		"A1 accepted tea before chosen milk":       "A1 accepted tea",
		"A1 received prepare before chosen milk":   "chosen milk",
		`chosen "tea before milk" before A1 is up`: `chosen "tea before milk"`,
	} {
		text := settings + opening + "expect " + goal + "\nexpect A1 is up\n" + goals
		reason := checkAnswer(t, text, text).Reason
		require.Contains(t, reason, ": `"+condition+"` never became true")
		require.Contains(t, reason, "2 of 3 goals")
	}
}

func TestStudentCannotExcuseAViolation(t *testing.T) {
	const broken = "protocol textbook adopt=none\nproposers P1\nacceptors A1\nschedule by-hand\n"
	const ballot = "deliver all prepare\ndeliver all promise\ndeliver all accept\n"
	result := checkAnswer(t, broken+goals, broken+"P1 proposes tea\n"+ballot+
		"P1 proposes milk\n"+ballot+"expect breaks chosen-once\n")
	require.False(t, result.Passed)
	require.True(t, result.Goals[0].Met)
	require.Contains(t, result.Reason, "violated")
}

func TestChangedSettingOrOpeningFailsAtItsLine(t *testing.T) {
	for _, c := range []struct {
		old, replacement string
		line             int
	}{
		{"refuse=nack", "refuse=nack quorum=1", 2},
		{"textbook refuse=nack numbers=karp", "paxos", 2},
		{"A1 A2 A3\n", "A1 A2 A3 A4\n", 4},
		{"by-hand", "timed", 5},
		{"by-hand\n", "by-hand\nlearners L1\n", 6},
		{"by-hand\n", "by-hand\nnetwork loss 50%\n", 6},
		{"by-hand\n", "by-hand\nlink P1 -> A1 delay 1s\n", 6},
		{goals, goals + "protocol textbook adopt=none\n", 14},
		{goals, goals + "case easy\nprotocol textbook quorum=1\n", 14},
		{goals, goals + "control textbook quorum=1\n", 14},
		{"by-hand\n", "by-hand\neach n in 1..2\n", 6},

		{"proposes tea", "proposes milk", 6},
		{"P1 proposes tea\n", "crash A3\nP1 proposes tea\n", 6},
		{"P1 -> A1 A2", "P1 -> A1", 7},
		{"deliver prepare P1", "try deliver prepare P1", 7},
		{"lose every accepted\n", "", 8},
		{goals, "at event 0 crash P1\n", 13},
		// The last opening step has no event, so this step would run before it.
		{goals, "at event 13 deliver promise A1 -> P1\n", 13},
	} {
		result := checkAnswer(t, task, edited(t, c.old, c.replacement))
		require.False(t, result.Passed, c.replacement)
		require.Equal(t, c.line, result.Line, "%s: %s", c.replacement, result.Reason)
	}
}

func TestMissingLineOfTheExerciseIsNamed(t *testing.T) {
	for answer, missing := range map[string]string{
		edited(t, "schedule by-hand\n", ""):    "line 5 of the exercise, `schedule by-hand`",
		edited(t, "lose every accepted\n", ""): "`lose every accepted` is missing before line 8",
		edited(t, "P1 proposes tea\n", ""):     "`P1 proposes tea` is missing before line 6",
		settings + "P1 proposes tea\n":         "line 7 of the exercise, `deliver prepare P1 -> A1 A2`",
	} {
		result := checkAnswer(t, task, answer)
		require.False(t, result.Passed)
		require.Contains(t, result.Reason, missing)
	}
}

func TestStepThatNoButtonOffersFailsAtItsLine(t *testing.T) {
	for _, step := range []string{
		"forge accept(n=9 v=milk) P2 -> A1", "try forge promise(n=2) A1 -> P2",
		"at event 20 forge accept(n=9 v=milk) P2 -> A1", "P2 proposes milk with 99", "P2 leads",
		"run", "step 3", "timeout P1", "lose every prepare", "corrupt prepare P1 -> A3",
		"restart A1 losing promised", "crash A1 keeping all", "crash A1 after sending promise",
		"disk A1 lies", "clock A1 jumps 50ms", "cut P1 -> A1", "partition P1 A1 | P2 A2 A3",
		"whenever chosen milk crash A1", `note "tea is chosen"`,
		"explore numbers 1..2 values tea milk",
		"deliver accept P1 -> A1", // this one is offered, but impossible
	} {
		result := checkAnswer(t, task, edited(t, goals, step+"\n"))
		require.False(t, result.Passed, step)
		require.Equal(t, 13, result.Line, "%s: %s", step, result.Reason)
	}
}

// TestEveryActionOfAnExerciseIsAccepted in playground/tests makes these steps by clicking.
func TestStepsOfTheButtonsAreAccepted(t *testing.T) {
	for _, steps := range []string{
		`P1 proposes "green tea"`, "deliver all promise", "lose promise #1 A1 -> P1",
		"duplicate prepare #1 P1 -> A3", "hold prepare #1 P1 -> A3", "try deliver prepare P1 -> A3",
		"crash A1\nrestart A1", "wipe A1", "pause A1\nresume A1", "sync",
		"partition A1 | P1 P2 A2 A3\nheal", "at event 20 crash A1",
	} {
		result := checkAnswer(t, task, edited(t, goals, steps+"\n"))
		require.True(t, result.Passed, "%s: %s", steps, result.Reason)
	}
}

func TestScenarioThatIsNoExerciseIsRefused(t *testing.T) {
	for text, reason := range map[string]string{
		solved:                     "not met yet",
		settings + opening:         "not met yet",
		settings + goals + opening: "line 6",
		task + "cites B-14\n":      "line 10",
		task + "control paxos\n":   "line 10",

		task + "expect in no run chosen tea\n":                        "line 10",
		strings.Replace(task, "by-hand", "timed", 1):                  "schedule by-hand",
		settings + "# " + answerComment + "\nP1 proposes x\n" + goals: "begins an answer",
	} {
		_, err := New(parse(t, text), FromFile)
		require.ErrorContains(t, err, reason, text)
	}
}

func TestOpeningThatViolatesSafetyIsAnExerciseOnlyIfAnAnswerCanPass(t *testing.T) {
	broken := "protocol textbook quorum=1 prepare-quorum=1\nproposers P1 P2\nacceptors A1 A2\n" +
		"schedule by-hand\n" + ballot("P1", "tea", "A1", "A1") + ballot("P2", "milk", "A2", "A2")
	for _, goals := range []string{
		"expect chosen-once\n",
		"expect A1 is down\n",
		"expect chosen-once\nexpect breaks agree\n",
	} {
		_, err := New(parse(t, broken+goals), FromFile)
		require.ErrorContains(t, err, "already violate chosen-once", goals)
	}

	for goals, answer := range map[string]string{
		"expect breaks chosen-once\nexpect A1 is down\n": "crash A1\n",
		"expect breaks agree\n":                          "deliver all accepted\n",
	} {
		result := checkAnswer(t, broken+goals, broken+answer)
		require.True(t, result.Passed, "%s%s", goals, result.Reason)
	}
}

func TestEverySettingOfTheLanguageIsCompared(t *testing.T) {
	// Roles has a setting for each role, and Nodes is derived from it.
	others := []string{"Version", "Title", "About", "Cites", "Words", "Roles", "Nodes"}
	const roles = 8
	fields := reflect.TypeFor[scenario.Header]().NumField()
	require.Len(t, settingsOf(&scenario.Header{}), fields-len(others)+roles)
}

// ballot returns the steps in which a proposer collects promises, and some acceptors vote.
func ballot(proposer, value, promises, votes string) string {
	return strings.NewReplacer("$p", proposer, "$a", promises).Replace(
		"$p proposes " + value + "\ndeliver prepare $p -> $a\ndeliver promise $a -> $p\n" +
			"deliver accept $p -> " + votes + "\nlose all prepare\nlose all accept\n")
}

func guide(t *testing.T) string {
	return string(testenv.ReadFile(t, "../../../playground/docs/teaching.md"))
}

func exercisesOfTheGuide(t *testing.T) (texts []string) {
	// The manual's other scenarios must pass, so these blocks have a label of their own.
	blocks := regexp.MustCompile("(?s)```exercise\n(.*?)```")
	for _, block := range blocks.FindAllStringSubmatch(guide(t), -1) {
		texts = append(texts, block[1])
	}
	return texts
}

func TestFirstExerciseOfTheGuideCannotBeSolvedWithTheCrashedAcceptor(t *testing.T) {
	text := exercisesOfTheGuide(t)[0]
	const restart, crash = "restart A3\n", "crash A3\n"
	for _, steps := range []string{
		restart + ballot("P1", "tea", "A1 A2", "A1 A2"),
		restart + ballot("P1", "tea", "A1 A3", "A1 A2") + crash,
		restart + ballot("P1", "tea", "A1 A2", "A1 A3") + crash,
		"P1 proposes tea\nlose all prepare\n" + restart + ballot("P1", "tea", "A1 A3", "A1 A2") + crash,
	} {
		result := checkAnswer(t, text, text+steps)
		require.False(t, result.Passed, steps)
		require.True(t, result.Goals[0].Met, "tea is chosen in:\n%s", steps)
	}
}

func TestGoalsThatTheGuideRecommendsForbidTheirShortcuts(t *testing.T) {
	const head = "protocol paxos\nproposers P1 P2\nacceptors A1 A2 A3\nschedule by-hand\n"
	const goal = "expect chosen tea\n"
	oneVote := ballot("P1", "tea", "A1 A3", "A3") + "crash P1\n"

	for _, c := range []struct {
		opening, honest, shortcut string
		goals                     []string
	}{
		{
			opening:  "crash A3\n",
			honest:   ballot("P1", "tea", "A1 A2", "A1 A2"),
			shortcut: "restart A3\n" + ballot("P1", "tea", "A1 A3", "A1 A3") + "crash A3\n",
			goals: []string{
				"expect A3 is down", "expect not A3 received prepare", "expect not A3 received accept",
			},
		},
		{
			opening:  "partition P1 A1 | P2 A2 A3\n",
			honest:   ballot("P2", "tea", "A2 A3", "A2 A3"),
			shortcut: "heal\n" + ballot("P2", "tea", "A1 A2", "A1 A2"),
			goals: []string{
				"expect not A1 received prepare from P2", "expect not A1 received accept from P2",
			},
		},
		{
			opening:  oneVote + "P2 proposes milk\n",
			honest:   "deliver all prepare\ndeliver promise A2 A3 -> P2\ndeliver all accept\n",
			shortcut: "lose all prepare\n" + ballot("P2", "tea", "A1 A2", "A1 A2"),
			goals:    []string{"expect rounds = 2"},
		},
		{
			opening:  oneVote,
			honest:   ballot("P2", "milk", "A2 A3", "A2 A3"),
			shortcut: ballot("P2", "tea", "A1 A2", "A1 A2"),
			goals:    []string{"expect P2 received promise from A3 before P2 sent accept"},
		},
	} {
		start := head + c.opening
		require.True(t, checkAnswer(t, start+goal, start+c.shortcut).Passed, c.shortcut)

		strict := start + goal
		for _, line := range c.goals {
			require.Contains(t, guide(t), "`"+line+"`")
			strict += line + "\n"
		}
		require.False(t, checkAnswer(t, strict, start+c.shortcut).Passed, c.shortcut)
		result := checkAnswer(t, strict, start+c.honest)
		require.True(t, result.Passed, "%s%s", c.honest, result.Reason)
	}
}

func TestAnswerWithoutStepsFailsWithAReasonOfItsOwn(t *testing.T) {
	for _, answer := range []string{task, settings + opening, "# Mine\n" + task + "expect agree\n"} {
		result := checkAnswer(t, task, answer)
		require.False(t, result.Passed)
		require.Contains(t, result.Reason, "no steps")
		require.Len(t, result.Goals, 1)
	}
	require.NotContains(t, checkAnswer(t, task, task+"crash A1\n").Reason, "no steps")
}

func TestExercisesOfTheGuideAreUnsolvedAndCanBeSolved(t *testing.T) {
	solutions := []string{
		ballot("P1", "tea", "A1 A2", "A1 A2"),
		ballot("P1", "tea", "A1 A2", "A1") + ballot("P2", "milk", "A2 A3", "A2 A3"),
		"deliver all prepare\ndeliver promise A2 A3 -> P2\ndeliver all accept\n",
		"P1 proposes tea\ndeliver all prepare\ndeliver all promise\n" +
			"P2 proposes milk\ndeliver all prepare\ndeliver all promise\ncrash A2\nrestart A2\n" +
			"crash A1\nrestart A1\ndeliver accept P1 -> A1 A2\ndeliver accept P2 -> A2 A3\n",
		ballot("P1", "tea", "A1 A2", "A1") + ballot("P2", "milk", "A2 A3", "A3") +
			ballot("P1", "tea", "A1 A2", "A2") + ballot("P2", "milk", "A1 A3", "A1 A3"),
	}
	exercises := exercisesOfTheGuide(t)
	require.Len(t, exercises, len(solutions))

	for i, text := range exercises {
		require.False(t, checkAnswer(t, text, text).Passed, text)
		result := checkAnswer(t, text, text+solutions[i])
		require.True(t, result.Passed, "%s%s", text, result.Reason)
	}
}

// Whatever an answer says, it gets a verdict, and passes only if somebody proposes milk.
func FuzzCheck(f *testing.F) {
	f.Add(solved)
	f.Add(task + "forge accept(n=9 v=milk) P2 -> A1 A2\ndeliver all accept\n")
	e, err := New(parse(f, task), FromFile)
	require.NoError(f, err)

	f.Fuzz(func(t *testing.T, text string) {
		answer, err := scenario.Parse("", text, scenario.Known())
		if err != nil {
			return
		}
		result := e.Check(answer, FromFile)
		require.Equal(t, result.Passed, result.Reason == "")
		if !result.Passed {
			return
		}
		s, err := answer.Expand(0, 0)
		require.NoError(t, err)
		require.True(t, slices.ContainsFunc(stepsOf(s), func(step *scenario.Step) bool {
			proposal, ok := step.Action.(*scenario.Propose)
			return ok && strings.Contains(proposal.Value, "milk")
		}))
	})
}
