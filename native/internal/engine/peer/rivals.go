package peer

import (
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/recording"
	"github.com/synodlab/synod/native/internal/engine/storage"
	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/wire"
)

// probationPeriod is how long a founder must serve alone before it counts as a deliberate single
// node. It is running time, so neither a wrong clock nor an unused directory shortens it.
const probationPeriod = 24 * time.Hour

// NoteRival records a peer of another cluster with the same name, unless that peer fails the usual
// authentication. It reports whether the event loop has to be woken.
func (r *Roster) NoteRival(h wire.Hello) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	id := paxos.NodeID(h.Node)
	if id == 0 || id >= paxos.MaxNodes || verifyIdentity(r.cfg, &h, &r.addresses[id]) != nil {
		return false
	}
	r.rivalClusters[id] = rivalContact{cluster: hex.EncodeToString(h.ClusterID[:8]),
		yields: h.Yields}
	return !r.hasNewRivals.Swap(true)
}

// takeRivals returns each node that NoteRival has recorded since the last call.
func (r *Roster) takeRivals() [paxos.MaxNodes]rivalContact {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := r.rivalClusters
	clear(r.rivalClusters[:])
	r.hasNewRivals.Store(false)
	return all
}

// Rivals tracks the nodes of other clusters with this cluster's name, and decides whether this node
// must stop serving because of them.
//
// Only a node on probation stops. Probation begins when a node founds or restores a cluster alone,
// which is easily done by mistake. It ends for good with a second voter, after probationPeriod,
// when an earlier release has used the directory, or when an operator says so.
//
// A rival that is empty and on probation stops itself, so it does not stop a node with data.
//
// A stopped node also refuses its peers. Learners would otherwise serve clients on its behalf, and
// empty nodes could join the cluster that the operator is about to discard.
type Rivals struct {
	cfg      *base.Config
	loopTurn *base.Turn
	replica  *recording.Replica
	peers    *Peers
	roster   *Roster
	storage  *storage.Storage

	caughtUp  bool                         // this process has executed all earlier commands
	met       [paxos.MaxNodes]rivalContact // the latest for each node number
	probation storage.Probation
	updatedAt paxos.Time
	stopAt    paxos.Time // the stop takes effect then, even if it is not durable yet
}

type rivalContact struct {
	cluster string // "" if there is no such rival
	yields  bool   // see wire.Hello.Yields
	at      paxos.Time
}

// NewRivals returns the Rivals of a node that is not on probation.
func NewRivals(c base.Context, p *Peers, r *Roster, s *storage.Storage) *Rivals {
	return &Rivals{cfg: c.Config, loopTurn: c.Turn, replica: c.Replica, peers: p, roster: r,
		storage: s}
}

// Load resumes any probation and any stop, when the replica starts.
func (k *Rivals) Load() {
	k.probation, k.updatedAt = k.storage.LoadProbation(), k.loopTurn.Now
	k.updateProbation()
	k.enforce()
	k.roster.yieldsToRivals.Store(k.yields())
}

// yields reports whether this node holds no data so far, and a rival with data would stop it. If it
// executes a write a moment later, its next handshake corrects the claim.
func (k *Rivals) yields() bool {
	if !k.probation.Active {
		return false
	}
	m, ok := k.cfg.Codec.(base.EmptinessReporter)
	// A restored node begins with a snapshot, and counts as holding data even if that is empty.
	return ok && m.IsEmpty() && k.storage.Files.Inventory().Newest == 0
}

// firstThreat returns the first rival that is a reason to stop, or paxos.NoNode.
func (k *Rivals) firstThreat() paxos.NodeID {
	// After a crash, acknowledged writes at the end of the log are executed only once the node
	// leads again. Until then, an empty store does not prove that the node has no data.
	knownEmpty := k.caughtUp && k.yields()
	for id, contact := range k.met {
		if contact.cluster != "" && (!contact.yields || knownEmpty) {
			return paxos.NodeID(id)
		}
	}
	return paxos.NoNode
}

// Stopped reports whether this node has stopped serving. Any goroutine may call it.
func (k *Rivals) Stopped() bool { return k.roster.stoppedByRival.Load() }

// OnHello forgets the rival with the number of an admitted peer, which has most likely rejoined.
func (k *Rivals) OnHello(id paxos.NodeID) { k.met[id] = rivalContact{} }

// EndProbation makes this node serve regardless of rivals, as soon as that decision is durable. It
// reports whether that has happened.
func (k *Rivals) EndProbation() (done bool) {
	k.probation = storage.Probation{}
	k.storage.SaveProbation(k.probation)
	return k.storage.SideFiles.IsDurable(storage.ProbationFile) && !k.Stopped()
}

