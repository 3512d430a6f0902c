package links

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/evanw/esbuild/pkg/api"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// releasedLesson holds a link to the template of a lesson, as a released page encoded it.
const releasedLesson = "testdata/%s-lesson-link.txt"

func TestLessonLinksOfEarlierReleasesStillOpen(t *testing.T) {
	testenv.EachRelease(t, "0.4", func(t *testing.T, commit string) {
		target, err := Read(string(testenv.ReadFile(t, fmt.Sprintf(releasedLesson, commit))))
		require.NoError(t, err)
		require.Contains(t, target.Text, "title A message to one server\n")
		require.Contains(t, target.Text, "\nBen sends hello\n")
	})
}

func TestLessonLinkOfThePageOpens(t *testing.T) {
	target, err := Read(string(lessonLinkOfThePage(t)))
	require.NoError(t, err)
	require.Contains(t, target.Text, "title A message to one server\n")
}

func TestPinReleaseWritesLessonLinkFixture(t *testing.T) {
	name := fmt.Sprintf(releasedLesson, testenv.Pinning(t))
	testenv.WriteFile(t, name, lessonLinkOfThePage(t))
}

// lessonLinkOfThePage runs the page's encoder in Node, because only the page writes lesson links.
func lessonLinkOfThePage(t *testing.T) []byte {
	script := api.Build(api.BuildOptions{Bundle: true, Format: api.FormatESModule,
		Loader: map[string]api.Loader{".md": api.LoaderText},
		Stdin: &api.StdinOptions{ResolveDir: "..", Contents: `
			import lesson from "./lessons/template.md";
			import { encode, withChecksum } from "./src/engine/link";
			console.log(withChecksum(await encode(lesson)).replace("#s", "#l"));`}})
	require.Empty(t, script.Errors)
	node := exec.Command(testenv.Program(t, "node"), "--input-type=module")
	node.Stdin, node.Stderr = strings.NewReader(string(script.OutputFiles[0].Contents)), t.Output()
	link, err := node.Output()
	require.NoError(t, err)
	return link
}
