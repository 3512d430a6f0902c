package peer

import (
	"encoding/hex"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/member"
	"github.com/synodlab/synod/native/internal/engine/recording"
	"github.com/synodlab/synod/native/internal/engine/storage"
	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/wire"
)

// askAgainTime allows for a handshake over a slow link.
const askAgainTime = paxos.Time(3 * time.Second)

// A claim is a node's answer that it has taken over from this cluster.
type claim struct {
	cluster string // the first 8 bytes of the new cluster's ID, in hexadecimal; "" without a claim
	address string // at which this node has dialed it
}

// Succession stops a cluster whose replica has taken over.
//
// Every node dials the recorded replicas, even while they are away, and nothing waits for that. A
// node that has taken over says so when it refuses such a call. The caller stops serving at once,
// and writes the claim into the replica's record. That stops the other nodes, and survives restarts.
// Stopped nodes keep voting, so that one more command can delete the record and undo the stop.
//
// A copy of a replica has the same certificate and disk ID as its original. A claim therefore
// counts only as an answer from the recorded address, and never as part of an incoming call.
type Succession struct {
	// Propose must be set. It proposes a command without waiting for the result.
	Propose func(command []byte)

	cfg      *base.Config
	loopTurn *base.Turn
	core     *recording.Core
	peers    *Peers
	roster   *Roster

	predecessor paxos.ClusterID

	caughtUp  bool         // until then, the plans may be those of long ago
	memo      string       // the source of plans
	plans     member.Plans // as of the last update
	updateAt  paxos.Time
	proposeAt paxos.Time

	// unrecorded holds the claims that this node has heard, but has not seen in the log. Each
	// belongs to the replica's current record, and ends when that record changes.
	unrecorded [paxos.MaxNodes]string
	successor  paxos.NodeID // a replica that has taken over, or 0

	// abandoned holds the address of each successor whose stop has been undone. This process keeps
	// dialing it, so that both clusters report a rival if the new one turns out to be running.
	abandoned [paxos.MaxNodes]string

	askUntil    paxos.Time // see AskAgain
	hasAnswered bool       // a recorded address has answered with a claim since then
}

// NewSuccession returns the Succession of a node that has not been stopped.
func NewSuccession(c base.Context, p *Peers, r *Roster) *Succession {
	return &Succession{cfg: c.Config, loopTurn: c.Turn, core: c.Core, peers: p, roster: r}
}

// Load resumes this node's own claim, and any stop in the replicated state, after the log's replay.
func (s *Succession) Load(files *storage.Storage, memo string) {
	if old := files.LoadPredecessor(); !old.IsRehearsal {
		s.predecessor = old.Cluster
		s.roster.setPredecessor(old.Cluster)
	}

	s.notePlans(memo)
	s.enforce()
}

// Predecessor returns the cluster from which this node has taken over. It returns the zero ID
// without a take-over, and after a rehearsal.
func (s *Succession) Predecessor() paxos.ClusterID { return s.predecessor }

// Replaced reports whether a replica has taken over from this cluster. Any goroutine may call it.
func (s *Succession) Replaced() bool { return s.roster.replaced.Load() }

// UnconfirmedReplicas returns the recorded replicas while this node is catching up. Their records
// may be old, and other nodes may have their addresses by now.
func (s *Succession) UnconfirmedReplicas() paxos.NodeSet {
	if s.caughtUp {
		return 0
	}
	return s.peers.awaitedReplicas
}

// OnHello notes that a node number and an address belong to this cluster again.
func (s *Succession) OnHello(h *wire.Hello) {
	s.unrecorded[h.Node] = ""
	s.peers.shunned = s.peers.shunned.Without(paxos.NodeID(h.Node))
	s.peers.formerReplicas = s.peers.formerReplicas.Without(paxos.NodeID(h.Node))

	for id := range paxos.NodeID(paxos.MaxNodes) {
		switch {
		case s.abandoned[id] == "":
		case id == paxos.NodeID(h.Node):
			s.abandoned[id] = ""
		case s.abandoned[id] == h.Address:
			s.abandoned[id] = ""
			s.peers.stopDialing(id)
		}
	}
}

// Work is called in each turn while the core is open. It reports whether the node has just
// stopped or resumed serving.
func (s *Succession) Work(memo string, caughtUp bool) (changed bool) {
	s.caughtUp = caughtUp
	now := s.loopTurn.Now
	if memo == s.memo && now < s.updateAt && !s.roster.hasNewClaims.Load() {
		return false
	}
	s.updateAt = now + base.StatusPeriod/2

	s.notePlans(memo)
	for id, c := range s.roster.takeTakeOverClaims() {
		plan := &s.plans[id]
		if c.cluster == "" || plan.Kind != member.Replica || !slices.Contains(plan.Addresses, c.address) {
			continue
		}
		s.hasAnswered = true
		if plan.Successor == "" {
			s.unrecorded[id] = c.cluster
		}
	}

	s.recordClaims()
	changed = s.enforce()
	s.shunRivals()
	s.dialReplicas()
	return changed
}

func (s *Succession) notePlans(memo string) {
	if memo == s.memo {
		return
	}

	next := member.ParsePlans(memo)
	for id := range paxos.NodeID(paxos.MaxNodes) {
		if next[id].Equal(&s.plans[id]) {
			continue
		}
		s.abandoned[id] = ""
		if s.caughtUp && s.hasTakenOver(id) && next[id].Node == 0 {
			s.abandoned[id] = s.plans[id].Addresses[0]
		}
		s.unrecorded[id] = ""
	}
	s.memo = memo
	s.plans = next
}

