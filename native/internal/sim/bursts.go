package sim

import (
	"context"
	"fmt"
	"time"

	"github.com/synodlab/synod/core/paxos"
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
			script:     burstAtSmallDisks,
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
	}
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
