package scene

import (
	"math/bits"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/trace"
)

// facts holds what never changes once it is known, and is therefore not saved in checkpoints.
type facts struct {
	ballotOwners map[int64]check.Set // by ballot; several only if a protocol shares its numbers
	voters       map[vote]check.Set
	decisions    map[int64][]decision // by slot; several only if safety is violated
	commands     map[trace.Value]command
	labels       map[memberChange]string
	eras         []era
	conflictSlot int64 // the first slot that has two decisions, or none

	// These describe the whole trace, so that the picture keeps its layout while it is played.
	hasVotes, hasSlots, hasClocks, hasElection bool
	longestCell                                int
	crashed, restarted                         check.Set
}

type vote struct {
	proposal
	value trace.Value
}

// decision is a value that was chosen, or that a node took to be chosen.
type decision struct {
	record int // the record from which it holds
	value  trace.Value
	ballot int64 // NoNumber if the trace does not show which ballot chose the value
	owner  trace.Node
	voters check.Set
}

// command is a request of a client.
type command struct {
	client trace.Node
	reply  int // the record of the first reply, or none
}

// memberChange is a log entry that changes the members.
type memberChange struct {
	slot    int64
	members check.Set
}

// era is a configuration after the initial one.
type era struct {
	record  int // the first Configure record that reports it
	members check.Set
}

// recordFacts records the facts in r, which is the next record after state s.
func (t *Timeline) recordFacts(s *state, r *trace.Record) {
	// Most records are messages in a ballot that their node already follows.
	isRoutine := r.Type != 0 && r.Ballot == s.nodes[r.Node].ballot
	if !isRoutine && r.Ballot != trace.NoNumber && r.Kind != trace.Configure {
		t.recordBallotOwner(r)
	}
	switch r.Kind {
	case trace.Accept:
		t.hasVotes = true
		v := vote{proposal{slotOf(r), r.Ballot}, r.Value}
		t.voters[v] = t.voters[v].With(r.Node)
		// The checks mark the vote that completes a quorum, whatever the protocol's quorums are.
		if string(t.log.Names.Bytes(r.Note)) == "chosen" {
			t.recordDecision(v.slot,
				decision{s.nextRecord, r.Value, r.Ballot, t.ballotOwnerIn(r), t.voters[v]})
		}
		t.recordEntry(s, r)
	case trace.Chosen:
		t.recordChosen(s, r)
		t.recordEntry(s, r)
	case trace.Execute:
		t.recordEntry(s, r)
	case trace.Configure:
		t.recordEra(s, r)
	case trace.Lead, trace.StepDown:
		t.hasElection = true
	case trace.Crash:
		t.crashed = t.crashed.With(r.Node)
	case trace.Restart:
		t.restarted = t.restarted.With(r.Node)
	case trace.Reply:
		if c, known := t.commands[r.Value]; known && c.client == r.Node && c.reply == none {
			t.commands[r.Value] = command{r.Node, s.nextRecord}
		}
	case trace.Note:
		if t.isNote(r, trace.Proposes) && t.Clients.Has(r.Node) {
			t.commands[r.Value] = command{r.Node, none}
		}
		t.hasClocks = t.hasClocks || new(clock).adjust(t.log.Names.Text(r.Note), r.At)
	case trace.Deliver:
		if t.clockDriven && r.Cause > 0 {
			t.setTravelTime(r.Message, r.At-t.log.Records[r.Cause-1].At)
		}
	}
}

func (t *Timeline) recordBallotOwner(r *trace.Record) {
	known := t.ballotOwners[r.Ballot]
	if id, named := trace.OwnerOf(r.Ballot); named {
		if known == 0 {
			t.ballotOwners[r.Ballot] = t.nodesIn(strconv.Itoa(int(id)))
		}
	} else if known == 0 || r.Kind == trace.Lead || t.isNote(r, trace.Round) {
		t.ballotOwners[r.Ballot] = known.With(r.Node) // a ballot first appears where it is started
	}
}

// ballotOwner returns the node that started a ballot, or NoNode unless there is exactly one.
func (t *Timeline) ballotOwner(ballot int64) trace.Node {
	if set := t.ballotOwners[ballot]; set.Len() == 1 {
		return trace.Node(bits.TrailingZeros64(uint64(set)))
	}
	return trace.NoNode
}

