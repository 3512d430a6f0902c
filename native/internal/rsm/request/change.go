package request

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/internal/rsm/member"
	"github.com/synodlab/synod/native/internal/rsm/peer"
	"github.com/synodlab/synod/native/internal/rsm/recording"
	"github.com/synodlab/synod/native/wire"
)

const (
	defaultChangeWait = 10 * time.Second
	maxChangeWait     = time.Hour
	// ChangeGrace is how much longer than Wait the answer of the leader may take.
	ChangeGrace = 3 * time.Second
	// maxChanges bounds those that have no answer yet.
	maxChanges = 64
)

// A ChangeError says why a change was not made: the configuration, or the leader, is as it was.
type ChangeError struct{ Why string }

func (e *ChangeError) Error() string { return e.Why }

// Lags reports whether the reason is that the node is not there, or has not caught up.
func (e *ChangeError) Lags() bool { return member.Lags(e.Why) }

// Change is a change on its way.
type Change struct {
	request
	member.Change
	state    changeState
	slot     paxos.Slot     // that its command was given
	ballot   paxos.Ballot   // at which it was proposed or forwarded
	waits    string         // what for
	governed paxos.Governed // once it is decided
	before   paxos.Governed // the newest configuration when it was forwarded
	process  uint64         // of the leader at that time
	resent   bool           // it was forwarded more than once
	planned  bool           // the node to remove had a plan, which is withdrawn first
}

// NewChange returns a client's change. When w is answered without an error, Governed has the
// result.
func NewChange(c member.Change, w Waiter) *Change {
	c.Wait = cmp.Or(min(max(c.Wait, 0), maxChangeWait), defaultChangeWait)
	return &Change{request: request{waiter: w}, Change: c}
}

// Governed returns the configuration that an answered change has led to.
func (c *Change) Governed() paxos.Governed { return c.governed }

// changeState is how far a change has come.
type changeState uint8

const (
	changeWaiting      changeState = iota // nothing was done yet
	changeForwarded                       // it was sent to the leader
	changeProposed                        // it is a command of the own replica
	changeTransferring                    // this node gave up to lead for another
	changeWithdrawing                     // the end of the node's plan is proposed
	changeDecided                         // it is chosen, and does not govern everywhere yet
)

type changeResult struct {
	governed paxos.Governed
	err      error
}

// frame makes out what a peer is told: of errors but a refusal, that the outcome is not known.
func (r *changeResult) frame() *frame.Result {
	var refused *ChangeError
	switch {
	case r.err == nil:
		return &frame.Result{Governed: r.governed}
	case errors.As(r.err, &refused):
		return &frame.Result{Refused: refused.Why}
	}
	return &frame.Result{Unknown: true}
}

// resultOf is what a leader told.
func resultOf(r *frame.Result) changeResult {
	switch {
	case r.Unknown:
		return changeResult{err: base.ErrUnknownOutcome}
	case r.Refused != "":
		return changeResult{err: &ChangeError{r.Refused}}
	}
	return changeResult{governed: r.Governed}
}

// Changes looks after the changes of this node's clients, and after those that peers sent to it as
// the leader.
type Changes struct {
	cfg     *base.Config
	replica *recording.Replica
	peers   *peer.Peers
	planner *planner
	clients *Clients

	process uint64 // drawn at the start, so that ids of two processes differ
	number  uint64 // of the last change of a client
	open    []*Change
	past    [16]pastChange // of peers, that were answered last
	answers int
}

// pastChange is an answer that may have to be repeated: a disk that is given its first life
// shakes hands again just then, and what was on its way to it is lost.
type pastChange struct {
	id     frame.ID
	answer changeResult
}

// NewChanges returns the changes of a node.
func NewChanges(proposals *Proposals) *Changes {
	p := proposals.peers
	return &Changes{cfg: p.Config, replica: p.Replica, peers: p, clients: proposals.clients,
		planner: &planner{peers: p, machine: proposals.machine, proposals: proposals},
		process: p.Turn.Random.Uint64()}
}

// Busy reports whether any change has no answer yet.
func (k *Changes) Busy() bool { return len(k.open) > 0 }

// Add takes in a client's change.
func (k *Changes) Add(c *Change) {
	k.number++
	c.id = frame.ID{Client: k.process, Seq: k.number}
	c.deadline = k.peers.Turn.Now + paxos.Time(c.Wait)
	k.admit(c)
}

func (k *Changes) admit(c *Change) {
	k.open = append(k.open, c) // even if it is refused: only what is open can be ended
	if len(k.open) > maxChanges {
		k.refuse(c, "too many changes wait")
	}
}

// OnChange takes in a peer's change.
func (k *Changes) OnChange(now paxos.Time, from paxos.NodeID, f *frame.Frame) {
	for _, c := range k.open {
		if c.id == f.ID {
			return // it was sent again; its answer will come
		}
	}
	for i := range k.past {
		if p := &k.past[i]; p.id == f.ID {
			k.tell(from, p.id, &p.answer)
			return
		}
	}
	c := &Change{Change: f.Change}
	c.id, c.from = f.ID, from
	c.deadline = now + paxos.Time(min(f.Change.Wait, maxChangeWait))
	k.admit(c)
}

