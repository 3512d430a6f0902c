package lessons

import (
	"slices"
	"strings"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/trace"
)

// Gesture is the click that makes a page's move. The playground puts it into words.
type Gesture struct {
	// Entry identifies an entry of a menu. Its label is in playground/src/model/menu-entries.ts.
	Entry string `json:"entry"`
	// Node names the node to click. Without Node and Message, the menu of any node will do.
	Node string `json:"node,omitempty"`
	// Message is the ID of the message to click, which the node From has sent to the node To.
	Message uint32 `json:"message,omitempty"`
	From    string `json:"from,omitempty"`
	To      string `json:"to,omitempty"`
}

// A menuEntry is an entry in the menu of a node or a message, with the action that it takes.
type menuEntry struct {
	name string
	deed scenario.Deed
}

// The menus of a lesson's picture. A node's menu can also isolate it, and heal the network.
var (
	messageMenu = []menuEntry{
		{"lose", scenario.DeedLose},
		{"duplicate", scenario.DeedDuplicate},
		{"hold", scenario.DeedHold},
		{"deliver", scenario.DeedDeliver},
	}
	nodeMenu = []menuEntry{
		{"crash", scenario.DeedCrash},
		{"restart", scenario.DeedRestart},
		{"wipe", scenario.DeedWipe},
		{"pause", scenario.DeedPause},
		{"resume", scenario.DeedResume},
		{"lead", scenario.DeedLead},
	}
)

// An offer is a gesture that is possible when a page opens, with the statement that it adds.
type offer struct {
	Gesture
	statement string
}

// AddGestures sets the Gesture of each page whose move a menu offers. Unlike Parse and All, it
// simulates the pages.
func (p *Path) AddGestures() {
	var pl parsedLesson
	for i := range p.Pages {
		page := &p.Pages[i]
		if page.Deed == "" {
			continue
		}
		var script scenarioScript
		for line := range strings.Lines(page.Run) {
			script = append(script, sourceLine{text: strings.TrimSuffix(line, "\n")})
		}
		// A lesson from a link opens even if its run fails. Only the checks report that.
		if plain, err := pl.simulate(script); err == nil && plain.firstShownEvent >= 0 {
			page.Gesture, _ = pl.gestureOf(plain, page.Deed)
		}
	}
}

// gestureOf returns the gesture that makes a move, or nil if no menu offers one that meets the goal.
func (pl *parsedLesson) gestureOf(plain *finishedRun, move string) (*Gesture, error) {
	moved, err := pl.simulateStudentAction(plain, move)
	if err != nil {
		return nil, err
	}

	wanted := moved.gestureOfLine(1 + firstDifference(plain.script, moved.script))
	offers := append(plain.menuOffers(), plain.networkOffers()...)
	i := slices.IndexFunc(offers, func(o offer) bool {
		return o.Entry == wanted.Entry && o.Node == wanted.Node && o.Message == wanted.Message
	})
	if i < 0 {
		return nil, nil
	}

	// A move such as `crash Oslo Rome` does more than the click.
	if offers[i].statement != move {
		if moved, err = pl.simulateStudentAction(plain, offers[i].statement); err != nil {
			return nil, err
		}
	}
	if len(moved.unmetExpectations()) > 0 {
		return nil, nil
	}
	return &offers[i].Gesture, nil
}

// firstDifference returns the index of the line that the longer script has gained.
func firstDifference(script, longer scenarioScript) (i int) {
	for i < len(script) && script[i] == longer[i] {
		i++
	}
	return i
}

// gestureOfLine returns the menu entry that corresponds to the step in a line of the scenario, and
// the node or message on which that step has acted first. It leaves out From and To.
func (r *finishedRun) gestureOfLine(line int) (g Gesture) {
	switch action := r.actionOfLine(line).(type) {
	case *scenario.Heal:
		return Gesture{Entry: "heal"}
	case *scenario.Partition:
		for _, group := range action.Groups {
			if len(group) == 1 {
				return Gesture{Entry: "isolate", Node: group[0]}
			}
		}
		return Gesture{}
	case *scenario.Move:
		return Gesture{Entry: action.Verb.String(), Message: r.firstEventOfLine(line).Message}
	case *scenario.Crash:
		g.Entry = "crash"
	case *scenario.Restart:
		g.Entry = "restart"
	case *scenario.Wipe:
		g.Entry = "wipe"
	case *scenario.Pause:
		g.Entry = "pause"
	case *scenario.Resume:
		g.Entry = "resume"
	case *scenario.Lead:
		g.Entry = "lead"
	}
	if node := r.firstEventOfLine(line).Node; node != trace.NoNode {
		g.Node = r.Log.Nodes[node]
	}
	return g
}

func (r *finishedRun) actionOfLine(line int) any {
	for _, statement := range r.Scenario.Body {
		if step, isStep := statement.(*scenario.Step); isStep && step.Pos.Line == line {
			return step.Action
		}
	}
	return nil
}

func (r *finishedRun) firstEventOfLine(line int) trace.Record {
	for _, e := range r.Log.Records {
		if int(e.Line) == line {
			return e
		}
	}
	return trace.Record{Node: trace.NoNode}
}

// menuOffers returns the actions on one node or message that are possible when the page opens.
func (r *finishedRun) menuOffers() (all []offer) {
	add := func(menu []menuEntry, subject uint32, g Gesture) {
		for _, entry := range menu {
			g.Entry = entry.name
			if statement := r.Statement(entry.deed, r.firstShownEvent, subject); statement != "" {
				all = append(all, offer{g, statement})
			}
		}
	}
	names := r.Log.Nodes
	for node := range r.Nodes() {
		add(nodeMenu, uint32(node), Gesture{Node: names[node]})
	}
	for _, e := range r.Log.Records[:r.firstShownEvent+1] {
		if e.Kind == trace.Send {
			add(messageMenu, e.Message, Gesture{Message: e.Message, From: names[e.From], To: names[e.To]})
		}
	}
	return all
}

// networkOffers returns the entries of the nodes' menus that change the network.
func (r *finishedRun) networkOffers() []offer {
	all := []offer{{Gesture{Entry: "heal"}, "heal"}}
	names := r.Log.Nodes
	for i, name := range names {
		others := strings.Join(slices.Concat(names[:i], names[i+1:]), " ")
		all = append(all, offer{Gesture{Entry: "isolate", Node: name}, "partition " + name + " | " + others})
	}
	return all
}
