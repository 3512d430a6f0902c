package sim

import (
	"errors"
	"log/slog"
	"strings"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/storage"
)

// The commands that a node may advise if it cannot repair its damage.
const (
	replaceAdvice = "synod member replace"
	statusAdvice  = "synod status"
	rescueAdvice  = "synod restore --survivor"
)

// adviceOf returns what a node that does not serve tells the operator.
func (w *World) adviceOf(m *Machine) string {
	if p := w.runningProcess(m.ID); p != nil {
		return strings.Join(p.Engine.Status().Troubles, "; ")
	}
	if m.refusedToRunErr != nil {
		return m.refusedToRunErr.Error()
	}
	return ""
}

// checkRescue follows the advice to recover from the machine's directory. The rescue must reach the
// newest intact snapshot and the chosen entries that follow it without a gap, and must replay only
// what the cluster has chosen.
func (w *World) checkRescue(m *Machine) {
	env := &Process{world: w, machine: m, dead: true} // see inspectDisk
	files := m.disk.Copy()
	files.DropCache()
	replayed := &rescuedEntries{logReplayChecker: logReplayChecker{w.stateMachineCodec, env}}
	s, err := storage.ReadSurvivor(base.Config{
		Dir:    "copy",
		Files:  files.Mount(),
		Env:    env,
		Logger: slog.New(slog.DiscardHandler),
	}, replayed)

	want := m.unrepairedDamage.readablePrefix()
	switch {
	case want == 0 && errors.Is(err, storage.ErrNothingReadable):
	case err != nil:
		w.Fail("advice", "node %d advises a rescue, which fails: %v", m.ID, err)
	case s.Slot() < want:
		w.Fail("advice", "the rescue of node %d ends at slot %d, but slot %d is readable", m.ID,
			s.Slot(), want)
	default:
		for _, e := range replayed.all {
			if e.slot <= s.Chosen { // the later entries are only votes
				w.recordChosen(env, e.slot, &e.Entry)
			}
		}
	}
}

// rescuedEntries is a machine that only lists the entries that it is given.
type rescuedEntries struct {
	logReplayChecker
	all []slotEntry
}

type slotEntry struct {
	paxos.Entry
	slot paxos.Slot
}

func (r *rescuedEntries) Apply(slot paxos.Slot, e *paxos.Entry, _ bool) base.Result {
	kept := slotEntry{*e, slot}
	kept.Data = append([]byte(nil), e.Data...)
	r.all = append(r.all, kept)
	return base.Result{}
}

// readablePrefix returns the last slot that can be reached from the newest intact snapshot through
// records that are readable, and whose entries are known to be chosen.
func (a *damageAssessment) readablePrefix() paxos.Slot {
	s := a.intactSnapshotSlot
	for ; s < a.chosenPrefix && s >= a.peerSnapshotSlot; s++ {
		// A segment's salt is stored only in its header and in the summaries.
		r := a.lastRecordBySlot[s+1]
		if r == nil || r.lost || (a.mayReplaceDisk && a.lostHeaders[r.file]) {
			break
		}
	}
	return s
}