// Work moves each change on as far as it goes now.
func (k *Changes) Work(now paxos.Time) {
	k.planner.work(now)
	for _, c := range slices.Clone(k.open) { // a change that ends leaves k.open
		switch {
		case c.gone() && c.state != changeProposed:
			k.end(c, changeResult{err: context.Canceled})
		case c.state == changeWaiting:
			k.attempt(now, c)
		case c.state == changeForwarded && k.outlivedLeader(c):
			c.state, c.governed = changeDecided, k.replica.Era()
		case c.state == changeForwarded && c.silent(now, paxos.Time(base.ResendAfter)):
			c.resent = true
			k.forward(now, c)
		case c.state == changeWithdrawing && k.replica.Role() == paxos.Leader:
			k.propose(now, c)
		case c.state == changeTransferring:
			k.checkTransfer(c)
		case c.state == changeDecided && k.durable(&c.governed):
			k.end(c, changeResult{governed: c.governed})
		}
		if now >= c.deadline {
			k.expire(now, c)
		}
	}
}

// durable reports whether a configuration would govern after a power cut. A node executes the last
// slot before it, and reports that slot in heartbeats, only when its log says durably that the slot
// is chosen (see package apply).
func (k *Changes) durable(g *paxos.Governed) bool {
	return k.planner.machine.Applied+1 >= g.From && k.peers.Known.Governs(k.replica, g)
}

// expire ends a change whose time is up.
func (k *Changes) expire(now paxos.Time, c *Change) {
	switch c.state {
	case changeWaiting:
		k.refuse(c, fmt.Sprintf("not done within %v: %s", c.Wait, c.waits))
	case changeTransferring:
		k.refuse(c, fmt.Sprintf("node %d does not lead after %v", c.Node, c.Wait))
	case changeDecided:
		// It will govern, but success would tell the operator that a removed node may go.
		if now >= c.deadline+paxos.Time(ChangeGrace) {
			k.end(c, changeResult{err: fmt.Errorf("%w: the change is decided, but too few voters "+
				"have written it to disk; keep all nodes running", base.ErrUnknownOutcome)})
		}
	default:
		// It may have been made already. The leader has the same deadline, and its answer takes a
		// while to come: that is worth more than an outcome that is not known.
		if now >= c.deadline+paxos.Time(ChangeGrace) {
			k.end(c, changeResult{err: fmt.Errorf("%w: no answer in time", base.ErrUnknownOutcome)})
		}
	}
}

// attempt begins a change, or says what it waits for.
func (k *Changes) attempt(now paxos.Time, c *Change) {
	r := k.replica
	switch {
	case !r.IsOpen():
		c.waits = "the cluster is not founded yet"
	case r.Role() == paxos.Leader && c.Op == member.Lead:
		k.transfer(c)
	case r.Role() == paxos.Leader:
		k.propose(now, c)
	case c.fromPeer(): // it is for the peer to find the leader: a change goes one step and no more
		k.refuse(c, notLeading(k.cfg.Node))
	case k.peers.Leader() == paxos.NoNode:
		c.waits = "no leader is known"
	default:
		c.state = changeForwarded
		c.leader, c.ballot, c.before = k.peers.Leader(), r.Ballot(), r.Era()
		c.process = k.peers.Processes[c.leader]
		k.forward(now, c)
	}
}

// notLeading is a refusal that nodes of all versions word alike.
func notLeading(id paxos.NodeID) string { return fmt.Sprintf("node %d does not lead any more", id) }

// outlivedLeader reports whether a forwarded change has taken effect under a leader that is gone,
// and so will never say so.
func (k *Changes) outlivedLeader(c *Change) bool {
	if k.replica.Ballot() == c.ballot || c.Op == member.Lead {
		return false
	}
	era := k.replica.Era()
	life := era.Members.Life(c.Node)
	return life != c.before.Members.Life(c.Node) && (life == 0) == (c.Op == member.Remove)
}

// forward sends a change to the node that led when it was sent first, and to no other: two leaders
// could both make it.
func (k *Changes) forward(now paxos.Time, c *Change) {
	c.sent(now)
	f := frame.AppendChange(k.peers.Buf[:0], k.peers.Tag, c.id, &c.Change)
	k.peers.Send(c.leader, wire.Bulk, f)
}

// transfer gives up to lead for another node.
func (k *Changes) transfer(c *Change) {
	governing := k.replica.Members()
	if !governing.Voters().Has(c.Node) {
		k.refuse(c, fmt.Sprintf("node %d does not vote", c.Node))
		return
	}
	if governing.Witnesses().Has(c.Node) {
		k.refuse(c, fmt.Sprintf("node %d is a witness, which never leads", c.Node))
		return
	}
	if k.replica.Transfer(c.Node) != paxos.Taken {
		c.waits = fmt.Sprintf("node %d was not heard of late", c.Node)
		return
	}
	c.state = changeTransferring
	k.checkTransfer(c)
}

