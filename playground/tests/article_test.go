package tests

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/playground/lessons"
)

func openArticle(t *testing.T, v viewport) *tab {
	t.Helper()
	p := navigateWith(t, v, address, "paxos.html", "")
	p.wait(element("#sources"))
	return p
}

func articlePages(t *testing.T) []lessons.Page {
	t.Helper()
	paths, err := lessons.All()
	require.NoError(t, err)
	return paths[0].Pages
}

// inFigure turns an expression about the page into one about the live figure.
func inFigure(expression string) string {
	return `((document) => document && (` + expression + `))(` +
		element(".live iframe") + `?.contentDocument)`
}

// runFigure touches a still, and waits until it is live.
func (p *tab) runFigure(v viewport, figure string) {
	p.t.Helper()
	p.do(scrolledTo(element(figure), "center"))
	p.touchMiddle(v, element(figure+" .still"))
	p.wait(element(figure + ".live"))
}

// touchInFigure clicks or taps the middle of an element of the live figure.
func (p *tab) touchInFigure(v viewport, target string) {
	p.t.Helper()
	p.wait(inFigure(pictureIsCurrent + " && " + target))
	p.touch(v, eval[[]float64](p, `{
		const frame = `+element("iframe")+`.getBoundingClientRect();
		const box = `+inFigure(target)+`.getBoundingClientRect();
		[frame.x + box.x + box.width / 2, frame.y + box.y + box.height / 2] }`))
}

var markupPattern = regexp.MustCompile("(?m)^(-|\\d+\\.) |[*`]")

// asRead returns a lesson's text without its markup and line breaks.
func asRead(text string) string {
	return strings.Join(strings.Fields(markupPattern.ReplaceAllString(text, "")), " ")
}

func TestArticleWithAllItsStillsIsSmall(t *testing.T) {
	t.Parallel()
	size := 0
	for _, name := range []string{"paxos.html", "article.css", "article.js", "icon.svg"} {
		size += len(download(t, name, "gzip"))
	}
	t.Logf("%d bytes with gzip", size)
	require.Less(t, size, 60_000)
}

func TestEachPersonHasOneColorThroughoutTheArticle(t *testing.T) {
	t.Parallel()
	p := openArticle(t, desktop)
	colours := eval[map[string][]string](p, `{
		const colours = {};
		const nodes = "g:is(.client, .upper, .leader):not(.owner-none) > .name";
		for (const name of document.querySelectorAll(nodes)) {
			const colour = getComputedStyle(name).getPropertyValue("--owner");
			colours[name.textContent] = [...new Set(colours[name.textContent]).add(colour)];
		}
		colours }`)
	require.Contains(t, colours, "Ben")
	owners := map[string]string{}
	for name, own := range colours {
		require.Len(t, own, 1, name)
		require.Empty(t, owners[own[0]], "%s shares a color", name)
		owners[own[0]] = name
	}
}

func TestArticleHasTheWholeCourseButFoldsVerdictsUntilItIsPrinted(t *testing.T) {
	t.Parallel()
	p := openArticle(t, desktop)
	visible := func(page lessons.Page) string {
		return asRead(eval[string](p, element("#"+page.Name)+".innerText"))
	}
	for _, page := range articlePages(t) {
		text := visible(page)
		require.Contains(t, text, asRead(page.Say))
		require.NotContains(t, text, "Right.")
		concludes := !slices.Contains(page.Show, "exercise")
		require.Equal(t, concludes, strings.Contains(text, asRead(page.So)), page.Name)
		alternative := eval[string](p, element("#"+page.Name+" .still")+".ariaLabel")
		for _, node := range page.Hidden {
			require.Contains(t, alternative, node+": unknown.")
			require.NotContains(t, p.text("#"+page.Name+" > figure:first-of-type table"), node)
		}
	}
	_, err := chromedp.Call(p.ctx, emulation.SetEmulatedMedia,
		emulation.SetEmulatedMediaParams{Media: "print"})
	require.NoError(t, err)
	for _, page := range articlePages(t) {
		require.Equal(t, !slices.Contains(page.Show, "exercise"),
			strings.Contains(visible(page), asRead(page.So)), page.Name)
		require.Equal(t, page.Question != nil, strings.Contains(visible(page), "Right."))
		require.NotRegexp(t, `(?i)\b(click|press|(this|next) pages?)\b`, visible(page))
	}
	require.Empty(t, eval[[]string](p, `[...document.querySelectorAll("a[href^='#']")]
		.map((a) => a.hash).filter((id) => document.querySelectorAll(id).length !== 1)`))
}

func TestArticleOpensWithAFigureAndEndsAtNewRun(t *testing.T) {
	t.Parallel()
	p := openArticle(t, shortPhone)
	p.wait(fullyVisible(".lead") + " && " + fullyVisible("figure"))
	require.Contains(t, p.text("#leader .symbols"), "crown")
	p.wait(element("section:last-child a[href='./#new']"))
	p.tap(shortPhone, element("#order summary"))
	p.awaitText("#order [open]", "No.")
	p.tap(shortPhone, element("#order .watch"))
	p.wait(element("#order .result.live"))
}

