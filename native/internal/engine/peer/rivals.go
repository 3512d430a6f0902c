package peer

import (
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/datafile"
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
	if id == 0 || id >= paxos.MaxNodes {
		return false
	}
	r.foreignNumbers = r.foreignNumbers.With(id)
	if verifyIdentity(r.cfg, &h, &r.addresses[id]) != nil {
		return false
	}

	r.rivalClusters[id] = rivalContact{
		cluster: hex.EncodeToString(h.ClusterID[:8]),
		yields:  h.Yields,
	}
	r.noteTakeOverClaim(&h)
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
	core     *recording.Core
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
	return &Rivals{
		cfg:      c.Config,
		loopTurn: c.Turn,
		core:     c.Core,
		peers:    p,
		roster:   r,
		storage:  s,
	}
}

// Load resumes any probation and any stop, when the core starts.
func (rs *Rivals) Load() {
	rs.probation = rs.storage.LoadProbation()
	rs.updatedAt = rs.loopTurn.Now
	rs.updateProbation()
	rs.enforce()
	rs.roster.yieldsToRivals.Store(rs.yields())
}

// yields reports whether this node holds no data so far, and a rival with data would stop it. If it
// executes a write a moment later, its next handshake corrects the claim.
func (rs *Rivals) yields() bool {
	if !rs.probation.Active {
		return false
	}
	m, ok := rs.cfg.Codec.(base.EmptinessReporter)
	// A restored node begins with a snapshot, and counts as holding data even if that is empty.
	return ok && m.IsEmpty() && rs.storage.Files.Inventory().Newest == 0
}

// firstThreat returns the first rival that is a reason to stop, or paxos.NoNode.
func (rs *Rivals) firstThreat() paxos.NodeID {
	// After a crash, acknowledged writes at the end of the log are executed only once the node
	// leads again. Until then, an empty store does not prove that the node has no data.
	knownEmpty := rs.caughtUp && rs.yields()
	for id, contact := range rs.met {
		if contact.cluster != "" && (!contact.yields || knownEmpty) {
			return paxos.NodeID(id)
		}
	}
	return paxos.NoNode
}

// Stopped reports whether this node has stopped serving. Any goroutine may call it.
func (rs *Rivals) Stopped() bool { return rs.roster.stoppedByRival.Load() }

// OnHello forgets the rival with the number of an admitted peer, which has most likely rejoined.
func (rs *Rivals) OnHello(id paxos.NodeID) { rs.met[id] = rivalContact{} }

// EndProbation makes this node serve regardless of rivals, as soon as that decision is durable. It
// reports whether that has happened.
func (rs *Rivals) EndProbation() (done bool) {
	rs.probation = storage.Probation{}
	rs.storage.SaveProbation(rs.probation)
	return rs.storage.SideFiles.IsDurable(datafile.Probation) && !rs.Stopped()
}

// Work is called in each turn while the core is open. It reports whether the node has just
// stopped or resumed serving.
func (rs *Rivals) Work(caughtUp bool) (changed bool) {
	rs.caughtUp = caughtUp
	if rs.roster.hasNewRivals.Load() || rs.loopTurn.Now-rs.updatedAt >= base.StatusPeriod/2 {
		rs.updateContacts()
		rs.updateProbation()
	}
	rs.roster.yieldsToRivals.Store(rs.yields())
	changed = rs.enforce()
	if changed {
		rs.peers.Reconnect()
	}
	return changed
}

func (rs *Rivals) updateContacts() {
	now := rs.loopTurn.Now
	for id, contact := range rs.roster.takeRivals() {
		if contact.cluster != "" {
			contact.at = now
			rs.met[id] = contact
		} else if now-rs.met[id].at > 2*paxos.Time(rs.cfg.LinkTimeout()) {
			rs.met[id] = rivalContact{} // refused dials are repeated much sooner than that
		}
	}
}

func (rs *Rivals) updateProbation() {
	p, now, era := &rs.probation, rs.loopTurn.Now, rs.core.Era()
	// The first change of a cluster with one voter can only add a second.
	alwaysAlone := era.Era == 1 && era.Members.Voters().Len() == 1 &&
		era.Members.Disk(rs.cfg.Node) == rs.peers.ownDiskID
	switch first := rs.firstThreat(); {
	case !p.Active || !alwaysAlone || p.Served >= probationPeriod:
		*p = storage.Probation{}
	case p.StoppedBy != nil: // the rival's absence does not show which side has the right data
	case first != paxos.NoNode:
		p.StoppedBy = &storage.Rival{Node: first, Cluster: rs.met[first].cluster}
		rs.stopAt = now + base.StatusPeriod
	default:
		p.Served += time.Duration(now - rs.updatedAt)
	}
	rs.updatedAt = now
	rs.storage.SaveProbation(*p)
}

// enforce stops or resumes the service once the files agree, so that a crash does not undo a change
// that somebody has seen. A failing disk delays a stop only briefly.
func (rs *Rivals) enforce() (changed bool) {
	stop := rs.probation.StoppedBy != nil
	files := rs.storage.SideFiles
	switch {
	case stop == rs.Stopped():
		return false
	case stop && (files.IsDurable(datafile.Rival) || rs.loopTurn.Now >= rs.stopAt):
		rs.cfg.Logger.Error(rs.stopCondition().At(rs.cfg.Node, true).String())
	case !stop && files.IsDurable(datafile.Probation):
		rs.cfg.Logger.Warn("this node serves clients again, and no rival will stop it")
	default:
		return false
	}
	rs.roster.stoppedByRival.Store(stop)
	return true
}

// Nodes returns the numbers of the rivals that this node has met recently.
func (rs *Rivals) Nodes() (set paxos.NodeSet) {
	for id := range rs.met {
		if rs.met[id].cluster != "" {
			set = set.With(paxos.NodeID(id))
		}
	}
	return set
}

// Conditions reports any stop, and each rival. connections is the state of this node's dials.
func (rs *Rivals) Conditions(connections []wire.PeerStatus) (set health.Set) {
	if rs.Stopped() {
		// A report of the stop hides those of the rivals, so it must name them all.
		stop := rs.stopCondition()
		first := rs.probation.StoppedBy
		for id, contact := range rs.met {
			if contact.cluster != "" && (first == nil || int(first.Node) != id) {
				stop.What += fmt.Sprintf("; rival node %d has cluster ID %s", id, contact.cluster)
			}
		}
		set.Add(stop)
	}

	for id, contact := range rs.met {
		if contact.cluster == "" {
			continue
		}
		c := rs.naming(health.Rival,
			storage.Rival{Node: paxos.NodeID(id), Cluster: contact.cluster})
		if old := rs.roster.OwnHello().Replaces; contact.cluster == hex.EncodeToString(old[:]) {
			c = health.PredecessorRuns(paxos.NodeID(id))
		}
		if slices.ContainsFunc(connections, func(p wire.PeerStatus) bool {
			return int(p.Node) == id && p.Refused
		}) {
			c.From, c.To = rs.cfg.Node, paxos.NodeID(id)
		}
		set.Add(c)
	}

	return set
}

func (rs *Rivals) stopCondition() health.Condition {
	if r := rs.probation.StoppedBy; r != nil && r.Node != 0 {
		return rs.naming(health.StoppedByRival, *r)
	}
	return health.StoppedByRival.New()
}

// naming returns a condition whose sentence identifies both clusters.
func (rs *Rivals) naming(name health.Name, r storage.Rival) health.Condition {
	own := rs.core.Cluster()
	return name.Saying("%s (rival node %d has cluster ID %s instead of %x)", name.New().What,
		r.Node, r.Cluster, own[:8])
}
