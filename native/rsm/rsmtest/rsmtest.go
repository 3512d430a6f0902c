// Package rsmtest lets you test your state machine for package rsm in a simulated cluster.
//
//	func TestMachine(t *testing.T) {
//		rsmtest.Run(t, newMachine, func(r *rand.Rand) []byte {
//			return fmt.Appendf(nil, "add %d", r.IntN(100))
//		})
//	}
//
// Real nodes run on virtual time in one thread, while processes crash, disks fail and fill up,
// links break and members change. Nodes therefore restore snapshots far more often than in
// production. A seed decides the commands and the faults. Each seed also restores a backup into a
// new group, and applies all commands again with time.Now in the years 2000 and 2200.
//
// Use [RunOnDisk] for an [rsm.DiskMachine], and [RunUpgrade] before you deploy a new version. All
// three functions close the machines that they make, if those implement io.Closer. A call that has
// not returned after 20 seconds fails the test with its seed and its stack.
//
// # Environment
//
// RSMTEST_SEEDS sets the number of seeds, which is 30 by default, and 10 for RunOnDisk and
// RunUpgrade. RSMTEST_SEED runs a single seed.
//
// RSMTEST_CLOCK=real replaces the other years with a replay one second later, which finds fewer
// bugs. Set it if your machine passes channels to goroutines that it does not own, which package
// testing/synctest forbids. A machine that starts goroutines and has no Close method always gets
// this weaker check.
//
// Under testing/synctest, the race detector of Go 1.26 can crash if several goroutines fire timers
// at once (https://go.dev/issue/78156). If your machine's goroutines do that, test with -cpu 1.
package rsmtest

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"

	"github.com/synodlab/synod/native/rsm"
)

// Run fails the test if the machine is not deterministic, if a snapshot does not restore its
// state, or if it panics or hangs. The message names the seed.
//
// newMachine returns a machine in its initial state. workload returns a command, and must take all
// its randomness from the generator that it is given. Run sends no other commands, so workload
// should also return empty and malformed ones.
//
// Machines that have applied the same commands must return the same results and have the same
// state. Run compares the states field by field, including unexported ones, by the rules of
// [github.com/synodlab/synod/wasm/durable/fields]. If a field may differ, as a cache or the shape
// of a tree may, give it the tag `synod:"cache"`. You can also pass views: functions that return
// the parts that must be equal. Run then compares only those.
func Run[M rsm.Machine](t testing.TB, newMachine func() M, workload func(*rand.Rand) []byte,
	views ...func(M) any) {
	t.Helper()
	open := func(string) (M, error) { return newMachine(), nil }
	newStateMachineTest(open, workload, views).run(t, 30)
}

// RunOnDisk is like [Run] for a machine that keeps its state in files. open opens the machine in a
// directory, which is empty at first. view returns a copy of the state, without the bookmark.
//
// After a crash, a node finds its files as they were at some moment since the last Sync, possibly
// in the middle of a batch. They must then hold exactly the state that their bookmark names.
// Each seed also lets commands overtake a view, and crashes a machine within Restore and Commit.
//
// RunOnDisk copies whole directories for this, so keep preallocated files small. It cannot see a
// missing fsync, so you may turn fsync off to make the test faster. However, it copies the files
// while Commit runs, and may miss a state that lasts only microseconds. Run it once with fsync, to
// check that the bookmark is part of the batch's transaction.
func RunOnDisk[M rsm.DiskMachine](t testing.TB, open func(dir string) (M, error),
	workload func(*rand.Rand) []byte, view func(M) any) {
	t.Helper()
	s := newStateMachineTest(open, workload, []func(M) any{view})
	s.needsDirectory = true
	s.run(t, 10)
}

// RunUpgrade is like [Run] for a rolling upgrade from the old code to the new code. Nodes are first
// upgraded and rolled back at random, and the two must agree on results and read each other's
// snapshots and files. Then all nodes are upgraded, and the version in effect may rise.
//
// workload should return the commands of both versions. A machine in memory ignores dir, and a
// machine on disk needs a view, as for [RunOnDisk].
func RunUpgrade[Old, New rsm.Machine](t testing.TB, openOld func(dir string) (Old, error),
	openNew func(dir string) (New, error), workload func(*rand.Rand) []byte,
	views ...func(New) any) {
	t.Helper()
	s := newStateMachineTest(openNew, workload, views)
	s.needsDirectory = true
	s.openOldVersion = func(dir string) (rsm.Machine, error) { return openOld(dir) }
	s.run(t, 10)
}

func newStateMachineTest[M rsm.Machine](open func(string) (M, error),
	workload func(*rand.Rand) []byte,
	views []func(M) any) *stateMachineTest {
	return &stateMachineTest{
		workload:           workload,
		hasStateExtractors: len(views) > 0,
		openNewVersion:     func(dir string) (rsm.Machine, error) { return open(dir) },
		extractState: func(m rsm.Machine) any {
			if len(views) == 0 {
				return m
			}
			var all []any
			for _, view := range views {
				all = append(all, view(m.(M)))
			}
			return all
		},
	}
}

func (sub *stateMachineTest) run(t testing.TB, defaultSeeds uint64) {
	t.Helper()
	first, count, err := seedRangeFromEnv(defaultSeeds)
	if err != nil {
		t.Fatalf("rsmtest: %v", err)
	}
	// The seeds run one after another, in case the caller's functions share some variable.
	for i := range count {
		if f := sub.runSeed(first + i); f != nil {
			t.Fatalf("%s", formatFailure(first+i, f.name, f.detail))
		}
	}
}

func formatFailure(seed uint64, name, detail string) string {
	text := fmt.Sprintf("rsmtest: seed %d: %s: %s\nTo repeat it, set RSMTEST_SEED=%[1]d.", seed,
		name, detail)
	if name == failureNondeterminism {
		text += " The seed repeats the commands and faults, but not the machine's randomness."
	}
	return text
}

func seedRangeFromEnv(byDefault uint64) (first, count uint64, err error) {
	if text := os.Getenv("RSMTEST_SEED"); text != "" {
		if first, err = strconv.ParseUint(text, 10, 64); err != nil {
			return 0, 0, fmt.Errorf("RSMTEST_SEED is %q, which is not a number", text)
		}
		return first, 1, nil
	}
	if text := os.Getenv("RSMTEST_SEEDS"); text != "" {
		if count, err = strconv.ParseUint(text, 10, 64); err != nil || count == 0 {
			return 0, 0, fmt.Errorf("RSMTEST_SEEDS is %q, which is not a positive number", text)
		}
		return 1, count, nil
	}
	return 1, byDefault, nil
}
