package lessons

import (
	"os"
	"slices"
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

// Each line of the file has the name of a page of release 0.4, and then its numbers.
func TestEveryLessonAddressOfEarlierReleasesStillResolves(t *testing.T) {
	paths, err := All()
	require.NoError(t, err)
	find := func(address string) Page {
		name, part, _ := strings.Cut(address, ".")
		i := slices.IndexFunc(paths, func(p Path) bool { return p.Name == name })
		require.GreaterOrEqual(t, i, 0, address)
		page, found := paths[i].Find(part)
		require.True(t, found, address)
		return page
	}
	released, err := os.ReadFile("testdata/8c8f619f-pages.txt")
	require.NoError(t, err)
	for line := range strings.Lines(string(released)) {
		addresses := strings.Fields(line)
		page := find(addresses[0])
		if !strings.HasSuffix(addresses[0], "."+page.Name) {
			require.Contains(t, page.Replaces, addresses[0])
		}
		for _, number := range addresses[1:] {
			require.Equal(t, page.Title, find(number).Title, number)
		}
	}
	require.Equal(t, "Only the votes are on disk", find("texts.disk-rule").Title)
}

func TestCourseStaysShortAndVariesItsTasks(t *testing.T) {
	pages := pagesByAddress(t)
	require.LessOrEqual(t, len(pages), 45)
	byAnswers := map[int]int{}
	for _, page := range pages {
		if page.Question == nil {
			byAnswers[0]++
		} else {
			byAnswers[len(page.Question.Answers)]++
		}
	}
	t.Log("pages by number of answers:", byAnswers)
	for answers, count := range byAnswers {
		require.LessOrEqual(t, count, len(pages)/2, "pages with %d answers", answers)
	}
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

// As in any Markdown, a wrapped line that begins with "1." or a hyphen starts a list.
func TestNoListOfTheCourseBeginsInMidSentence(t *testing.T) {
	for address, page := range pagesByAddress(t) {
		for _, prose := range []string{page.Say, page.So} {
			require.NotRegexp(t, `[^.:?]\n\n(1\.|[-*]) `, prose, address)
		}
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
		path.AddGestures()
		require.Equal(t, path, r.Path)
		for _, page := range path.Pages {
			require.Regexp(t, "^title .*\nabout "+customLessonNotice+"\n", page.Run)
		}
	})
}
