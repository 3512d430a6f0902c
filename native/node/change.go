package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/internal/rsm/member"
	"github.com/synodlab/synod/native/internal/rsm/recording"
	"github.com/synodlab/synod/native/wire"
)

// An Op is what a Change does.
type Op uint8

// The operations.
const (
	Add     Op = 1 + iota // makes a connected node a voter, when it has caught up
	Promote               // makes it a voter, if it has caught up
	Replace               // makes the connected disk of a voter vote in place of its other one
	Remove                // makes a voter a learner, or ends the Plan of a new node
	Lead                  // makes a voter the leader
)

func (o Op) String() string { return member.Op(o).String() }

// Change is a change of the members, or of their leader.
type Change struct {
	Op   Op
	Node paxos.NodeID
	// Base, unless it is 0, is the era that must be the newest: else the change is refused.
	Base paxos.Era
	// Prepare and Accept are the sizes of the new quorums; 0 for both are majorities.
	Prepare, Accept int
	// Wait bounds how long the node may take to catch up, or to lead; 0 is 10 s, an hour the most.
	Wait time.Duration
	// Witness, with Add, is the address of a witness that is to vote as Node: wss://HOST/NAME.
	Witness string
}

const (
	defaultChangeWait = 10 * time.Second
	maxChangeWait     = time.Hour
	// changeGrace is how much longer than Wait the answer of the leader may take.
	changeGrace = 3 * time.Second
	// maxChanges bounds those that have no answer yet.
	maxChanges = 64
)

// A ChangeError says why a change was not made: the configuration, or the leader, is as it was.
type ChangeError struct{ Why string }

func (e *ChangeError) Error() string { return e.Why }

// Lags reports whether the reason is that the node is not there, or has not caught up.
func (e *ChangeError) Lags() bool { return member.Lags(e.Why) }

// Change changes the members, wherever the leader is, and returns the newest configuration when it
// governs and a quorum of its voters has written that to disk. The change then survives a power cut
// of all nodes, and a node that it does not name may be switched off for good. Besides a
// *ChangeError the errors are those of Do. After ErrUnknownOutcome, Status reports whether the
// change was decided; keep a removed node running until a later write has succeeded.
func (n *Node) Change(ctx context.Context, c Change) (paxos.Governed, error) {
	p := &change{Change: member.Change{Op: member.Op(c.Op), Node: c.Node, Base: c.Base,
		Prepare: c.Prepare, Accept: c.Accept, Wait: min(max(c.Wait, 0), maxChangeWait)}}
	if !p.Valid() {
		return paxos.Governed{}, &ChangeError{fmt.Sprintf("%v of node %d: no such thing", c.Op,
			c.Node)}
	}
	if c.Witness != "" {
		if err := n.planWitness(ctx, &c); err != nil {
			return paxos.Governed{}, err
		}
	}
	if c.Wait == 0 {
		p.Wait = defaultChangeWait
	}
	p.answer, p.deadline = make(chan changeResult, 1), n.clock.now()+paxos.Time(p.Wait)
	if !n.inbox.put(func(b *batch) { b.changes = append(b.changes, p) }) {
		return paxos.Governed{}, ErrStopped
	}
	r, err := p.wait(ctx)
	if err != nil {
		return paxos.Governed{}, err
	}
	if r.err == nil && c.Op != Lead {
		n.flushOlderVoters(ctx)
	}
	return r.governed, r.err
}

// flushOlderVoters has a command without effect chosen. Voters that run an earlier version write
// their chosen prefix only together with a vote, so this makes a change durable there too.
func (n *Node) flushOlderVoters(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, changeGrace)
	defer cancel()
	// The change is made whether this succeeds or not.
	_, _ = n.do(ctx, kv.AppendRequest(nil, &kv.Request{Op: kv.OpRange,
		Range: kv.Range{Key: []byte{0}, CountOnly: true}}))
}

// change is a change on its way.
type change struct {
	request[changeResult]
	member.Change
	state    changeState
	slot     paxos.Slot     // that its command was given
	ballot   paxos.Ballot   // at which
	waits    string         // what for
	governed paxos.Governed // once it is decided
	planned  bool           // the node to remove had a plan, which is withdrawn first
}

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
		return changeResult{err: ErrUnknownOutcome}
	case r.Refused != "":
		return changeResult{err: &ChangeError{r.Refused}}
	}
	return changeResult{governed: r.Governed}
}

