package sim

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// A Filler is a Service whose clients can fill the disks, and empty them again.
type Filler interface {
	// AddKey stores a new key with a value of the given size.
	AddKey(ctx context.Context, p *Process, bytes int) error
	// DeleteNothing runs a deletion of about the given size that matches no key.
	DeleteNothing(ctx context.Context, p *Process, bytes int) error
	// DeleteAddedKeys deletes all keys from AddKey, and discards their history.
	DeleteAddedKeys(ctx context.Context, p *Process) error
}

const (
	smallDiskBytes  = 384 << 10
	burstValueBytes = 3000
	burstClients    = 32 // at each node

	nearlyFullDiskBytes = 104 << 10 // even an empty store needs more
	doubtfulValueBytes  = 300
)

func burstRegressionScripts() []Regression {
	// As with the default settings on a small disk, the window holds two log segments.
	wideWindow := func(p *Plan) {
		p.Limits.Window = 64
		p.Limits.WindowBytes = 64 << 10
		p.LinkTime = 5 * time.Millisecond
	}
	return []Regression{
		{
			Name:       "burst-at-one-small-disk",
			nodeCount:  1,
			script:     burstAtOneSmallDisk,
			adjustPlan: wideWindow,
		},
		{
			Name:       "burst-at-three-small-disks",
			nodeCount:  3,
			script:     burstAtSmallDisks,
			adjustPlan: wideWindow,
		},
		{
			Name:       "burst-at-small-followers",
			nodeCount:  3,
			script:     burstAtSmallFollowers,
			adjustPlan: wideWindow,
		},
		{
			Name:       "write-in-doubt-at-full-disks",
			nodeCount:  3,
			script:     writeInDoubtAtFullDisks,
			adjustPlan: wideWindow,
		},
		{
			Name:       "burst-in-doubt-at-full-disks",
			nodeCount:  3,
			script:     burstInDoubtAtFullDisks,
			adjustPlan: wideWindow,
		},
	}
}

// burstAtOneSmallDisk delays the execution, so that the whole burst is waiting before any of it counts
// as stored.
func burstAtOneSmallDisk(s *scriptRunner) {
	machines := s.nonRetiredMachines()
	s.shrinkDisks(machines)
	s.stallStateMachine(machines[0].process, 400*time.Millisecond)
	s.fillAndEmptyDisks()
}

func burstAtSmallDisks(s *scriptRunner) {
	s.shrinkDisks(s.nonRetiredMachines())
	s.fillAndEmptyDisks()
}

// burstAtSmallFollowers has a leader with a large disk. The followers execute the burst so late that
// their own reports of a full disk would not come in time.
func burstAtSmallFollowers(s *scriptRunner) {
	followers := s.machines[2:4]
	s.shrinkDisks(followers)
	for _, m := range followers {
		s.stallStateMachine(m.process, 400*time.Millisecond)
	}
	s.fillAndEmptyDisks()
}

// writeInDoubtAtFullDisks checks that a new leader finishes a write that it had sent to the old one,
// although it refuses new writes.
func writeInDoubtAtFullDisks(s *scriptRunner) {
	stored := s.changeLeaderAsDisksFill(1)
	s.require(stored == 1, "full disk", "the new leader did not finish its write")
}

// burstInDoubtAtFullDisks checks that many such writes cannot use up the space for deleting.
func burstInDoubtAtFullDisks(s *scriptRunner) {
	stored := s.changeLeaderAsDisksFill(burstClients)
	s.require(stored > 0 && stored*doubtfulValueBytes <= 4*s.Plan.Limits.BatchBytes/16, "full disk",
		fmt.Sprintf("the new leader stored %d of its %d writes", stored, burstClients))
}

// changeLeaderAsDisksFill loses some writes of each follower on their way to the leader. The disks
// become nearly full before the next election. It returns how many writes the new leader stored.
func (s *scriptRunner) changeLeaderAsDisksFill(writes int) int {
	const electionDelay = 2500 * time.Millisecond // the nodes measure their disks meanwhile
	filler := s.valueWriter.(Filler)
	followers := s.machines[2:4]
	s.writeValues(2, 1, doubtfulValueBytes)
	s.writeValues(3, 1, doubtfulValueBytes)
	cutBothWays := func(a, b paxos.NodeID, lasts time.Duration) {
		s.cutLink(a, b, lasts)
		s.cutLink(b, a, lasts)
	}
	cutBothWays(1, 2, scriptStepTimeout)
	cutBothWays(1, 3, scriptStepTimeout)
	cutBothWays(2, 3, electionDelay)

	stored := map[paxos.NodeID]int{}
	writing := 0
	for _, m := range followers {
		m.disk.Resize(nearlyFullDiskBytes)
		for range writes {
			var err error
			writing++
			m.process.Call(func() {
				err = filler.AddKey(context.Background(), m.process, doubtfulValueBytes)
			}, func() {
				writing--
				switch {
				case err == nil:
					stored[m.ID]++
				case !errors.Is(err, base.ErrUnknownOutcome):
					s.Fail("full disk", "a write that may take effect was refused: %v", err)
				case strings.Contains(err.Error(), base.ErrDiskFull.Error()):
					s.Fail("full disk", "a client is sent to nodes that refuse it too: %v", err)
				}
			})
		}
	}
	s.require(s.runUntil(scriptStepTimeout, func() bool { return writing == 0 }), "full disk",
		"writes wait after a change of leader")

	for _, m := range followers {
		s.require(m.process.Engine.Space().RefusesWrites(), "setup", "a node accepts writes")
		m.disk.Resize(smallDiskBytes)
	}
	return stored[2] + stored[3]
}

func (s *scriptRunner) shrinkDisks(machines []*Machine) {
	for _, m := range machines {
		m.disk.Resize(smallDiskBytes)
	}
	s.sleep(3 * time.Second)
}

// fillAndEmptyDisks writes through all nodes at once until they refuse. Deletions must then work for
// longer than the disks could hold their log.
func (s *scriptRunner) fillAndEmptyDisks() {
	filler := s.valueWriter.(Filler)
	all := s.nonRetiredMachines()
	stored := 0
	writing := 0
	for range burstClients {
		for _, m := range all {
			writing++
			m.process.Call(func() {
				for filler.AddKey(context.Background(), m.process, burstValueBytes) == nil {
					stored += burstValueBytes
				}
			}, func() { writing-- })
		}
	}
	s.require(s.runUntil(3*time.Second, func() bool { return writing == 0 }), "full disk",
		"writes wait instead of being refused")

	// The manual promises space for the data 2.5 times, besides three and a half segments.
	segment := 4 * s.Plan.Limits.BatchBytes
	promised := (smallDiskBytes - 7*segment/2) * 2 / 5

	mustRun := func(id paxos.NodeID, call func(context.Context, *Process) error) {
		s.require(s.retryOnNode(id, scriptStepTimeout, call), "full disk",
			fmt.Sprintf("a deletion fails after %d of %d bytes were stored", stored, promised))
	}
	for i := range smallDiskBytes / burstValueBytes {
		mustRun(all[i%len(all)].ID, func(ctx context.Context, p *Process) error {
			return filler.DeleteNothing(ctx, p, burstValueBytes)
		})
	}
	mustRun(1, filler.DeleteAddedKeys)
	s.require(s.allNodesPassProbe(scriptStepTimeout, all...), "full disk",
		"a node does not serve after the deletions")

	// A smaller excess blocks the deletions only if the log happens to end in the wrong place.
	s.require(stored >= promised*9/10 && stored <= promised*11/10, "full disk",
		fmt.Sprintf("writes were refused after %d of %d bytes", stored, promised))
}
