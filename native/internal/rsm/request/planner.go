package request

import (
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/apply"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/member"
	"github.com/synodlab/synod/native/internal/rsm/peer"
)

// planner carries out the plans while this node leads. It keeps nothing that a new leader would
// need: what is lost is done again at the next look.
type planner struct {
	peers     *peer.Peers
	machine   *apply.Queue
	proposals *Proposals

	lookAt  paxos.Time
	writing *Proposal              // that changes the plans, and has no answer yet
	ballot  paxos.Ballot           // at which that was proposed
	current paxos.Ballot           // at which one was executed last
	warned  [paxos.MaxNodes]string // the wrong address of each node that the log was told of
}

// work looks at the plans twice a second.
func (k *planner) work(now paxos.Time) {
	if now < k.lookAt {
		return
	}
	k.lookAt = now + base.StatusPeriod
	r, memo := k.peers.Replica, k.machine.Summary.Memo
	if memo == "" || !r.IsOpen() || r.Role() != paxos.Leader || !k.idle() {
		return
	}
	all, era := member.ParsePlans(memo), r.Era()
	// A new leader may not have executed yet that a plan was withdrawn. Behind a command of its own
	// it has.
	write := k.current != r.Ballot()
	for _, p := range all.List() {
		votes, address := era.Members.Voters().Has(p.Node), k.address(p.Node)
		arrived := slices.Contains(p.Addresses, address)
		switch {
		case p.Kind == member.Witness:
			// Its address is needed until the last slot in which it votes is chosen.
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
			k.giveVote(now, p.Node)
		case !arrived && k.warned[p.Node] != address:
			k.warned[p.Node] = address
			k.peers.Config.Logger.Warn("a node comes with another address than it was added with, "+
				"and gets no vote: correct its --peers, or use `etcdctl member update`",
				"node", p.Node, "address", address, "expected", p.Addresses)
		}
	}
	if write {
		k.write(&all, memo)
	}
}

// address is where a node says that it is; "" if it is not connected.
func (k *planner) address(id paxos.NodeID) string {
	switch {
	case id == k.peers.Config.Node:
		return k.peers.Config.Peers[id]
	case k.peers.Connected().Has(id):
		return k.peers.Known.Nodes[id].Address
	}
	return ""
}

// giveVote proposes that the connected disk of a node vote, if a Change could do that now. Of two
// such proposals from one era the second has no effect.
func (k *planner) giveVote(now paxos.Time, id paxos.NodeID) {
	m, waits, err := k.peers.Compose(now, &member.Change{Op: member.Promote, Node: id})
	if r := k.peers.Replica; err == nil && waits == "" {
		r.Reconfigure(r.Era().Era, &m)
	}
}

// withdraw has the plan of a new node ended, and reports whether there still is one.
func (k *planner) withdraw(id paxos.NodeID) bool {
	memo := k.machine.Summary.Memo
	all := member.ParsePlans(memo)
	if all[id].Node == 0 || all[id].Kind == member.NewAddress ||
		k.peers.WitnessVoter(id).Life != 0 {
		return false
	}
	if k.idle() {
		all[id] = member.Plan{}
		k.write(&all, memo)
	}
	return true
}

func (k *planner) write(all *member.Plans, old string) {
	command := k.peers.Config.Dialect.SetMemo([]byte(old), all.Memo(member.ParseRemovals(old)))
	k.writing, k.ballot = k.proposals.addOwn(command), k.peers.Replica.Ballot()
}

// idle reports whether no change of the plans is under way. A vote that is proposed behind one
// could be for a plan that it withdraws.
func (k *planner) idle() bool {
	if k.writing != nil && k.writing.ended() {
		if k.writing.err == nil {
			k.current = k.ballot
		}
		k.writing = nil
	}
	return k.writing == nil
}