// changes looks after the changes of this node's clients, and after those that peers sent to it as
// the leader.
type changes struct {
	cfg     *Config
	replica *recording.Replica
	peers   *peers
	planner *planner

	process uint64 // drawn at the start, so that ids of two processes differ
	number  uint64 // of the last change of a client
	open    []*change
	past    [16]pastChange // of peers, that were answered last
	answers int
}

// pastChange is an answer that may have to be repeated: a disk that is given its first life
// shakes hands again just then, and what was on its way to it is lost.
type pastChange struct {
	id     frame.ID
	answer changeResult
}

func newChanges(p *peers) *changes {
	return &changes{cfg: p.cfg, replica: p.replica, peers: p, process: random()}
}

func (k *changes) busy() bool { return len(k.open) > 0 }

// add takes in the changes of clients.
func (k *changes) add(all []*change) {
	for _, c := range all {
		k.number++
		c.id = frame.ID{Client: k.process, Seq: k.number}
		k.admit(c)
	}
}

func (k *changes) admit(c *change) {
	k.open = append(k.open, c) // even if it is refused: only what is open can be ended
	if len(k.open) > maxChanges {
		k.refuse(c, "too many changes wait")
	}
}

// onChange takes in a peer's change.
func (k *changes) onChange(now paxos.Time, from paxos.NodeID, f *frame.Frame) {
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
	c := &change{Change: f.Change}
	c.id, c.from = f.ID, from
	c.deadline = now + paxos.Time(min(f.Change.Wait, maxChangeWait))
	k.admit(c)
}

