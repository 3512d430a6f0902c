package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
)

const samplesPerSecond = 4

// A plannerRun feeds a memoryPlanner with samples, and carries out its chores on the state.
type plannerRun struct {
	memoryPlanner
	memoryState
	interrupted bool
}

func newPlannerRun(storeMiB int64) *plannerRun {
	r := new(plannerRun)
	r.storeBytes = storeMiB << 20
	r.run(10, (*plannerRun).beBusy)
	return r
}

func (r *plannerRun) beBusy() {
	r.heap.allocated += 32 << 20
	r.heap.cycles = r.heap.allocated >> 27
}

// run calls step before each sample, and counts the chores.
func (r *plannerRun) run(seconds int, step func(*plannerRun)) map[memoryChore]int {
	chores := map[memoryChore]int{}
	for range seconds * samplesPerSecond {
		r.now += paxos.Time(time.Second / samplesPerSecond)
		step(r)
		r.heap.live = r.storeBytes
		if chore := r.plan(&r.memoryState); chore != noChore {
			chores[chore]++
			r.finish(chore, r.now, r.now, !r.interrupted)
			if chore == repackChore && !r.interrupted {
				r.heap.gaps = 0
			}
		}
	}
	return chores
}

// compact frees some of the store, and leaves it as gaps.
func (r *plannerRun) compact(mib int64) {
	r.storeBytes -= mib << 20
	r.heap.gaps += mib << 20
}

func stayIdle(*plannerRun) {}

func TestGarbageIsCollectedOnceAfterALargeCompaction(t *testing.T) {
	r := newPlannerRun(1100)
	r.compact(50)
	require.Empty(t, r.run(5, (*plannerRun).beBusy), "too small a share")
	r.compact(50)
	r.sweeping = true
	require.Empty(t, r.run(5, (*plannerRun).beBusy))
	r.sweeping = false
	require.Equal(t, map[memoryChore]int{collectChore: 1}, r.run(5, (*plannerRun).beBusy))
}

func TestBusyNodeRepacksOnlyIfNewValuesDoNotFillTheGaps(t *testing.T) {
	for filled, repacks := range map[int64]int{1 << 20: 0, 0: 1} {
		r := newPlannerRun(200)
		r.compact(120)
		chores := r.run(30, func(r *plannerRun) {
			r.beBusy()
			r.storeBytes += 1 << 20
			r.heap.gaps -= filled
		})
		require.Equal(t, repacks, chores[repackChore], filled)
	}
}

func TestGapsOfOrdinaryGarbageCauseNoRepack(t *testing.T) {
	r := newPlannerRun(100)
	r.ownsProcess = true
	chores := r.run(30, func(r *plannerRun) {
		r.beBusy()
		r.storeBytes += 1 << 20
		r.heap.gaps = (96<<20 - r.heap.allocated%(128<<20)) * 2
	})
	require.Empty(t, chores)
}

func TestLastingGapsAreClosedEvenWithoutGrowth(t *testing.T) {
	idle := newPlannerRun(200)
	idle.compact(120)
	require.Equal(t, map[memoryChore]int{collectChore: 1, repackChore: 1, releaseChore: 1}, idle.run(5, stayIdle))
	require.Empty(t, idle.run(3600, stayIdle))

	busy := newPlannerRun(200)
	busy.compact(120)
	require.Zero(t, busy.run(500, (*plannerRun).beBusy)[repackChore])
	require.Equal(t, 1, busy.run(200, (*plannerRun).beBusy)[repackChore])
}

func TestInterruptedRepackIsRetriedAfterAPause(t *testing.T) {
	r := newPlannerRun(200)
	r.compact(120)
	r.interrupted = true
	require.Equal(t, 2, r.run(10, stayIdle)[repackChore])
	r.interrupted = false
	require.Equal(t, 1, r.run(60, stayIdle)[repackChore])
}

func TestEmbeddedNodeLeavesTheProgramsMemoryAlone(t *testing.T) {
	r := newPlannerRun(1)
	r.heap.gaps = 500 << 20
	r.heap.reclaimable = 500 << 20
	require.Empty(t, r.run(3600, stayIdle))
}

func TestEmbeddedNodeDoesNotRepackForTheProgramsGaps(t *testing.T) {
	r := newPlannerRun(100)
	r.compact(60)
	chores := r.run(3600, func(r *plannerRun) {
		// The program's own garbage leaves gaps at each collection.
		if r.now%paxos.Time(time.Minute) == 0 {
			r.heap.gaps = 100 << 20
		}
	})
	require.Equal(t, map[memoryChore]int{collectChore: 1, repackChore: 1, releaseChore: 1}, chores)
}

func TestIdleNodeLooksAgainForValuesThatASnapshotHeld(t *testing.T) {
	r := newPlannerRun(200)
	r.ownsProcess = true
	r.run(10, stayIdle)
	r.storeBytes -= 100 << 20
	require.Equal(t, map[memoryChore]int{collectChore: 1, releaseChore: 1}, r.run(1, stayIdle))
	require.Equal(t, map[memoryChore]int{releaseChore: 2}, r.run(14, stayIdle))
	require.Equal(t, map[memoryChore]int{releaseChore: 2}, r.run(60, stayIdle))
	require.Empty(t, r.run(3600, stayIdle))
}

func TestMemoryIsReleasedOnceAfterHeavyLoad(t *testing.T) {
	r := newPlannerRun(1)
	r.ownsProcess = true
	require.Empty(t, r.run(100, (*plannerRun).beBusy))
	require.Empty(t, r.run(2, stayIdle), "it may be a pause")
	require.Equal(t, map[memoryChore]int{releaseChore: 1}, r.run(100, stayIdle))

	r.heap.reclaimable = 2 * maxIdleGarbageBytes
	r.finish(releaseChore, r.now-paxos.Time(time.Second), r.now, true)
	require.Empty(t, r.run(99, stayIdle), "the last release took long")
	require.Equal(t, map[memoryChore]int{releaseChore: 1}, r.run(2, stayIdle), "garbage has accumulated")
}
