package tests

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/playground/lessons"
)

// beside returns the selector for a part of the block next to a node in the cluster view.
func beside(node, part string) string { return `#nodes .beside[data-node=` + node + `] ` + part }

// turnTo opens a lesson page in a tab that already shows the course.
func (p *tab) turnTo(path lessons.Path, page lessons.Page) {
	p.t.Helper()
	p.do(`location.hash = "#` + path.Name + "." + page.Name + `"`)
	p.wait(fmt.Sprintf(`document.querySelector("h1").textContent === %q`, page.Title))
	p.settle()
}

// solve gives the right answer on a lesson page, and makes its move.
func (p *tab) solve(v view, page lessons.Page) {
	p.t.Helper()
	if q := page.Question; q != nil {
		right := slices.IndexFunc(q.Answers, func(a lessons.Answer) bool { return a.Right })
		p.tap(v, answer(right))
	}
	if page.Do != "" {
		p.move(v, strings.Split(page.Do, "*")[1])
	}
	p.settle()
}

func TestWipedDiskLeadsToTwoQuorumsInDifferentColours(t *testing.T) {
	t.Parallel()
	p := open(t, desk, "#disks.new-disk")
	p.calmly()
	p.shows(beside("Rome", ".disk"), "deposit in 1")
	p.tap(desk, answer(0))
	p.move(desk, "Crash and wipe the disk")
	p.shows(beside("Rome", ".disk.wiped"), "bonus in 2")
	p.shows("#nodes .decision.broken", "Oslo, Rome")
	p.shows("#nodes .decision.broken", "Rome, Lima")
	require.Equal(t, 2, eval[int](p, `new Set([...document.querySelectorAll("#nodes circle.tie")]
		.map((ring) => getComputedStyle(ring).stroke)).size`))
	require.Empty(t, p.axe())
}

func TestLessonsDrawLeasesAndMembers(t *testing.T) {
	t.Parallel()
	p := open(t, desk, "#reads.lease")
	p.calmly()
	p.shows(beside("Oslo", ".lease"), "holds lease")
	p.shows(beside("Lima", ".lease"), "granted to Oslo")
	p.tap(desk, answer(0))
	p.move(desk, "Make this node lead")
	p.shows(detailsOf("Rome"), "candidate")

	p.do(`location.hash = "#members.replace"`)
	p.shows(beside("Oslo", ".cell"), "+Cairo −Lima")
	p.shows(detailsOf("Lima"), "not a member")
	p.shows("#nodes .roster", "Oslo, Rome, Cairo")
}

// overlappingLabels is an expression that lists the texts in the cluster view that overlap.
const overlappingLabels = `(() => {
	const labels = [...document.querySelectorAll("#nodes text:not(.hint *)")]
		.map((text) => [text.textContent, text.getBoundingClientRect()]);
	const meet = (a, b) => Math.min(a.right, b.right) - Math.max(a.left, b.left) > 1 &&
		Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > a.height / 4;
	return labels.flatMap(([one, a], i) =>
		labels.slice(0, i).filter(([, b]) => meet(a, b)).map(([other]) => one + " / " + other));
})()`

func TestLabelsInLessonPicturesDoNotOverlap(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	paths, err := lessons.All()
	require.NoError(t, err)
	for _, v := range []view{desk, {shortPhone.width, shortPhone.height, true}} {
		t.Run(fmt.Sprint(v.width), func(t *testing.T) {
			t.Parallel()
			p := open(t, v, "#learn")
			p.calmly()
			check := func(moment string) {
				if found := eval[[]string](p, overlappingLabels); len(found) > 0 {
					t.Errorf("%s, at width %d: %q", moment, v.width, found)
				}
				if !eval[bool](p, wholeCluster) {
					t.Errorf("%s, at width %d: a label is cut off", moment, v.width)
				}
			}
			for _, path := range paths {
				for _, page := range path.Pages {
					p.turnTo(path, page)
					check("before " + page.Name)
					p.solve(v, page)
					check("after " + page.Name)
				}
			}
		})
	}
}
