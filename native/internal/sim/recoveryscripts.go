package sim

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// The scripts in this file check that a recovery destroys no good data.

func recoveryRegressionScripts() []Regression {
	return []Regression{
		{Name: "only-voter-cannot-read-snapshot", nodeCount: 1, script: failOnlyVotersSnapshot},
		{
			Name:      "data-returns-to-waiting-node",
			nodeCount: 3,
			script: func(s *scriptRunner) {
				returnMisplacedData(s, s.machines[2], s.machines[3])
			},
		},
		{
			Name:      "data-returns-to-learner",
			nodeCount: 3,
			script: func(s *scriptRunner) {
				returnMisplacedData(s)
			},
		},
	}
}

// failOnlyVotersSnapshot makes the only voter fail to read its snapshot during one start, while a
// learner offers it an older one.
func failOnlyVotersSnapshot(s *scriptRunner) {
	s.addMachine(2, true)
	voter := s.machines[1]
	learner := s.machines[2]
	s.startMachines(learner)
	s.writeValues(2, 12, largeValueBytes)
	s.defragment(2)
	s.shutDown(learner)
	s.writeValues(1, 12, largeValueBytes)
	s.defragment(1)
	s.crash(voter.process, foreverDuration)

	voter.disk.FailCalls(func(c memfs.Call) bool { return isSnapshotFile(c.File) })
	s.startMachines(voter, learner)
	voter.disk.FailCalls(nil)
	s.sleep(3 * time.Second)
	s.require(slices.Contains(voter.disk.Names(), newestFile(learner.disk, isSnapshotFile)),
		"setup", "the voter has not fetched the older snapshot")
	s.crash(voter.process, 0)
	s.require(s.allNodesPassProbe(scriptStepTimeout, voter), "recovery",
		"the only voter does not serve, although its snapshot is readable again")
}

// returnMisplacedData starts node 1 with an empty directory while the given peers are down. It
// moves the node's files back while it runs, and restarts it after those peers have returned.
func returnMisplacedData(s *scriptRunner, down ...*Machine) {
	m, peers := s.victim, s.peersOfDamageTarget()
	s.operator.leavesDisksAlone = true
	s.writeValues(1, 12, largeValueBytes)
	s.defragment(1)
	for _, stopped := range append(down, m) {
		s.shutDown(stopped)
	}
	misplaced := *m
	s.replaceDisk(m)
	s.startMachines(m)
	s.sleep(s.Between(time.Second, 2*time.Second))

	for _, name := range misplaced.disk.Names() {
		m.disk.Replace(name, misplaced.disk.Stored(name))
	}
	returned := m.disk.Copy()
	s.requireAdviceOnOtherDisk(m)
	s.startMachines(peers...)
	s.writeValues(2, 12, largeValueBytes)
	s.stopWithoutChecks(m)
	s.requireSameFiles(returned, m.disk)

	misplaced.disk = m.disk
	*m = misplaced
	m.diskEverDamaged = true // the empty disk's log file is left over, and is set aside
	s.shutDown(peers[1])
	s.startMachines(m)
	s.require(s.allNodesPassProbe(scriptStepTimeout, m), "recovery",
		"the node does not vote with the data that has returned")
}

// stopWithoutChecks stops a node cleanly, which may report that it could not write its log.
func (s *scriptRunner) stopWithoutChecks(m *Machine) {
	p := m.process
	p.stopping = true
	p.Call(func() { _ = p.Engine.Close() }, func() { s.kill(p, foreverDuration) })
	s.stopIfRunning(m)
}

// requireAdviceOnOtherDisk waits for a node to report that its file DISK names another disk.
func (s *scriptRunner) requireAdviceOnOtherDisk(m *Machine) {
	s.sleep(2 * time.Second)
	s.require(strings.Contains(s.adviceOf(m), "If only DISK was copied"), "advice",
		"the node does not say what to do about the file DISK of another disk")
}

func (s *scriptRunner) requireSameFiles(before, after *memfs.Disk) {
	for _, name := range append(before.Names(), after.Names()...) {
		s.require(bytes.Equal(before.Stored(name), after.Stored(name)), "other disk",
			"the node has changed "+name+" in the directory of another disk")
	}
}

// removeStrayManifest checks that a running node leaves its directory alone while that has the file
// DISK of another disk. It then deletes that file, as the node advises.
func (s *scriptRunner) removeStrayManifest(m *Machine) {
	before := m.disk.Copy()
	s.startWrite(m.ID)
	s.requireAdviceOnOtherDisk(m)
	s.requireSameFiles(before, m.disk)
	m.disk.Replace("DISK", nil)
}
