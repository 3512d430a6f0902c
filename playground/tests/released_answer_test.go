package tests

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// releasedExercise returns the paths of a release's exercise, and of the answer that its page saved.
func releasedExercise(commit string) (task, answer string) {
	prefix := "../../native/internal/webpage/testdata/" + commit
	return prefix + "-task.synod", prefix + "-browser-answer.html"
}

// withoutPayloads empties the scripts, styles and images of a saved page, which take megabytes.
func withoutPayloads(page string) string {
	for _, payload := range []string{
		`(?s)(<script[^>]*>).*?(</script>)`,
		`(?s)(<style[^>]*>).*?(</style>)`,
		`(;base64,)[^"]*(")`,
	} {
		page = regexp.MustCompile(payload).ReplaceAllString(page, "$1$2")
	}
	return page
}

func TestPinReleaseWritesSavedAnswer(t *testing.T) {
	task, answer := releasedExercise(testenv.Pinning(t))
	c := newTeacher(t, synodCommand(t), homework)
	p := openFile(t, desktop, c.run("link", "--html", c.task), true)
	p.wait(firstDeliveryJS)
	p.change(desktop, namedButton("Only to A1: accept(1, tea)"),
		namedButton("P2 proposes milk"), firstDeliveryJS,
		namedButton("Only from A2: promise(2, nil, nil)"),
		namedButton("Only from A3: promise(2, nil, nil)"),
		namedButton("Only to A2: accept(2, milk)"),
		namedButton("Only to A3: accept(2, milk)"))
	p.awaitText(".goals", "Solved")

	testenv.WriteFile(t, task, []byte(homework))
	testenv.WriteFile(t, answer, []byte(withoutPayloads(p.savePageWith(namedButton("Save your answer")))))
}

func TestAnswersOfEarlierReleasesStillPassAndOpenSolved(t *testing.T) {
	t.Parallel()
	testenv.EachRelease(t, "0.11", func(t *testing.T, commit string) {
		task, answer := releasedExercise(commit)
		c := teacher{t, synodCommand(t), task}
		require.Contains(t, c.run("run", "--task", task, answer), "answer.html: passed")

		p := openShared(t, desktop, "#new")
		p.dropPage(string(testenv.ReadFile(t, answer)))
		p.awaitText(".goals", "Solved")
	})
}
