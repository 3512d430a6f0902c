package scenario

import (
	"strconv"

	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// Deed is an action that a user applies to a run in the playground.
type Deed uint8

// The user actions. Some apply to a message, and the others to a node.
const (
	DeedLose Deed = iota
	DeedDuplicate
	DeedCrash
	DeedRestart
	DeedHold
	DeedDeliver
	DeedPause
	DeedResume
	DeedWipe
	DeedLead
	DeedKill    // a crash that the page cache survives
	DeedStall   // the disk stops completing writes
	DeedLie     // the disk reports writes as durable, but loses them in a crash
	DeedCorrupt // every record on the disk fails its checksum
	DeedBehave  // the disk returns to normal
	DeedBackup
	DeedRestore // the node restarts from its backup
	DeedHasten  // the clock runs 10% fast
	DeedJump    // the clock jumps ahead by 50ms
	DeedDelay   // delays a message; the caller appends `by DURATION`
)

var messageActionVerbs = map[Deed]string{
	DeedLose: "lose", DeedDuplicate: "duplicate",
	DeedHold: "hold", DeedDeliver: "deliver", DeedDelay: "delay",
}

var nodeActionVerbs = map[Deed]string{
	DeedCrash: "crash ", DeedRestart: "restart ",
	DeedPause: "pause ", DeedResume: "resume ", DeedWipe: "wipe ",
}

// faultActionTemplates holds the actions on a node's disk or clock, which are possible whether the
// node is up or down. Each entry is the text before and after the node's name.
var faultActionTemplates = map[Deed][2]string{
	DeedStall:   {"disk ", " sync never"},
	DeedLie:     {"disk ", " lies"},
	DeedCorrupt: {"disk ", " corrupts all"},
	DeedBehave:  {"disk ", " behaves"},
	DeedBackup:  {"disk ", " backup"},
	DeedRestore: {"restart ", " from backup"},
	DeedHasten:  {"clock ", " rate 110%"},
	DeedJump:    {"clock ", " jumps 50ms"},
}

// Statement returns the scenario line that performs d right after the given event. subject is a
// message ID or a node index, depending on d. The result is "" if the action is impossible at that
// point, for example because the message is not in flight, the node is already up or down, or its
// disk has no backup.
func (r *Run) Statement(d Deed, event int, subject uint32) string {
	if verb, ok := messageActionVerbs[d]; ok {
		if selector := r.selectorForMessage(event, subject); selector != "" {
			return verb + " " + selector
		}
		return ""
	}

	if int(subject) >= len(r.cluster.Nodes) {
		return ""
	}
	name := r.cluster.Nodes[subject]
	if fault, ok := faultActionTemplates[d]; ok {
		if d == DeedRestore && !r.nodeHadDiskBackup(event, trace.Node(subject)) {
			return ""
		}
		return fault[0] + name + fault[1]
	}

	up, paused := r.nodeStatusAfterEvent(event, trace.Node(subject))
	if up == (d == DeedRestart) || (d == DeedPause && paused) || (d == DeedResume && !paused) {
		return ""
	}

	switch d {
	case DeedLead:
		return name + " leads"
	case DeedKill:
		return "crash " + name + " keeping all"
	}
	return nodeActionVerbs[d] + name
}

// Choices returns a scenario line for everything that could happen next in a run whose steps are
// done. The lines cover the simulator's possible next actions, restarting a running node, and
// making a node suspect a server.
func (r *Run) Choices() (lines []string) {
	w := r.World
	for _, c := range w.Choices(nil) {
		lines = append(lines, string(w.AppendChoice(nil, c)))
	}
	for n, name := range r.cluster.Nodes {
		if !w.Up(sim.Node(n)) || r.cluster.Roles[n]&allServerRoles == 0 {
			continue
		}
		lines = append(lines, "restart "+name)
		for peer, role := range r.cluster.Roles {
			if peer != n && role&sim.Server != 0 && !w.Suspects(sim.Node(n), sim.Node(peer)) {
				lines = append(lines, name+" suspects "+r.cluster.Nodes[peer])
			}
		}
	}
	return lines
}

// selectorForMessage returns a selector that matches exactly the message with this id, or "" if
// that message is not in flight after the given event.
func (r *Run) selectorForMessage(event int, id uint32) string {
	// Search backward, because the message is usually recent and the trace of a live run is long.
	records := r.Log.Records
	first := len(records) - 1
	for first >= 0 && (records[first].Kind != trace.Send || records[first].Message != id) {
		first--
	}
	if first < 0 {
		return ""
	}

	sent := &records[first]
	name := r.messageKind(sent.Type - 1).Name
	alike := messageMatcher{kinds: r.messageKindSet(name), from: 1 << sent.From, to: 1 << sent.To}
	n := 0
	for i := range records[:first+1] {
		if rec := &records[i]; alike.hasKind(rec) && r.isMatchingEvent(&alike, trace.Send, rec) {
			n++
		}
	}

	away := 0 // copies in flight
	for i := first; i <= event && i < len(records); i++ {
		rec := &records[i]
		if rec.Message != id {
			continue
		}
		switch rec.Kind {
		case trace.Send, trace.Duplicate:
			away++
		case trace.Deliver, trace.Lose:
			away--
		}
	}
	if away <= 0 {
		return ""
	}

	return name + " #" + strconv.Itoa(n) + " " +
		r.cluster.Nodes[sent.From] + " -> " + r.cluster.Nodes[sent.To]
}

// nodeHadDiskBackup reports whether the disk of a node had a backup after an event.
func (r *Run) nodeHadDiskBackup(event int, n trace.Node) bool {
	for i := range r.Log.Records[:min(event+1, len(r.Log.Records))] {
		rec := &r.Log.Records[i]
		if rec.Node == n && r.Log.Fact(rec).Kind == trace.DiskCopied {
			return true
		}
	}
	return false
}

// nodeStatusAfterEvent reports whether a node is up, and whether it is paused, after an event.
func (r *Run) nodeStatusAfterEvent(event int, n trace.Node) (up, paused bool) {
	up = true
	for i := range r.Log.Records[:min(event+1, len(r.Log.Records))] {
		if rec := &r.Log.Records[i]; rec.Node == n {
			switch rec.Kind {
			case trace.Crash:
				up = false
				paused = false
			case trace.Restart:
				up = true
			case trace.Note:
				note := r.Log.Names.Bytes(rec.Note)
				paused = string(note) == trace.Pauses ||
					(paused && string(note) != trace.Resumes)
			}
		}
	}
	return up, paused
}
