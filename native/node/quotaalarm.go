package node

import (
	"bytes"
	"context"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/datafile"
)

// alarmClearingShare is the share of its quota below which a node clears its own NOSPACE alarm.
const alarmClearingShare = 0.8

// A slotRange is the content of datafile.Alarm.
type slotRange struct {
	First paxos.Slot `json:"first"`
	Last  paxos.Slot `json:"last"`
}

func noSpaceOf(id paxos.NodeID) kv.Alarms { return kv.Alarms{NoSpace: 1 << id} }

// quotaAlarmCommand returns the command with which a node raises NOSPACE for its quota. The store
// clears before it raises, so naming the alarm twice changes nothing. It only distinguishes this
// command in the log from an operator's, which may name the same node.
func quotaAlarmCommand(id paxos.NodeID) []byte {
	own := noSpaceOf(id)
	return kv.AppendRequest(nil, &kv.Request{Op: kv.OpAlarm, Raise: own, Clear: own})
}

// quotaAlarm tracks whether the NOSPACE alarm with this node's number was raised for its quota. The
// state machine's lock guards it.
type quotaAlarm struct {
	active   bool
	raisedAt paxos.Slot // the slot of the quotaAlarmCommand that raised it, or 0
	loadedAt paxos.Slot // the slot of the snapshot that it came from, or 0
	saved    slotRange  // the content of the file at startup
}

// onCommand is called after each OpAlarm, with the alarms that are then active.
func (a *quotaAlarm) onCommand(id paxos.NodeID, slot paxos.Slot, command []byte, on kv.Alarms) {
	wasActive := a.active
	own := noSpaceOf(id).NoSpace
	a.active = on.NoSpace&own != 0
	var r kv.Request
	switch {
	case a.active && bytes.Equal(command, quotaAlarmCommand(id)):
		if !wasActive { // otherwise the alarm keeps its earlier reason
			a.raisedAt = slot
		}
	case !a.active || (kv.DecodeRequest(command, &r) == nil && r.Raise.NoSpace&own != 0):
		a.raisedAt = 0
		a.loadedAt = 0
	}
}

// onSnapshot is called when a snapshot has replaced the store.
func (a *quotaAlarm) onSnapshot(id paxos.NodeID, slot paxos.Slot, on kv.Alarms) {
	a.raisedAt = 0
	a.loadedAt = 0
	a.active = on.NoSpace&noSpaceOf(id).NoSpace != 0
	if a.active {
		a.loadedAt = slot
	}
}

// since returns the slot in which this node raised the active alarm for its quota. It returns 0 if
// there is no alarm, or if it may have another reason.
func (a *quotaAlarm) since() paxos.Slot {
	if a.loadedAt != 0 && a.saved.First <= a.loadedAt && a.loadedAt <= a.saved.Last {
		return a.saved.First
	}
	return a.raisedAt
}

func (n *Node) quotaAlarmSince() paxos.Slot {
	n.machine.mu.Lock()
	defer n.machine.mu.Unlock()
	return n.machine.quotaAlarm.since()
}

// saveQuotaAlarm records the reason for the alarm in the snapshot that is being taken at slot.
func (n *Node) saveQuotaAlarm(slot paxos.Slot) {
	if first := n.quotaAlarmSince(); first != 0 {
		n.saveSideFile(datafile.Alarm, slotRange{first, slot})
	}
}

// quotaAlarmIsOver reports whether this node should clear its alarm. Without automatic compaction,
// the store would only fill up again, so the alarm is left to the operator.
func (n *Node) quotaAlarmIsOver() bool {
	s := n.Stats()
	quota := n.quota.effectiveBytes
	return s.Alarms.NoSpace != 0 && n.machine.compactor.schedule.enabled() &&
		(quota < 0 || float64(quotaUsedBytes(&s)) < alarmClearingShare*float64(quota)) &&
		n.quotaAlarmSince() != 0
}

// clearQuotaAlarm clears this node's alarm if it is over.
func (n *Node) clearQuotaAlarm(ctx context.Context) error {
	// Catch up first, because an operator may have cleared the alarm and raised another.
	if err := n.engine.Read(ctx, nil); err != nil || !n.quotaAlarmIsOver() {
		return err
	}
	_, err := n.engine.Do(ctx,
		kv.AppendRequest(nil, &kv.Request{Op: kv.OpAlarm, Clear: noSpaceOf(n.cfg.Node)}))
	return err
}

// clearAlarmsOfRemovedNodes clears the NOSPACE alarms that no node is left to clear. If the store
// is still full, the next write raises another.
func (n *Node) clearAlarmsOfRemovedNodes(ctx context.Context) error {
	removed, err := n.engine.RemovedNodes(ctx)
	orphans := kv.Alarms{NoSpace: n.Stats().Alarms.NoSpace & uint64(removed)}
	if err != nil || orphans.NoSpace == 0 {
		return err
	}
	_, err = n.engine.Do(ctx, kv.AppendRequest(nil, &kv.Request{Op: kv.OpAlarm, Clear: orphans}))
	return err
}