// Work is called in each turn while the replica is open. It reports whether the node has just
// stopped or resumed serving.
func (k *Rivals) Work(caughtUp bool) (changed bool) {
	k.caughtUp = caughtUp
	if k.roster.hasNewRivals.Load() || k.loopTurn.Now-k.updatedAt >= base.StatusPeriod/2 {
		k.updateContacts()
		k.updateProbation()
	}
	k.roster.yieldsToRivals.Store(k.yields())
	changed = k.enforce()
	if changed {
		k.peers.Reconnect()
	}
	return changed
}

func (k *Rivals) updateContacts() {
	now := k.loopTurn.Now
	for id, contact := range k.roster.takeRivals() {
		if contact.cluster != "" {
			contact.at = now
			k.met[id] = contact
		} else if now-k.met[id].at > 2*paxos.Time(k.cfg.LinkTimeout()) {
			k.met[id] = rivalContact{} // refused dials are repeated much sooner than that
		}
	}
}

func (k *Rivals) updateProbation() {
	p, now, era := &k.probation, k.loopTurn.Now, k.replica.Era()
	// The first change of a cluster with one voter can only add a second.
	alwaysAlone := era.Era == 1 && era.Members.Voters().Len() == 1 &&
		era.Members.Disk(k.cfg.Node) == k.peers.ownDiskID
	switch first := k.firstThreat(); {
	case !p.Active || !alwaysAlone || p.Served >= probationPeriod:
		*p = storage.Probation{}
	case p.StoppedBy != nil: // the rival's absence does not show which side has the right data
	case first != paxos.NoNode:
		p.StoppedBy = &storage.Rival{Node: first, Cluster: k.met[first].cluster}
		k.stopAt = now + base.StatusPeriod
	default:
		p.Served += time.Duration(now - k.updatedAt)
	}
	k.updatedAt = now
	k.storage.SaveProbation(*p)
}

// enforce stops or resumes the service once the files agree, so that a crash does not undo a change
// that somebody has seen. A failing disk delays a stop only briefly.
func (k *Rivals) enforce() (changed bool) {
	stop, files := k.probation.StoppedBy != nil, k.storage.SideFiles
	switch {
	case stop == k.Stopped():
		return false
	case stop && (files.IsDurable(storage.RivalFile) || k.loopTurn.Now >= k.stopAt):
		k.cfg.Logger.Error(k.stopCondition().At(k.cfg.Node, true).String())
	case !stop && files.IsDurable(storage.ProbationFile):
		k.cfg.Logger.Warn("this node serves clients again, and no rival will stop it")
	default:
		return false
	}
	k.roster.stoppedByRival.Store(stop)
	return true
}

// Nodes returns the numbers of the rivals that this node has met recently.
func (k *Rivals) Nodes() (set paxos.NodeSet) {
	for id := range k.met {
		if k.met[id].cluster != "" {
			set = set.With(paxos.NodeID(id))
		}
	}
	return set
}

// Conditions reports any stop, and each rival. connections is the state of this node's dials.
func (k *Rivals) Conditions(connections []wire.PeerStatus) (set health.Set) {
	if k.Stopped() {
		// A report of the stop hides those of the rivals, so it must name them all.
		stop, first := k.stopCondition(), k.probation.StoppedBy
		for id, contact := range k.met {
			if contact.cluster != "" && (first == nil || int(first.Node) != id) {
				stop.What += fmt.Sprintf("; rival node %d has cluster ID %s", id, contact.cluster)
			}
		}
		set.Add(stop)
	}
	for id, contact := range k.met {
		if contact.cluster == "" {
			continue
		}
		c := k.naming(health.Rival, storage.Rival{Node: paxos.NodeID(id), Cluster: contact.cluster})
		if slices.ContainsFunc(connections, func(p wire.PeerStatus) bool {
			return int(p.Node) == id && p.Refused
		}) {
			c.From, c.To = k.cfg.Node, paxos.NodeID(id)
		}
		set.Add(c)
	}
	return set
}

func (k *Rivals) stopCondition() health.Condition {
	if r := k.probation.StoppedBy; r != nil && r.Node != 0 {
		return k.naming(health.StoppedByRival, *r)
	}
	return health.StoppedByRival.New()
}

// naming returns a condition whose sentence identifies both clusters.
func (k *Rivals) naming(name health.Name, r storage.Rival) health.Condition {
	own := k.replica.Cluster()
	return name.Saying("%s (rival node %d has cluster ID %s instead of %x)", name.New().What,
		r.Node, r.Cluster, own[:8])
}
