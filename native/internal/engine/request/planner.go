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
	replica    *recording.Replica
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
func (k *membershipReconciler) advance(now paxos.Time) {
	if now < k.nextCheckAt {
		return
	}
	k.nextCheckAt = now + base.StatusPeriod
	r, memo := k.replica, k.applyQueue.Summary.Memo
	leads := r.IsOpen() && r.Role() == paxos.Leader
	if memo == "" || !leads || !k.idle() {
		return
	}
	all, era := member.ParsePlans(memo), r.Era()
	// A new leader may still have to execute a command that cancels an announced node. So it first
	// proposes a command that rewrites the announcements, and promotes no node until that command
	// has been executed.
	write := k.executedBallot != r.Ballot()
	for _, p := range all.List() {
		votes, address := era.Members.Voters().Has(p.Node), k.addressIfConnected(p.Node)
		arrived := slices.Contains(p.Addresses, address)
		switch {
		case p.Kind == member.Witness:
			// Keep the witness's address until the last slot in which it votes is chosen.
			if votes && !p.Started {
				all[p.Node].Started, write = true, true
			} else if p.Started && k.peers.WitnessVoter(p.Node).Life == 0 {
				all[p.Node], write = member.Plan{}, true
			}
		case p.Kind == member.NewAddress && (arrived || !votes),
			p.Kind != member.NewAddress && votes:
			all[p.Node], write = member.Plan{}, true
		case p.Kind == member.NewLearner && address != "" && !p.Started:
			all[p.Node].Started, write = true, true
		case p.Kind != member.NewVoter || address == "":
		case arrived && !write:
			k.promote(now, p.Node)
		case !arrived && k.warnedAddresses[p.Node] != address:
			k.warnedAddresses[p.Node] = address
			k.cfg.Logger.Warn("a node connected with a different address than it was "+
				"added with, and will not become a voter: correct its peer list (--peers or "+
				"Config.Peers), or run `synod ctl member update`",
				"node", p.Node, "address", address, "expected", p.Addresses)
		}
	}
	if write {
		k.proposeMembershipPlans(&all, memo)
	}
}

// addressIfConnected returns the address that a node has announced, or "" if it is not connected.
func (k *membershipReconciler) addressIfConnected(id paxos.NodeID) string {
	switch {
	case id == k.cfg.Node:
		return k.cfg.Peers[id]
	case k.peers.Connected().Has(id):
		return k.peers.Info(id).Address
	}
	return ""
}

// promote proposes to make a connected node a voter, if it has caught up. Repeating the proposal
// is harmless, because only the first change based on a given configuration has any effect.
func (k *membershipReconciler) promote(now paxos.Time, id paxos.NodeID) {
	m, waits, err := k.peers.Compose(now, &member.Change{Op: member.Promote, Node: id})
	if r := k.replica; err == nil && waits == "" {
		r.Reconfigure(r.Era().Era, &m)
	}
}

// cancelJoin starts deleting the announcement of a new node. It reports true as long as the
// announcement still exists.
func (k *membershipReconciler) cancelJoin(id paxos.NodeID) bool {
	memo := k.applyQueue.Summary.Memo
	all := member.ParsePlans(memo)
	if all[id].Node == 0 || all[id].Kind == member.NewAddress ||
		k.peers.WitnessVoter(id).Life != 0 {
		return false
	}
	if k.idle() {
		all[id] = member.Plan{}
		k.proposeMembershipPlans(&all, memo)
	}
	return true
}

func (k *membershipReconciler) proposeMembershipPlans(all *member.Plans, old string) {
	command := k.cfg.Codec.MemoCommand([]byte(old), all.Memo(member.ParseRemovals(old)))
	k.pendingUpdate, k.updateBallot =
		k.proposals.enqueueAtCurrentBallot(command), k.replica.Ballot()
}

// idle reports whether no command that changes the announced members is in flight. While one is,
// the planner must not promote a node, because that command may cancel the node's announcement.
func (k *membershipReconciler) idle() bool {
	if k.pendingUpdate != nil && k.pendingUpdate.ended() {
		if k.pendingUpdate.err == nil {
			k.executedBallot = k.updateBallot
		}
		k.lastUpdateSlot, k.pendingUpdate = max(k.lastUpdateSlot, k.pendingUpdate.slot), nil
	}
	return k.pendingUpdate == nil
}