// recordClaims makes one attempt to write the unrecorded claims to the log.
func (s *Succession) recordClaims() {
	now := s.loopTurn.Now
	hasClaim := slices.ContainsFunc(s.unrecorded[:], func(cluster string) bool { return cluster != "" })
	if !hasClaim || now < s.proposeAt || s.core.LiveLeader() == paxos.NoNode {
		return
	}
	s.proposeAt = now + base.StatusPeriod

	next := s.plans
	for id, cluster := range s.unrecorded {
		if cluster != "" {
			next[id].Successor = cluster
		}
	}
	s.proposePlans(&next)
}

// proposePlans has no effect if the plans have changed by the time that its command is executed.
func (s *Succession) proposePlans(next *member.Plans) {
	s.Propose(s.cfg.Codec.MemoCommand([]byte(s.memo), next.Memo(member.ParseRemovals(s.memo))))
}

// AskAgain dials the replicas that have taken over for a few seconds, to learn whether they still run.
func (s *Succession) AskAgain() {
	s.askUntil = s.loopTurn.Now + askAgainTime
	s.hasAnswered = false
	s.updateAt = 0
}

// AskingAgain reports whether the time of AskAgain lasts, and whether a replica has answered since.
func (s *Succession) AskingAgain() (lasts, answered bool) {
	return s.loopTurn.Now < s.askUntil, s.hasAnswered
}

// Undo makes one attempt to delete the records of the replicas that have taken over.
func (s *Succession) Undo() {
	next := s.plans
	for id := range paxos.NodeID(paxos.MaxNodes) {
		if s.hasTakenOver(id) {
			next[id] = member.Plan{}
		}
	}
	s.proposePlans(&next)
}

func (s *Succession) hasTakenOver(id paxos.NodeID) bool {
	return s.plans[id].Successor != "" || s.unrecorded[id] != ""
}

// shunRivals makes a stopped node stop dialing the addresses that the new cluster has reused. That
// cluster would otherwise report a rival for as long as this node runs.
func (s *Succession) shunRivals() {
	p := s.peers
	foreign := s.roster.takeForeignNumbers()
	if s.successor == 0 {
		p.shunned = 0
		return
	}

	p.shunned |= foreign &^ p.Connected()
	for id := range paxos.NodeID(paxos.MaxNodes) {
		if p.shunned.Has(id) && p.dialed.Has(id) && !s.hasTakenOver(id) {
			p.stopDialing(id)
		}
	}
}

// dialReplicas keeps dialing each recorded replica until it has answered with a claim. After that,
// the calls would only make the new cluster report a rival.
func (s *Succession) dialReplicas() {
	p := s.peers
	p.formerReplicas |= p.awaitedReplicas
	p.awaitedReplicas = 0
	for id := range paxos.NodeID(paxos.MaxNodes) {
		// The replica's old directory may be running again, and must then learn of the stop.
		hasCalled := p.greeted.Has(id) &&
			s.loopTurn.Now-p.peerInfo.Nodes[id].SeenAt < paxos.Time(s.cfg.LinkTimeout())

		switch {
		case id == s.cfg.Node:
		case s.hasTakenOver(id) && s.loopTurn.Now >= s.askUntil:
			if p.dialed.Has(id) && !hasCalled {
				p.stopDialing(id)
			}
		case s.hasTakenOver(id) || (s.plans[id].AwaitsReplica() && !p.shunned.Has(id)):
			p.awaitedReplicas = p.awaitedReplicas.With(id)
			p.dial(id, s.plans[id].Addresses[0])
		case s.abandoned[id] != "":
			p.awaitedReplicas = p.awaitedReplicas.With(id)
			p.dial(id, s.abandoned[id])
		}
	}
}

// enforce stops or resumes the service, and reports whether that was a change.
func (s *Succession) enforce() (changed bool) {
	s.successor = 0
	for id := range paxos.NodeID(paxos.MaxNodes) {
		if s.hasTakenOver(id) {
			s.successor = id
		}
	}

	stop := s.successor != 0
	switch {
	case s.roster.replaced.Swap(stop) == stop:
		return false
	case stop:
		s.cfg.Logger.Error(s.Condition().At(s.cfg.Node, true).String())
	default:
		s.cfg.Logger.Warn("this node serves clients again, because the take-over no longer applies")
	}
	return true
}

// Condition reports the stop. It returns the zero value unless a replica has taken over.
func (s *Succession) Condition() (none health.Condition) {
	if s.successor == 0 {
		return none
	}
	return health.StoppedByTakeOver(s.successor, s.plans[s.successor].Addresses[0], s.cfg.Replica)
}

// noteTakeOverClaim records the claim in a rival's answer, if it has one. The caller holds the lock.
func (r *Roster) noteTakeOverClaim(h *wire.Hello) {
	if h.Replaces != [8]byte{} {
		r.claims[h.Node] = claim{hex.EncodeToString(h.ClusterID[:8]), h.Address}
		r.hasNewClaims.Store(true)
	}
}

// takeTakeOverClaims returns the claims that have arrived since the last call.
func (r *Roster) takeTakeOverClaims() [paxos.MaxNodes]claim {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := r.claims
	clear(r.claims[:])
	r.hasNewClaims.Store(false)
	return all
}

// takeForeignNumbers returns the numbers under which this node has met another cluster since the
// last call. The node that answers at a number's address may have another number itself.
func (r *Roster) takeForeignNumbers() paxos.NodeSet {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := r.foreignNumbers
	r.foreignNumbers = 0
	return all
}

func (r *Roster) setPredecessor(id paxos.ClusterID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ownHello.Replaces = [8]byte(id[:])
}