// checkTransfer ends a transfer when the other node leads.
func (k *Changes) checkTransfer(c *Change) {
	if k.replica.Leader() == c.Node {
		k.end(c, changeResult{governed: k.replica.Era()})
	}
}

// propose proposes the configuration that the change leads to.
func (k *Changes) propose(now paxos.Time, c *Change) {
	newest := k.replica.Era()
	// The client judged the members by a configuration that it read. If that is not the newest any
	// more, the change may end in members that nobody wanted (B-44).
	if c.Base != 0 && c.Base != newest.Era {
		k.refuse(c, fmt.Sprintf("the newest configuration is that of era %d, not of era %d",
			newest.Era, c.Base))
		return
	}
	// The plan goes first: it would give the node its vote back.
	if c.Op == member.Remove && k.planner.withdraw(c.Node) {
		c.state, c.planned = changeWithdrawing, true
		return
	}
	if c.state = changeWaiting; c.planned && !newest.Members.Voters().Has(c.Node) {
		k.end(c, changeResult{governed: newest})
		return
	}
	// The connection follows the plan only twice a second: it may still be to the witness before.
	all := member.ParsePlans(k.planner.machine.Summary.Memo)
	id, url := all.Witness()
	if dialed, at := k.peers.Witness(); id != dialed || url != at {
		c.waits = "the witness is being dialed"
		return
	}
	m, waits, err := k.peers.Compose(now, &c.Change)
	if err != nil {
		k.refuse(c, err.Error())
		return
	}
	if c.waits = waits; waits != "" {
		if c.Op == member.Promote { // which is an Add that does not wait
			k.refuse(c, waits)
		}
		return
	}
	slot, refusal := k.replica.Reconfigure(newest.Era, &m)
	switch refusal {
	case paxos.Taken:
		c.state, c.slot, c.ballot = changeProposed, slot, k.replica.Ballot()
	case paxos.Full, paxos.Electing, paxos.NotLeader: // these pass; any other would come again
		c.waits = "the leader says: " + refusal.String()
	default:
		k.refuse(c, "the leader says: "+refusal.String())
	}
}

// OnFates hears how the commands ended that the replica took.
func (k *Changes) OnFates(fates []paxos.Fate) {
	if len(k.open) == 0 {
		return
	}
	for i := range fates {
		f := &fates[i]
		for _, c := range slices.Clone(k.open) {
			// A configuration has no client: its fate names the ballot in that place.
			if f.Kind == paxos.Configure && c.state == changeProposed && c.slot == f.Slot &&
				uint64(c.ballot) == f.Client {
				k.onFate(c, f.Outcome)
			}
		}
	}
}

func (k *Changes) onFate(c *Change, o paxos.Outcome) {
	era := k.replica.Era()
	switch o {
	case paxos.Decided:
		c.state, c.governed = changeDecided, era
	case paxos.Superseded:
		k.refuse(c, fmt.Sprintf("another change came first: era %d", era.Era))
	case paxos.Lost: // nothing was changed, so it begins anew, perhaps with another leader
		c.state = changeWaiting
	default:
		err := fmt.Errorf("%w: its fate cannot be known here", base.ErrUnknownOutcome)
		k.end(c, changeResult{err: err})
	}
}

// OnChangeResult takes in the leader's answer.
func (k *Changes) OnChangeResult(f *frame.Frame) {
	for _, c := range k.open {
		if c.id != f.ID || c.state != changeForwarded {
			continue
		}
		// A leader that has restarted does not remember the first copy, and may have made the
		// change before it died. Its refusal proves nothing, so the log has to show the outcome.
		if why := f.ChangeResult.Refused; why == "" || !c.resent || c.Op == member.Lead ||
			why != notLeading(c.leader) && k.replica.Ballot() == c.ballot &&
				k.peers.Processes[c.leader] == c.process {
			k.end(c, resultOf(&f.ChangeResult))
		}
		return
	}
}

func (k *Changes) refuse(c *Change, why string) {
	k.end(c, changeResult{err: &ChangeError{why}})
}

// end answers a change and forgets it.
func (k *Changes) end(c *Change, r changeResult) {
	i := slices.Index(k.open, c)
	if i < 0 {
		return // it has ended before
	}
	k.open = slices.Delete(k.open, i, i+1)
	if !c.fromPeer() {
		c.governed = r.governed
		k.clients.answer(c.waiter, nil, r.err)
		return
	}
	k.past[k.answers%len(k.past)] = pastChange{c.id, r}
	k.answers++
	k.tell(c.from, c.id, &r)
}

func (k *Changes) tell(to paxos.NodeID, id frame.ID, r *changeResult) {
	f := frame.AppendChangeResult(k.peers.Buf[:0], k.peers.Tag, id, r.frame())
	k.peers.Send(to, wire.Bulk, f)
}

// Stop ends all changes when the node stops.
func (k *Changes) Stop() {
	for _, c := range slices.Clone(k.open) {
		err := base.ErrStopped
		if c.state != changeWaiting {
			err = fmt.Errorf("%w: the node stops", base.ErrUnknownOutcome)
		}
		k.end(c, changeResult{err: err})
	}
}