func TestArticleSaysWhenAFigureIsLaterThanItsMove(t *testing.T) {
	t.Parallel()
	p := openArticle(t, desktop)
	for name, isLater := range map[string]bool{
		"leader": true, "split-brain": true, "promises": false, "chosen": false,
	} {
		move := eval[string](p, element("#"+name+" .move")+".textContent")
		require.Equal(t, isLater, strings.Contains(move, "A little later"), name)
	}
}

func TestTouchedFigureRunsInPlaceAndCanBeChangedAndShared(t *testing.T) {
	t.Parallel()
	p := openArticle(t, phone)
	p.preferReducedMotion()
	const fetched = `performance.getEntriesByType("resource").map((r) => new URL(r.name).pathname)`
	require.Subset(t, []string{"/article.css", "/article.js", "/icon.svg"},
		eval[[]string](p, fetched))
	p.do(scrolledTo(element("#order .opening"), "center"))
	end := element("#sources") + ".getBoundingClientRect().top"
	before := eval[float64](p, end)

	p.runFigure(phone, "#order .opening")
	p.touchInFigure(phone, highlightedJS)
	p.touchInFigure(phone, menuEntry("Drop"))
	p.touchInFigure(phone, element(".do .jump")) // try again
	p.touchInFigure(phone, highlightedJS)
	p.touchInFigure(phone, menuEntry("Deliver now"))
	p.wait(inFigure(textOf(detailsOf("Rome")) + `.includes("250") &&
		document.body.dataset.address === "current"`))
	p.do("")
	require.InDelta(t, before, eval[float64](p, end), 0.5, "the text must not move")
	link := eval[string](p, inFigure(element(".aids a")+".hash"))
	navigateWith(t, desktop, address, link, "").awaitText(detailsOf("Rome"), "250")

	p.runFigure(phone, "#one-server .result")
	require.Equal(t, 1, eval[int](p, `document.querySelectorAll("iframe").length`))
	p.touchInFigure(phone, element(".aids .right")) // Close
	p.wait("!" + element("iframe, .live"))
}

func TestPlayingAFigureLeavesTheReadersPlaceInTheCourseAlone(t *testing.T) {
	t.Parallel()
	p := openArticle(t, desktop)
	p.preferReducedMotion()
	p.runFigure(desktop, "#one-server .result")
	p.wait(inFigure(element("#nodes .stopped") + ` && document.body.dataset.address === "current"`))

	require.NoError(t, chromedp.Do(p.ctx, chromedp.Navigate(address+"/#learn")))
	p.wait(element(".lesson h1"))
	require.Equal(t, firstLesson(t).Title, p.text(".lesson h1"))
	require.Empty(t, p.text(".contents .finished"))
}

func TestEveryStillShowsWhatItsLiveFigureShows(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	p := openArticle(t, desktop)
	p.preferReducedMotion()
	p.clickOn(element("#unfold"))
	labels := func(picture string) string {
		return `[...document.querySelectorAll("` + picture +
			` :is(.details, .cell, .message, .decision) text")]
			.flatMap((text) => text.textContent.split(" ")).sort().join(" ")`
	}
	for _, page := range articlePages(t) {
		moments := []string{"opening", "result"}
		if slices.Contains(page.Show, "exercise") {
			moments = []string{"exercise"}
		}
		for _, moment := range moments {
			figure := "#" + page.Name + " ." + moment
			require.NotEmpty(t, eval[string](p, labels(figure+" .wide")))
			p.runFigure(desktop, figure)
			p.wait(inFigure(labels("#nodes")) + " === " + labels(figure+" .wide"))
		}
	}
}

func TestArticlePassesAccessibilityAudit(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	for _, v := range []viewport{desktop, {320, 640, true}} {
		t.Run(fmt.Sprint(v.width, v.dark), func(t *testing.T) {
			p := openArticle(t, v)
			p.do(element("#unfold") + ".click()")
			require.Empty(t, p.accessibilityViolations())
			require.LessOrEqual(t, eval[int64](p, "document.documentElement.scrollWidth"), v.width)
		})
	}
}

// TestArticleFitsItsPreviewPicture takes the picture with which other sites show a link to the
// article. If SYNOD_ARTICLE_PREVIEW is set, it saves the picture to that file.
func TestArticleFitsItsPreviewPicture(t *testing.T) {
	testenv.Soak(t)
	testenv.Generator(t)
	t.Parallel()
	p := openArticle(t, viewport{width: 1200, height: 630})
	p.do(`const title = document.querySelector("h1");
		const picture = document.querySelector("#voting-again .result .wide");
		title.style.cssText = "margin: 36px 0 16px; text-align: center";
		picture.style.cssText = "width: 1000px; margin: auto; font-family: var(--sans)";
		document.body.replaceChildren(title, picture)`)
	p.wait(fullyVisible(".cluster-view"))
	picture, err := chromedp.Run(p.ctx, chromedp.CaptureScreenshot())
	require.NoError(t, err)
	if name := os.Getenv("SYNOD_ARTICLE_PREVIEW"); name != "" {
		require.NoError(t, os.WriteFile(name, picture, 0o644))
	}
}
