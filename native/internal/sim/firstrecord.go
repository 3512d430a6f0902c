package sim

import (
	"time"

	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// The scripts in this file keep the first record of a new node's log from reaching its disk.

func firstRecordRegressionScripts() []Regression {
	return []Regression{
		{
			Name:      "snapshot-before-first-record",
			nodeCount: 3,
			script:    stallFirstLogWrite,
			// The cluster's first entries must not make a snapshot due, because its write would
			// stall together with the log's.
			adjustPlan: func(p *Plan) { p.SnapshotBytes = 2 * largeValueBytes },
		},
		{Name: "stop-after-failed-first-record", nodeCount: 3, script: stopAfterFailedFirstWrite},
		{Name: "header-without-first-record", nodeCount: 1, script: restartWithOnlyAHeader},
	}
}

// stallFirstLogWrite cuts the power of a new node that has had time to write a snapshot, but whose
// first log record is still on its way to the disk.
func stallFirstLogWrite(s *scriptRunner) {
	s.addMachine(4, true)
	m := s.machines[4]
	m.diskStalledUntil = s.now + time.Minute
	s.startMachines(m)
	s.sleep(time.Second)
	m.diskStalledUntil = 0 // only the writes that have already begun stay stalled
	s.writeValues(1, 20, largeValueBytes)
	s.sleep(3 * time.Second)
	s.cutPower(m.process, 0)
	s.startMachines(m)
	s.require(s.allNodesPassProbe(scriptStepTimeout, m), "recovery", "the new node does not serve")
}

// stopAfterFailedFirstWrite stops a new node that has executed entries, but could write none of its
// log. A node whose log has failed usually saves a snapshot when it stops.
func stopAfterFailedFirstWrite(s *scriptRunner) {
	s.addMachine(4, true)
	m := s.machines[4]
	s.startWithFailingLog(m)
	s.writeValues(1, 2, smallValueBytes)
	s.require(s.runUntil(scriptStepTimeout, func() bool {
		return m.process.Engine.Status().Applied > 0
	}), "setup", "the new node executes nothing")

	askedAt := s.now
	s.stopWithoutChecks(m)
	s.require(s.now < askedAt+5*time.Second, "stopped", "the node waits for a snapshot")
	s.restartWithoutFirstRecord(m)
}

// restartWithOnlyAHeader leaves the identity of a new node only in the header of the segment that a
// repair has started. The node then needs a snapshot, and has no reason to write a record before.
func restartWithOnlyAHeader(s *scriptRunner) {
	s.writeValues(1, 2*s.Plan.Limits.Window, largeValueBytes)
	s.discardLogs(s.machines[1:2])
	m := s.addNodeWithDamagedEmptyLog(2)
	damaged := newestFile(m.disk, isLogFile)
	s.startWithFailingLog(m)
	s.require(s.runUntil(scriptStepTimeout, func() bool {
		return newestFile(m.disk, isLogFile) != damaged && m.process.metDiskError()
	}), "setup", "the repair starts no segment")

	s.crash(m.process, foreverDuration)
	s.restartWithoutFirstRecord(m)
	s.requireDiskRepaired(m)
}

// startWithFailingLog starts a node, and then fails all its writes of records.
func (s *scriptRunner) startWithFailingLog(m *Machine) {
	s.startMachines(m)
	m.disk.FailCalls(func(c memfs.Call) bool { return c.IsChange() && isLogFile(c.File) })
}

// restartWithoutFirstRecord drops whatever the failed writes have left in the page cache, and
// checks that the node serves once its disk works.
func (s *scriptRunner) restartWithoutFirstRecord(m *Machine) {
	m.disk.FailCalls(nil)
	m.disk.DropCache()
	s.startMachines(m)
	s.require(s.allNodesPassProbe(scriptStepTimeout, m), "recovery", "the new node does not serve")
}
