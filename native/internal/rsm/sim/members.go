package sim

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/adminapi"
	"github.com/synodlab/synod/native/internal/rsm/request"
)

// This file has the membership changes of a random run, and the faults that are aimed at them.

const (
	// switchStall outlasts the time for which a removal waits for the writes that follow it.
	switchStall = 2*request.ChangeGrace + time.Second
	// removalTrials is how often a run with membership changes calls runRemovalTrial.
	removalTrials = 4
	// changeLimit is the time within which running nodes must settle a membership change.
	changeLimit = 30 * time.Second
)

// changeMembers adds a node, removes one, or moves the leadership.
func (w *World) changeMembers(target *Process, down time.Duration) {
	if !w.operator.bootstrapped {
		return
	}
	w.markFaultActive(20 * time.Second)
	w.runChange(func(ctx context.Context, p *Process) {
		// Pass the current configuration number (era), so that a change with an unknown outcome
		// cannot take effect after a later change.
		r := adminapi.MemberRequest{Op: Pick(w.Random, "add", "remove", "remove", "lead"),
			Node: uint8(target.ID()), Era: uint32(p.Engine.Status().Era), WaitMS: 3000}
		switch {
		case r.Era == 0: // this node has not contacted the cluster yet
		case r.Op == "add":
			w.addNode(ctx, p, r)
		case r.Op == "lead":
			_ = p.member(ctx, r) // any outcome is acceptable
		case w.anyLoss(): // the target may have the last copy of an entry
		default:
			w.logEvent(target.ID(), "is about to be removed")
			m := target.machine
			m.removals++
			if w.Chance(2) {
				w.stallAtSwitch()
				r.WaitMS += switchStall.Milliseconds()
			}
			switch err := p.member(ctx, r); {
			case err == nil && w.Chance(3): // leave the node running; addAgain adds it back later
			case err == nil:
				w.After(0, func() { w.retire(m, down) })
			case isRefusal(err):
				m.removals-- // a refused removal must never take effect
			}
		}
	})
}

// addNode starts a new machine and makes it a voter in one of the ways that the manual describes.
func (w *World) addNode(ctx context.Context, p *Process, r adminapi.MemberRequest) {
	id := paxos.NodeID(1 + slices.Index(w.machines[1:], nil))
	if id == 0 || len(w.activeMachines()) == MaxNodes {
		return
	}
	w.addMachine(id, true)
	w.logEvent(id, "is about to be added")
	// If a step fails here, the new node remains a learner, which must serve like any other node.
	addresses := []string{w.machines[id].address()}
	switch w.Random.IntN(3) {
	case 0:
		p.Sleep(time.Second) // wait for the node to connect, so that PlanMember picks its ID
		_, _ = p.Engine.PlanMember(ctx, addresses, false)
	case 1:
		p.Sleep(time.Second)
		_ = p.Engine.PlanAddress(ctx, id, addresses)
		fallthrough
	default:
		r.Node = uint8(id)
		_ = p.member(ctx, r)
	}
}

// retire permanently switches off a removed machine. To check that the removal is durable, it then
// cuts the power everywhere: always if a disk is stalled, and otherwise half of the time.
func (w *World) retire(m *Machine, down time.Duration) {
	w.logEvent(m.ID, "is switched off permanently")
	if m.retired = true; m.process != nil {
		w.kill(m.process, 0)
	}
	stalled := func(m *Machine) bool { return m.stalledUntil > w.now }
	if !w.healed && (slices.ContainsFunc(w.activeMachines(), stalled) || w.Chance(2)) {
		w.cutAllPower(nil, down)
	}
}

// stallAtSwitch makes each disk stall as soon as its node has learned that the next configuration
// is in effect. A power cut alone rarely catches a node that reports a removal too early, because
// the writes that exclude the removed disk make the removal durable as a side effect.
func (w *World) stallAtSwitch() {
	for _, p := range w.processes() {
		p.stallsAfter = p.Engine.Status().Era
	}
}

// stallIfSwitched is called before each disk job, and begins the stall that stallAtSwitch planned.
func (p *Process) stallIfSwitched() {
	if p.stallsAfter == 0 {
		return
	}
	if r := p.observer.replica; r.Era().Era > p.stallsAfter && r.Prefix()+1 >= r.Era().From {
		lasts := switchStall
		if !p.w.healed {
			lasts = min(lasts, p.w.Plan.Duration-p.w.now)
		}
		p.stallsAfter = 0
		p.w.stallDisk(p, lasts)
	}
}

// runRemovalTrial removes a member from a cluster that has recovered and is idle, and aims one
// fault at the removal. Every node must then serve again.
func (w *World) runRemovalTrial() {
	o := &w.operator
	o.removalTrials, o.lastTrialAt, o.served = o.removalTrials+1, w.now, 0
	switch leader := w.leader(); {
	case leader == nil || len(w.activeMachines()) == 1 || w.anyLoss():
	case o.removalTrials < removalTrials:
		w.interruptRemoval(leader, w.AnyProcess())
	default:
		w.cutPowerAfterRemoval(w.AnyProcess())
	}
}

// cutPowerAfterRemoval removes a node, and cuts the power as soon as the removal has returned.
func (w *World) cutPowerAfterRemoval(target *Process) {
	w.service.Finish(target)
	w.stallAtSwitch()
	w.runChange(func(_ context.Context, p *Process) {
		if p.removeInTime(target.ID()) == nil {
			w.After(0, func() {
				w.retire(target.machine, 0)
				w.cutAllPower(nil, 0)
			})
		}
	})
}

// interruptRemoval removes the target or an announced node, and isolates the leader for long enough
// to depose it. While other faults are active, any change may time out, so only this trial can show
// that a change is stuck.
func (w *World) interruptRemoval(leader, target *Process) {
	w.runChange(func(ctx context.Context, p *Process) {
		id := target.ID()
		if w.Chance(2) {
			address := fmt.Sprintf("planned%d.test:2380", w.operator.removalTrials)
			plan, err := p.Engine.PlanMember(ctx, []string{address}, true)
			if err != nil {
				return
			}
			id = plan.Node
		}
		w.After(w.Between(0, Pick(w.Random, 0, 2*w.Plan.LinkTime, w.Plan.Election/2)), func() {
			w.logEvent(leader.ID(), "is isolated")
			w.isolate(leader.machine, 3*w.Plan.Election)
		})
		_ = p.removeInTime(id) // a refusal is acceptable
	})
}

// removeInTime removes a node, and fails the run if the removal times out with an unknown outcome.
func (p *Process) removeInTime(id paxos.NodeID) error {
	w, m, begin := p.w, p.w.machines[id], p.w.now
	w.logEvent(p.ID(), fmt.Sprint("is asked to remove node ", id))
	if m != nil {
		m.removals++
	}
	err := p.member(context.Background(), adminapi.MemberRequest{Op: "remove", Node: uint8(id),
		WaitMS: changeLimit.Milliseconds()})
	// A node of an older release is never told that it is excluded, so it can only time out.
	uninformed := w.Plan.Older && p.ID() == 1 && p.machine.removals > 0
	if refused := isRefusal(err); refused && m != nil {
		m.removals--
	} else if err != nil && !refused && !uninformed && w.now-begin >= changeLimit {
		w.Fail("stuck change", "node %d did not settle the removal of node %d: %v%s", p.ID(), id,
			err, w.describeNodes())
	}
	return err
}

// isRefusal reports whether an error guarantees that a membership change has no effect.
func isRefusal(err error) bool { return adminapi.CodeOf(err) == adminapi.FailedPrecondition }
