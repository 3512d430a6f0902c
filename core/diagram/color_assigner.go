package diagram

import (
	"strconv"

	"github.com/synodlab/synod/core/trace"
)

// colorAssigner assigns each ballot and command to a node, which determines its color. A ballot
// belongs to the node at which its number first appears. If several proposers use the same number
// (scenario E-30), a message with that number belongs to the one that sends or receives it. A
// message without a ballot belongs to the node that issued its command. If it carries a list of
// executed commands instead, the last of those is used.
type colorAssigner struct {
	firstNodeByBallot map[int64]trace.Node
	ballotProposers   map[ballotNodePair]struct{}
	commandIssuers    map[trace.Value]trace.Node
	nodeCount         int
}

type ballotNodePair struct {
	ballot int64
	node   trace.Node
}

// observeRecord records the owners of the ballot and the command of r, if they are new.
func (a *colorAssigner) observeRecord(log *trace.Log, r *trace.Record, words *noteIDsByKind) {
	a.nodeCount = min(len(log.Nodes), trace.MaxNodes)
	at := r.Node
	// The ballot of an arriving or lost message came from its sender.
	if r.Kind == trace.Deliver || r.Kind == trace.Lose {
		at = r.From
	}
	if int(at) >= a.nodeCount {
		return
	}
	w := unrecognizedNote
	if r.Kind == trace.Note {
		w = words.kindOf(r.Note)
	}
	if r.Ballot != trace.NoNumber {
		a.observeBallot(log, r.Ballot, at, w == ballotStartedNote || r.Kind == trace.Lead)
	}
	// The value of a violation is its explanation, not a command.
	if _, known := a.commandIssuers[r.Value]; r.Value != 0 && !known && r.Kind != trace.Violation {
		if a.commandIssuers == nil {
			a.commandIssuers = make(map[trace.Value]trace.Node)
		}
		a.commandIssuers[r.Value] = at
	}
}

// observeBallot records that ballot appears at node n. claims is true if n starts a round or leads
// with that ballot.
func (a *colorAssigner) observeBallot(log *trace.Log, ballot int64, n trace.Node, claims bool) {
	if _, known := a.firstNodeByBallot[ballot]; !known {
		if a.firstNodeByBallot == nil {
			a.firstNodeByBallot = make(map[int64]trace.Node)
			a.ballotProposers = make(map[ballotNodePair]struct{})
		}
		n = a.nodeEncodedInBallot(log, ballot, n)
		a.firstNodeByBallot[ballot] = n
		claims = true
	}
	if claims {
		a.ballotProposers[ballotNodePair{ballot, n}] = struct{}{}
	}
}

// nodeEncodedInBallot returns the node whose number is encoded in ballot. It returns n if the
// ballot encodes no node number, or if the log has no such node.
func (a *colorAssigner) nodeEncodedInBallot(log *trace.Log, ballot int64, n trace.Node) trace.Node {
	owner, parts := trace.OwnerOf(ballot)
	if !parts {
		return n
	}
	name := strconv.Itoa(int(owner))
	for k := range a.nodeCount {
		if log.Nodes[k] == name {
			return trace.Node(k)
		}
	}
	return n
}

// ownerAndHue returns the owner of the ballot or command of r, and the owner's hue.
func (a *colorAssigner) ownerAndHue(log *trace.Log, r *trace.Record) (owner, hue uint8) {
	n, known := a.ballotOwner(r)
	if !known && r.Ballot == trace.NoNumber {
		command := r.Value
		if command == 0 {
			command, _ = log.Histories.Last(r.State)
		}
		n, known = a.commandIssuers[command]
	}
	if !known {
		return uint8(trace.NoNode), 0
	}
	// A node's hue follows from its index, so that it is the same in every picture of a run. Beyond
	// the palette, commands get no hue, because they would look like another node's ballots.
	if n >= numHues && r.Ballot == trace.NoNumber {
		return uint8(n), 0
	}
	return uint8(n), 1 + uint8(n)%numHues
}

func (a *colorAssigner) ballotOwner(r *trace.Record) (trace.Node, bool) {
	for _, n := range [...]trace.Node{r.From, r.To, r.Node} {
		if _, mine := a.ballotProposers[ballotNodePair{r.Ballot, n}]; mine {
			return n, true
		}
	}
	n, known := a.firstNodeByBallot[r.Ballot]
	return n, known
}
