package lessons

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// templatePage returns the page with which the lesson editor starts.
func templatePage(t testing.TB) string {
	t.Helper()
	text, err := os.ReadFile("template.md")
	require.NoError(t, err)
	return string(text)
}

func TestLessonPageNumbersOfEarlierReleasesStillResolve(t *testing.T) {
	paths, err := All()
	require.NoError(t, err)
	for name, count := range map[string]int{
		"paxos": 14, "disks": 5, "reads": 4, "members": 4, "links": 4, "texts": 5,
	} {
		path := paths[slices.IndexFunc(paths, func(p Path) bool { return p.Name == name })]
		var numbers []int
		for _, page := range path.Pages {
			numbers = append(numbers, page.Numbers...)
		}
		require.Len(t, numbers, count, name)
		for number := 1; number <= count; number++ {
			_, found := path.Find(strconv.Itoa(number))
			require.True(t, found, "%s.%d", name, number)
		}
	}
	page, _ := paths[0].Find("11")
	require.Equal(t, "promises", page.Name)
}

func TestLessonInTheFormatOfAnEarlierReleaseStillParses(t *testing.T) {
	path, err := parseCourseFile("7-x.md", "# X\n\n## 1. A page!\n\nText.\n\nDo: Crash it.\n\n"+
		"```run\nprotocol single-server\nservers S1\n```\n\n```deed\ncrash S1\n```\n")
	require.NoError(t, err)
	page, _ := path.Find("1")
	require.Equal(t, []string{"a-page", "crash S1"}, []string{page.Name, page.Deed})
}

func TestLessonParsesWithWindowsLineEndings(t *testing.T) {
	clean, err := parseCourseFile("1-x.md", templatePage(t))
	require.NoError(t, err)
	saved, err := parseCourseFile("1-x.md",
		"\uFEFF"+strings.ReplaceAll(templatePage(t), "\n", "\r\n"))
	require.NoError(t, err)
	require.Equal(t, clean, saved)
}

func TestLessonErrorsNameTheFile(t *testing.T) {
	_, err := parseCourseFile("1-x.md",
		templatePage(t)+strings.Replace(templatePage(t), "server\n", "server!\n", 1))
	require.ErrorContains(t, err, "1-x.md:36:1: an earlier page is also named")
	_, err = parseCourseFile("x.md", "# X\n")
	require.ErrorContains(t, err, "needs a name like 1-paxos.md")
}

func TestLessonPageTitleCanBeAnyText(t *testing.T) {
	_, body, _ := strings.Cut(templatePage(t), "\n")
	for _, title := range []string{"共识", "42", "# 1: $5 {a} \"b", "<img src=x>"} {
		r := checkLesson(t, "## "+title+"\n"+body)
		require.Empty(t, r.Errors, title)
		require.Equal(t, title, r.Path.Pages[0].Title)
	}
}

func TestMarkdownListItemsParseAsSeparateParagraphs(t *testing.T) {
	for written, want := range map[string]string{
		"Recall:\n- one\n  more\n* two": "Recall:\n\n- one more\n\n* two",
		"Steps:\n1. one\n2. two":        "Steps:\n\n1. one\n\n2. two",
		"It is ballot\n2. It wins.":     "It is ballot 2. It wins.",
	} {
		path, err := Parse(strings.Replace(templatePage(t), "So:", "So: "+written+"\n\n", 1))
		require.NoError(t, err)
		require.Contains(t, path.Pages[0].So, want)
	}
}

func TestListInAQuizAnswerDoesNotLeakIntoThePageIntroduction(t *testing.T) {
	path, err := Parse(strings.Replace(templatePage(t), "Because:", "Because:\n- secret\n-", 1))
	require.NoError(t, err)
	require.NotContains(t, path.Pages[0].Say, "secret")
}

func FuzzParse(f *testing.F) {
	f.Add(templatePage(f))
	f.Add(strings.Replace(templatePage(f), "Right:", "```watch\nnote \"x\"\n```\nRight:", 1) +
		"```algorithm\n1. Send. [send]\n```\nHidden: Oslo\nShow: ballots")
	f.Fuzz(func(t *testing.T, text string) {
		r := checkLesson(t, text)
		path, err := Parse(text)
		if err != nil {
			require.NotEmpty(t, r.Errors)
			return
		}
		require.Equal(t, path, r.Path)
		for _, page := range path.Pages {
			require.Regexp(t, "^title .*\nabout "+customLessonNotice+"\n", page.Run)
		}
	})
}