// work moves each change on as far as it goes now.
func (k *changes) work(now paxos.Time) {
	k.planner.work(now)
	for _, c := range slices.Clone(k.open) { // a change that ends leaves k.open
		switch {
		case c.abandoned.Load() && c.state != changeProposed:
			k.end(c, changeResult{err: context.Canceled})
		case c.state == changeWaiting:
			k.attempt(now, c)
		case c.state == changeForwarded && c.silent(now, paxos.Time(resendAfter)):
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
// is chosen (see hold).
func (k *changes) durable(g *paxos.Governed) bool {
	return k.replica.AppliedTo()+1 >= g.From && k.peers.known.Governs(k.replica, g)
}

// expire ends a change whose time is up.
func (k *changes) expire(now paxos.Time, c *change) {
	switch c.state {
	case changeWaiting:
		k.refuse(c, fmt.Sprintf("not done within %v: %s", c.Wait, c.waits))
	case changeTransferring:
		k.refuse(c, fmt.Sprintf("node %d does not lead after %v", c.Node, c.Wait))
	case changeDecided:
		// It will govern, but success would tell the operator that a removed node may go.
		if now >= c.deadline+paxos.Time(changeGrace) {
			k.end(c, changeResult{err: fmt.Errorf("%w: the change is decided, but too few voters "+
				"have written it to disk; keep all nodes running", ErrUnknownOutcome)})
		}
	default:
		// It may have been made already. The leader has the same deadline, and its answer takes a
		// while to come: that is worth more than an outcome that is not known.
		if now >= c.deadline+paxos.Time(changeGrace) {
			k.end(c, changeResult{err: fmt.Errorf("%w: no answer in time", ErrUnknownOutcome)})
		}
	}
}

// attempt begins a change, or says what it waits for.
func (k *changes) attempt(now paxos.Time, c *change) {
	r := k.replica
	switch {
	case !r.IsOpen():
		c.waits = "the cluster is not founded yet"
	case r.Role() == paxos.Leader && c.Op == member.Lead:
		k.transfer(c)
	case r.Role() == paxos.Leader:
		k.propose(now, c)
	case c.fromPeer(): // it is for the peer to find the leader: a change goes one step and no more
		k.refuse(c, fmt.Sprintf("node %d does not lead any more", k.cfg.Node))
	case k.peers.leader() == paxos.NoNode:
		c.waits = "no leader is known"
	default:
		c.state = changeForwarded
		c.leader = k.peers.leader()
		k.forward(now, c)
	}
}

// forward sends a change to the node that led when it was sent first, and to no other: two leaders
// could both make it.
func (k *changes) forward(now paxos.Time, c *change) {
	c.sent(now)
	f := frame.AppendChange(k.peers.buf[:0], k.peers.tag, c.id, &c.Change)
	k.peers.send(c.leader, wire.Bulk, f)
}

// transfer gives up to lead for another node.
func (k *changes) transfer(c *change) {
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
func (k *changes) checkTransfer(c *change) {
	if k.replica.Leader() == c.Node {
		k.end(c, changeResult{governed: k.replica.Era()})
	}
}

// propose proposes the configuration that the change leads to.
func (k *changes) propose(now paxos.Time, c *change) {
	base := k.replica.Era()
	// The client judged the members by a configuration that it read. If that is not the newest any
	// more, the change may end in members that nobody wanted (B-44).
	if c.Base != 0 && c.Base != base.Era {
		k.refuse(c, fmt.Sprintf("the newest configuration is that of era %d, not of era %d",
			base.Era, c.Base))
		return
	}
	// The plan goes first: it would give the node its vote back.
	if c.Op == member.Remove && k.planner.withdraw(c.Node) {
		c.state, c.planned = changeWithdrawing, true
		return
	}
	if c.state = changeWaiting; c.planned && !base.Members.Voters().Has(c.Node) {
		k.end(c, changeResult{governed: base})
		return
	}
	// The connection follows the plan only twice a second: it may still be to the witness before.
	all, w := parsePlans(k.planner.machine.memo()), k.peers.witness
	if id, url := all.witness(); id != w.node || url != w.url {
		c.waits = "the witness is being dialed"
		return
	}
	m, waits, err := k.peers.compose(now, &c.Change)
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
	slot, refusal := k.replica.Reconfigure(base.Era, &m)
	switch refusal {
	case paxos.Taken:
		c.state, c.slot, c.ballot = changeProposed, slot, k.replica.Ballot()
	case paxos.Full, paxos.Electing, paxos.NotLeader: // these pass; any other would come again
		c.waits = "the leader says: " + refusal.String()
	default:
		k.refuse(c, "the leader says: "+refusal.String())
	}
}

// compose is member.Cluster.Compose for the cluster as this node sees it.
func (p *peers) compose(now paxos.Time, c *member.Change) (paxos.Members, string, error) {
	cluster := member.Cluster{Replica: p.replica, Peers: p.known, Connected: p.connected(),
		Election: paxos.Time(p.cfg.Election), Window: paxos.Slot(p.cfg.Limits.Window)}
	if w := p.witness; w.disk.IsWitness() {
		cluster.Connected = cluster.Connected.With(w.node)
	} else if c.Node == w.node && c.Op != member.Remove {
		return paxos.Members{}, cmp.Or(w.trouble, "the witness is being dialed"), nil
	}
	return cluster.Compose(now, c)
}

// onFates hears how the commands ended that the replica took.
func (k *changes) onFates(fates []paxos.Fate) {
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

func (k *changes) onFate(c *change, o paxos.Outcome) {
	era := k.replica.Era()
	switch o {
	case paxos.Decided:
		c.state, c.governed = changeDecided, era
	case paxos.Superseded:
		k.refuse(c, fmt.Sprintf("another change came first: era %d", era.Era))
	case paxos.Lost: // nothing was changed, so it begins anew, perhaps with another leader
		c.state = changeWaiting
	default:
		err := fmt.Errorf("%w: its fate cannot be known here", ErrUnknownOutcome)
		k.end(c, changeResult{err: err})
	}
}

// onChangeResult takes in the leader's answer.
func (k *changes) onChangeResult(f *frame.Frame) {
	for _, c := range k.open {
		if c.id == f.ID && c.state == changeForwarded {
			k.end(c, resultOf(&f.ChangeResult))
			return
		}
	}
}

func (k *changes) refuse(c *change, why string) {
	k.end(c, changeResult{err: &ChangeError{why}})
}

// end answers a change and forgets it.
func (k *changes) end(c *change, r changeResult) {
	i := slices.Index(k.open, c)
	if i < 0 {
		return // it has ended before
	}
	k.open = slices.Delete(k.open, i, i+1)
	if !c.fromPeer() {
		c.answer <- r
		return
	}
	k.past[k.answers%len(k.past)] = pastChange{c.id, r}
	k.answers++
	k.tell(c.from, c.id, &r)
}

func (k *changes) tell(to paxos.NodeID, id frame.ID, r *changeResult) {
	f := frame.AppendChangeResult(k.peers.buf[:0], k.peers.tag, id, r.frame())
	k.peers.send(to, wire.Bulk, f)
}

// stop ends all changes when the node stops.
func (k *changes) stop() {
	for _, c := range slices.Clone(k.open) {
		err := ErrStopped
		if c.state != changeWaiting {
			err = fmt.Errorf("%w: the node stops", ErrUnknownOutcome)
		}
		k.end(c, changeResult{err: err})
	}
}
