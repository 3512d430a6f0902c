package sim

import (
	"context"
	"fmt"
	"time"

	"github.com/synodlab/synod/core/paxos"
)

// The scripts in this file fill a store with large values, which stay in the log without a snapshot.

const (
	keptValueBytes      = 100_000
	keptValues          = 30
	keptValuesSnapshots = 1 << 20 // above the window, because entries count until they are applied
)

func largeValueRegressionScripts() []Regression {
	script := func(name string, nodes int, steps func(*scriptRunner)) Regression {
		return Regression{
			Name:      name,
			nodeCount: nodes,
			adjustPlan: func(p *Plan) {
				p.SnapshotBytes = keptValuesSnapshots
				p.Limits = paxos.Limits{
					Window:       64,
					EntryBytes:   128 << 10,
					WindowBytes:  512 << 10,
					BatchEntries: 16,
					BatchBytes:   256 << 10,
				}
			},
			script: steps,
		}
	}

	return []Regression{
		script("large-values-stay-in-the-log", 3, recoverLargeValuesFromLogs),
		script("large-values-are-deleted", 3, deleteLargeValues),
		script("large-values-of-a-single-node", 1, snapshotLargeValuesAlone),
	}
}

func (s *scriptRunner) addLargeValues() {
	for range keptValues {
		s.mustRunOnNode(1, func(ctx context.Context, p *Process) error {
			return s.valueWriter.(Filler).AddKey(ctx, p, keptValueBytes)
		})
	}
	s.sleep(time.Second)
}

func (s *scriptRunner) requireSnapshots(want bool) {
	for _, m := range s.nonRetiredMachines() {
		has := newestFile(m.disk, isSnapshotFile) != ""
		s.require(has == want, "snapshots", fmt.Sprintf("node %d has a snapshot: %v", m.ID, has))
	}
}

// recoverLargeValuesFromLogs restarts one node, adds another, and damages the log of a third.
func recoverLargeValuesFromLogs(s *scriptRunner) {
	s.addLargeValues()
	s.crash(s.runningProcess(2), 0)
	s.require(s.allNodesPassProbe(scriptStepTimeout, s.machines[2]), "recovery", "the node does not restart")
	s.requireSnapshots(false)

	s.addMachine(4, true)
	s.startMachines(s.machines[4])
	s.require(s.allNodesPassProbe(scriptStepTimeout, s.machines[4]), "catch-up", "the new node does not serve")

	damaged := s.machines[3]
	s.shutDown(damaged)
	records := s.contentsAfterDamage(damaged.disk, damaged.disk).logRecords
	middle := records[len(records)/2]
	d := Damage{flippedBit, middle.file, middle.endOffset - 1}
	s.inflictDamage(damaged, s.assessDamage(damaged, d), d)
	s.startMachines(damaged)
	s.require(s.allNodesPassProbe(scriptStepTimeout, damaged), "recovery", "the node is not repaired")
}

// deleteLargeValues requires the snapshot as soon as it saves space.
func deleteLargeValues(s *scriptRunner) {
	s.addLargeValues()
	s.requireSnapshots(false)
	s.mustRunOnNode(1, s.valueWriter.(Filler).DeleteAddedKeys)
	s.sleep(5 * time.Second)
	s.requireSnapshots(true)
}

func snapshotLargeValuesAlone(s *scriptRunner) {
	s.addLargeValues()
	s.requireSnapshots(true)
}
