package lessons

import (
	"slices"
	"strings"
)

// A menuEntry is an entry in the menu of a node or a message, with the statement that it adds.
type menuEntry struct {
	name string
	// before and after are the words around the node or the message in that statement.
	before, after string
	isForNode     bool
}

// menuEntries has the names that playground/src/shell/menu.ts shows in a lesson.
var menuEntries = []menuEntry{
	{"Drop", "lose ", "", false},
	{"Duplicate", "duplicate ", "", false},
	{"Hold", "hold ", "", false},
	{"Deliver now", "deliver ", "", false},
	{"Crash", "crash ", "", true},
	{"Crash and wipe the disk", "wipe ", "", true},
	{"Restart", "restart ", "", true},
	{"Pause", "pause ", "", true},
	{"Resume", "resume ", "", true},
	{"Make this node lead", "", " leads", true},
}

// checkInstruction checks that a student who does what `Do:` says meets the goal.
func (pl *parsedLesson) checkInstruction(p *pageSource, plain *finishedRun) {
	line := p.lineByField["Do"]
	wanted, target := menuEntryOfMove(p.Deed)
	if wanted == nil {
		// The table lacks the entries that change the network, whose statements take many forms.
		return
	}

	advice := "for the move `" + p.Deed + "`, write *" + wanted.name + "*"
	name, isMarked := firstMarkedWords(p.Do)
	named := menuEntryCalled(name)
	switch {
	case !isMarked:
		pl.addWarning(line, "`Do:` names no menu entry between asterisks; "+advice)
		named = wanted
	case named == nil || named.isForNode != wanted.isForNode:
		pl.addError(line, "the menu has no entry *"+name+"*; "+advice)
		return
	}

	// Unless the text names a node, the student clicks the highlighted target of the move.
	if node := nodeToClick(p.Do, plain.Log.Nodes); node != "" && named.isForNode {
		target = node
	}
	obeyed := named.before + target + named.after
	if obeyed == p.Deed {
		return
	}
	run, err := pl.simulateStudentAction(plain, obeyed)
	if err != nil || len(run.unmetExpectations()) > 0 {
		pl.addError(line, "`Do:` asks for `"+obeyed+"`, which does not meet the goal; the move is `"+
			p.Deed+"`")
	}
}

// menuEntryOfMove returns the entry that makes a move, or nil, and the move's node or message.
func menuEntryOfMove(move string) (entry *menuEntry, target string) {
	for i, e := range menuEntries {
		rest, begins := strings.CutPrefix(move, e.before)
		if target, ends := strings.CutSuffix(rest, e.after); begins && ends {
			return &menuEntries[i], target
		}
	}
	return nil, ""
}

func menuEntryCalled(name string) *menuEntry {
	for i, e := range menuEntries {
		if strings.EqualFold(e.name, name) {
			return &menuEntries[i]
		}
	}
	return nil
}

// punctuation may surround a word of an instruction.
const punctuation = ".,;:!?*`"

// firstMarkedWords returns the first words between asterisks.
func firstMarkedWords(text string) (words string, found bool) {
	// An asterisk between spaces is a multiplication sign.
	_, rest, _ := strings.Cut(strings.ReplaceAll(text, " * ", " "), "*")
	words, _, found = strings.Cut(strings.TrimLeft(rest, "*"), "*")
	return strings.Trim(words, punctuation), found
}

// nodeToClick returns the node that an instruction names after "click", or "".
func nodeToClick(text string, nodes []string) (node string) {
	words := strings.Fields(text)
	for i := 1; i < len(words); i++ {
		name := strings.Trim(words[i], punctuation)
		if !strings.EqualFold(words[i-1], "click") || !slices.Contains(nodes, name) {
			continue
		}
		// In a text such as "Do not click A1. Click A2", only a reader can tell which is meant.
		if node != "" && node != name {
			return ""
		}
		node = name
	}
	return node
}