// ballotOwnerIn returns the node that started the ballot of r. If several nodes have used that
// number, it is the one that takes part in the event.
func (t *Timeline) ballotOwnerIn(r *trace.Record) trace.Node {
	asker := trace.NoNode
	if r.Cause > 0 && t.log.Records[r.Cause-1].Ballot == r.Ballot {
		asker = t.log.Records[r.Cause-1].From
	}
	starters := t.ballotOwners[r.Ballot]
	for _, n := range [...]trace.Node{r.From, r.To, asker, r.Node} {
		if starters.Has(n) {
			return n
		}
	}
	return t.ballotOwner(r.Ballot)
}

// recordChosen handles a node's report that a slot is chosen. It matters if the checks have seen no
// quorum, either because the nodes are real or because the node has counted the wrong votes.
func (t *Timeline) recordChosen(s *state, r *trace.Record) {
	if r.Slot <= 0 {
		return
	}
	n := &s.nodes[r.Node]
	d := decision{record: s.nextRecord, value: r.Value, ballot: trace.NoNumber, owner: trace.NoNode}
	// Only a leader counts votes, and it counts those of its own ballot.
	voters := t.voters[vote{proposal{r.Slot, n.ballot}, r.Value}]
	if n.role == leader && voters != 0 {
		d.ballot, d.owner, d.voters = n.ballot, r.Node, voters
	}
	t.recordDecision(r.Slot, d)
}

func (t *Timeline) recordDecision(slot int64, d decision) {
	if old := t.decisionFor(slot, d.value, d.record); old != nil {
		if old.ballot == trace.NoNumber {
			old.ballot, old.owner, old.voters = d.ballot, d.owner, d.voters
		}
		return
	}
	t.decisions[slot] = append(t.decisions[slot], d)
	if len(t.decisions[slot]) > 1 && t.conflictSlot == none {
		t.conflictSlot = slot
	}
}

// decisionsIn returns the decisions about a slot before a position.
func (t *Timeline) decisionsIn(slot int64, position int) []decision {
	all := t.decisions[slot]
	for len(all) > 0 && all[len(all)-1].record >= position {
		all = all[:len(all)-1]
	}
	return all
}

// decisionFor returns the decision that chose v in a slot before a position, or nil.
func (t *Timeline) decisionFor(slot int64, v trace.Value, position int) *decision {
	all := t.decisionsIn(slot, position)
	for i := range all {
		// One real node may report a command as text, and another as a digest.
		if all[i].value == v || t.realCluster {
			return &all[i]
		}
	}
	return nil
}

// recordEntry labels the entry of r if it changes the members, and measures its label.
func (t *Timeline) recordEntry(s *state, r *trace.Record) {
	if r.Slot <= 0 && (r.Kind != trace.Execute || t.hasVotes) {
		return // a single value is not drawn as a log
	}
	t.hasSlots = t.hasSlots || r.Slot > 0
	c := cellOf(r)
	if key := (memberChange{c.slot, t.membersIn(c)}); key.members != 0 && t.labels[key] == "" {
		t.labels[key] = t.changeLabel(s.members, key.members)
	}
	if !t.clockDriven && t.kindOfEntry(c) == "" { // the cells of Play have a fixed width
		t.longestCell = max(t.longestCell, utf8.RuneCountInString(t.cellText(c)))
	}
}

func (t *Timeline) recordEra(s *state, r *trace.Record) {
	if len(t.eras) > 0 {
		// Every node reports each configuration. Protocols order them by number or by slot.
		last := &t.log.Records[t.eras[len(t.eras)-1].record]
		if r.Ballot <= last.Ballot && r.Slot <= last.Slot {
			return
		}
	}
	t.eras = append(t.eras, era{s.nextRecord, t.nodesIn(t.log.Names.Text(r.Value))})
}

// nodesIn returns the nodes that a list names.
func (t *Timeline) nodesIn(list string) (set check.Set) {
	for _, name := range strings.Fields(strings.ReplaceAll(list, ",", " ")) {
		if n := slices.Index(t.log.Nodes, name); n >= 0 {
			set = set.With(trace.Node(n))
		}
	}
	return set
}
