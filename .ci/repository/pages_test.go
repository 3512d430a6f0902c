package repository_test

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// manualPages returns the text of every page of the manual, by its path in the repository.
func manualPages(t *testing.T) map[string]string {
	t.Helper()
	pages := markdownFiles(t)
	for name := range pages {
		// The playground shows the lessons, so they are not part of the manual.
		if path.Dir(name) == "playground/lessons" {
			delete(pages, name)
		}
	}
	return pages
}

var (
	fencePattern   = regexp.MustCompile("(?s)```.*?```")
	codePattern    = regexp.MustCompile("(?s)```.*?```|`[^`\n]*`")
	linkPattern    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	headingPattern = regexp.MustCompile(`(?m)^#+ (.*)$`)
	nonWordPattern = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

// publishedPrefix begins the links of pages that are also read outside the repository, such as
// those of the npm package.
const publishedPrefix = "https://" + modulePath + "blob/main/"

// headingAnchors returns the fragments by which links can refer to the headings of a document.
func headingAnchors(text string) (all []string) {
	seen := map[string]int{}
	for _, h := range headingPattern.FindAllStringSubmatch(
		fencePattern.ReplaceAllString(text, ""), -1) {
		anchor := nonWordPattern.ReplaceAllString(strings.ToLower(h[1]), "")
		anchor = strings.ReplaceAll(anchor, " ", "-")
		seen[anchor]++
		if seen[anchor] > 1 {
			anchor += "-" + strconv.Itoa(seen[anchor]-1)
		}
		all = append(all, anchor)
	}
	return all
}

// A pageLink is a link to a file of the repository.
type pageLink struct {
	written, target, anchor string
}

// linksIn returns the links of the document at name, except those that leave the repository.
func linksIn(name, text string) (all []pageLink) {
	for _, l := range linkPattern.FindAllStringSubmatch(
		codePattern.ReplaceAllString(text, ""), -1) {
		file, anchor, _ := strings.Cut(l[1], "#")
		target, published := strings.CutPrefix(file, publishedPrefix)
		switch {
		case file == "":
			target = name
		case !strings.Contains(file, "://"):
			target = path.Join(path.Dir(name), file)
		case !published:
			continue
		}
		all = append(all, pageLink{l[1], target, anchor})
	}
	return all
}

func TestDocsHaveNoBrokenLinks(t *testing.T) {
	all := markdownFiles(t)
	for name, text := range all {
		for _, l := range linksIn(name, text) {
			if _, err := os.Stat(filepath.Join(repoRoot, l.target)); err != nil {
				t.Errorf("%s links to %s, which does not exist", name, l.written)
			} else if l.anchor != "" && !slices.Contains(headingAnchors(all[l.target]), l.anchor) {
				t.Errorf("%s links to %s, but that page has no such heading", name, l.written)
			}
		}
	}
}

// sourceGuides describe the code to those who change it, so they may link to any part of it.
var sourceGuides = []string{
	".github/CONTRIBUTING.md",
	"core/docs/architecture.md",
	"core/docs/formats.md",
	"core/docs/proof.md",
	"core/docs/testing.md",
	"native/README.md",
	"playground/docs/developing.md",
	"wasm/README.md",
}

func TestDocsForUsersDoNotLinkToInternalPackages(t *testing.T) {
	for name, text := range manualPages(t) {
		if slices.Contains(sourceGuides, name) {
			continue
		}
		for _, l := range linksIn(name, text) {
			isInternal := slices.Contains(strings.Split(l.target, "/"), "internal")
			// The code of an example is written for users, wherever it is.
			isAllowed := isUnder(l.target, "native/examples")
			if isInternal && !isAllowed {
				t.Errorf("%s links to %s: state the fact on the page, or leave it out", name, l.written)
			}
		}
	}
}

// contentsPage is the table of contents, from which `make site` also builds the site's navigation.
const contentsPage = "core/docs/contents.md"

var contentsEntryPattern = regexp.MustCompile(`(?m)^- \[[^\]]+\]\(([^)\s]+)\)`)

func TestDocsAreEachListedOnceInTheTableOfContents(t *testing.T) {
	pages, listed := manualPages(t), map[string]bool{}
	for _, entry := range contentsEntryPattern.FindAllStringSubmatch(pages[contentsPage], -1) {
		name := path.Join(path.Dir(contentsPage), entry[1])
		if _, exists := pages[name]; !exists {
			t.Errorf("%s lists %s, which is not a page: run `git add` if the page is new, "+
				"and correct or delete the line otherwise", contentsPage, entry[1])
		} else if listed[name] {
			t.Errorf("%s lists %s twice: delete one of the lines", contentsPage, entry[1])
		}
		listed[name] = true
	}
	for name := range pages {
		// GitHub's templates are Markdown too.
		if !listed[name] && name != contentsPage && !isUnder(name, ".github") {
			relative, err := filepath.Rel(path.Dir(contentsPage), name)
			require.NoError(t, err)
			t.Errorf("%s does not list %s: add this line to the chapter that it belongs in:\n"+
				"- [Its title](%s): what it covers", contentsPage, name, filepath.ToSlash(relative))
		}
	}
}

// pageMentionPattern matches the name of a Markdown file, with any path or URL before it and any
// anchor after it. It includes wildcards and format verbs, so that patterns can be skipped.
var pageMentionPattern = regexp.MustCompile(`((?:https://)?[\w./*%-]*\w\.md)\b(?:#([\w-]*\w))?`)

// foreignPages lists the files and folders that name Markdown files outside the manual.
var foreignPages = []string{".ci/repository/pages_test.go", "native/bench/rsm/dragonboat.go",
	"playground/lessons"}

// brokenMentions returns the names of pages in text that match none of the pages. A name may omit
// leading folders, as in "deploy.md".
func brokenMentions(text string, pages map[string]string) (broken []string) {
	for _, m := range pageMentionPattern.FindAllStringSubmatch(text, -1) {
		name := strings.TrimPrefix(m[1], publishedPrefix)
		if strings.Contains(name, "://") || strings.ContainsAny(name, "*%") {
			continue
		}
		for strings.HasPrefix(name, "../") {
			name = name[len("../"):]
		}
		found := false
		for page, content := range pages {
			found = found || (strings.HasSuffix("/"+page, path.Join("/", name)) &&
				(m[2] == "" || slices.Contains(headingAnchors(content), m[2])))
		}
		if !found {
			broken = append(broken, m[0])
		}
	}
	return broken
}

// Errors, help texts, alert rules, comments and slow tests all name pages of the manual.
func TestDocsThatTheCodeNamesExist(t *testing.T) {
	pages := markdownFiles(t)
	pages["native/synod/tests/testdata/README.md"] = ""
	textFiles := []string{"", ".go", ".ts", ".js", ".mjs", ".html", ".json", ".jsonc", ".yaml",
		".yml", ".toml", ".txt", ".model", ".synod", ".service", ".sh"}
	for _, name := range testenv.ProjectFiles(t, repoRoot) {
		if isTestData(name) || !slices.Contains(textFiles, path.Ext(name)) ||
			isUnderAny(name, foreignPages) {
			continue
		}
		for i, line := range readLines(t, name) {
			if !strings.Contains(line, ".md") {
				continue
			}
			for _, mention := range brokenMentions(line, pages) {
				t.Errorf("%s:%d names %s, but the manual has no such page or heading",
					name, i+1, mention)
			}
		}
	}
}

// releasedAddresses are named by files that users already have: the alert rules, the manifests,
// the manual, and the npm package's types and guides. Those copies cannot be updated when a page
// moves.
var releasedAddresses = []string{
	"native/README.md",
	"native/docs/benchmarks.md#webassembly",
	"native/docs/changelog.md#returning-to-013",
	"native/docs/containers.md",
	"native/docs/monitoring.md",
	"native/docs/reference/backups.md#revisions-of-15-digits",
	"native/docs/reference/metrics.md",
	"native/docs/upgrade-older.md#the-npm-package",
	"wasm/README.md",
	"wasm/docs/replica.md",
	"wasm/npm/REPLICATED.md",
}

func TestDocsKeepTheAddressesThatReleasesName(t *testing.T) {
	require.Empty(t, brokenMentions(strings.Join(releasedAddresses, " "), markdownFiles(t)))
}

func TestDocsCheckFindsMissingPagesAndHeadings(t *testing.T) {
	pages := map[string]string{
		"a/docs/b.md": "# Full disk\n```sh\n# A comment\n```\n## Full disk\n"}
	require.Empty(t, brokenMentions("b.md, ../docs/b.md#full-disk, a/docs/b.md#full-disk-1, "+
		"*-x.md and https://example.com/c.md.", pages))
	for _, mention := range []string{"c.md", "x/b.md", "cs/b.md", "b.md#a-comment",
		publishedPrefix + "c.md"} {
		require.Equal(t, []string{mention}, brokenMentions("see "+mention+".", pages))
	}
}
