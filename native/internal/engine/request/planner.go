package request

import (
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/apply"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/member"
	"github.com/synodlab/synod/native/internal/engine/peer"
	"github.com/synodlab/synod/native/internal/engine/recording"
)

// membershipReconciler carries out announced membership changes (plans) while this node is the
// leader. For example, it makes an announced node a voter once the node has caught up. It keeps no
// state that a new leader would need: any step that is lost is repeated at the next check.
type membershipReconciler struct {
	cfg        *base.Config
	core       *recording.Core
	peers      *peer.Peers
	applyQueue *apply.Queue
	proposals  *Proposals

	nextCheckAt     paxos.Time
	pendingUpdate   *Proposal              // the pending command that changes the plans
	updateBallot    paxos.Ballot           // the ballot at which that command was proposed
	executedBallot  paxos.Ballot           // the ballot of the last such command that was executed
	lastUpdateSlot  paxos.Slot             // the highest slot of any such command that has ended
	warnedAddresses [paxos.MaxNodes]string // the last unexpected address of each node
}

// advance checks the announced membership changes twice a second, and takes the next step for each.
func (mr *membershipReconciler) advance(now paxos.Time) {
	if now < mr.nextCheckAt {
		return
	}
	mr.nextCheckAt = now + base.StatusPeriod

	r := mr.core
	memo := mr.applyQueue.Summary.Memo
	leads := r.IsOpen() && r.Role() == paxos.Leader
	if !leads || !mr.idle() {
		return
	}

	all := member.ParsePlans(memo)
	replicasChanged := mr.recordReplicas(&all)
	if memo == "" && !replicasChanged {
		return
	}

	era := r.Era()
	// A new leader may still have to execute a command that cancels an announced node. So it first
	// proposes a command that rewrites the announcements, and promotes no node until that command
	// has been executed.
	write := replicasChanged || mr.executedBallot != r.Ballot()
	for _, p := range all.List() {
		votes := era.Members.Voters().Has(p.Node)
		address := mr.addressIfConnected(p.Node)
		arrived := slices.Contains(p.Addresses, address)
		switch {
		case p.Kind == member.Witness:
			// Keep the witness's address until the last slot in which it votes is chosen.
			if votes && !p.Started {
				all[p.Node].Started = true
				write = true
			} else if p.Started && mr.peers.WitnessVoter(p.Node).Life == 0 {
				all[p.Node] = member.Plan{}
				write = true
			}
		case p.Kind == member.NewAddress && (arrived || !votes),
			p.Kind != member.NewAddress && votes:
			all[p.Node] = member.Plan{}
			write = true
		case p.Kind == member.NewLearner && address != "" && !p.Started:
			all[p.Node].Started = true
			write = true
		case p.Kind != member.NewVoter || address == "":
		case arrived && !write:
			mr.promote(now, p.Node)
		case !arrived && mr.warnedAddresses[p.Node] != address:
			mr.warnedAddresses[p.Node] = address
			mr.cfg.Logger.Warn(
				"a node connected with a different address than it was added with, and will not become a voter: correct its peer list (--peers or Config.Peers), or run `synod ctl member update`",
				"node", p.Node, "address", address, "expected", p.Addresses)
		}
	}

	if write {
		mr.proposeMembershipPlans(&all, memo)
	}
}

// recordReplicas makes the plans agree with what the connected nodes say about being replicas, and
// reports whether that has changed them.
func (mr *membershipReconciler) recordReplicas(all *member.Plans) (changed bool) {
	if mr.applyQueue.Summary.Level < mr.cfg.Codec.Format().BaseLevel {
		return false // the log cannot hold the plans yet
	}

	for id := paxos.NodeID(1); id < paxos.MaxNodes; id++ {
		// This check comes first, because it is cheap, and most clusters have no replica.
		if !mr.peers.IsReplica(id) || all[id].Kind == member.Witness {
			continue
		}

		info := mr.peers.Info(id)
		wanted := member.NewReplicaPlan(id, info.Disk, mr.addressIfConnected(id))
		switch {
		case wanted.Addresses[0] == "": // it is away
			continue
		case all[id].Successor != "": // its old directory runs again, which must not end the stop
			continue
		case !info.Replica || mr.peers.Excluded().Has(id):
			wanted = member.Plan{}
			// An operator may be adding a removed replica back.
			if all[id].Kind != member.Replica {
				continue
			}
		}

		if !all[id].Equal(&wanted) {
			all[id] = wanted
			changed = true
		}
	}
	return changed
}

// addressIfConnected returns the address that a node has announced, or "" if it is not connected.
func (mr *membershipReconciler) addressIfConnected(id paxos.NodeID) string {
	switch {
	case id == mr.cfg.Node:
		return mr.cfg.Peers[id]
	case mr.peers.Connected().Has(id):
		return mr.peers.Info(id).Address
	}
	return ""
}

// promote proposes to make a connected node a voter, if it has caught up. Repeating the proposal
// is harmless, because only the first change based on a given configuration has any effect.
func (mr *membershipReconciler) promote(now paxos.Time, id paxos.NodeID) {
	m, waits, err := mr.peers.Compose(now, &member.Change{Op: member.Promote, Node: id})
	if r := mr.core; err == nil && !waits.Refuses() {
		r.Reconfigure(r.Era().Era, &m)
	}
}

// cancelJoin starts deleting the announcement of a new node. It reports true as long as the
// announcement still exists.
func (mr *membershipReconciler) cancelJoin(id paxos.NodeID) bool {
	memo := mr.applyQueue.Summary.Memo
	all := member.ParsePlans(memo)
	if all[id].Node == 0 || all[id].Kind == member.NewAddress ||
		mr.peers.WitnessVoter(id).Life != 0 {
		return false
	}
	if mr.idle() {
		all[id] = member.Plan{}
		mr.proposeMembershipPlans(&all, memo)
	}
	return true
}

func (mr *membershipReconciler) proposeMembershipPlans(all *member.Plans, old string) {
	command := mr.cfg.Codec.MemoCommand([]byte(old), all.Memo(member.ParseRemovals(old)))
	mr.pendingUpdate, mr.updateBallot =
		mr.proposals.enqueueAtCurrentBallot(command), mr.core.Ballot()
}

// idle reports whether no command that changes the announced members is in flight. While one is,
// the planner must not promote a node, because that command may cancel the node's announcement.
func (mr *membershipReconciler) idle() bool {
	if mr.pendingUpdate != nil && mr.pendingUpdate.ended() {
		if mr.pendingUpdate.err == nil {
			mr.executedBallot = mr.updateBallot
		}
		mr.lastUpdateSlot = max(mr.lastUpdateSlot, mr.pendingUpdate.slot)
		mr.pendingUpdate = nil
	}
	return mr.pendingUpdate == nil
}
