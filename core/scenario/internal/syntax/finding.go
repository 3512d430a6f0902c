package syntax

import (
	"strconv"
	"strings"
)

// A search begins the scenario of its finding with these words. Nothing else tells its lines from a
// user's in a link or a saved run, so the words are part of the stored format and must not change.
const (
	shortestWayTitle = "The shortest way to "
	shortWayTitle    = "A short way to "
	findingAbout     = "Found by the search: "
)

// FindingHeading returns the `title` and `about` lines of a scenario that reaches goal in the given
// number of actions. source describes the search.
func FindingHeading(goal string, actions int, isShortest bool, source string) string {
	title := shortWayTitle
	if isShortest {
		title = shortestWayTitle
	}
	title += goal + ": " + strconv.Itoa(actions) + " actions"
	return "title " + title + "\n" + ProseLine("about", findingAbout+source) + "\n"
}

// markFinding marks the `about` line of FindingHeading, and the expectations of the state that its
// title names.
func markFinding(lines []outlineLine) {
	var state string
	for i := range lines {
		l := &lines[i]
		switch l.keyword() {
		case "title":
			state = foundState(l.argumentText())
		case "about":
			l.isFinding = strings.HasPrefix(l.argumentText(), findingAbout)
		case "expect":
			l.isFinding = state != "" && strings.Contains(state, l.argumentText())
		}
	}
}

// foundState returns the rest of a title from FindingHeading, or "" unless its goal is a state.
func foundState(title string) string {
	for _, prefix := range []string{shortestWayTitle, shortWayTitle} {
		if goal, ok := strings.CutPrefix(title, prefix); ok && !strings.HasPrefix(goal, "break ") {
			return goal
		}
	}
	return ""
}
