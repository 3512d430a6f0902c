package rsm

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// versionedMachine is a machine whose commands are the versions that they need. It returns the
// version in effect.
type versionedMachine struct {
	Machine
	version, activeVersion int
}

func newVersionedMachine(version int) *versionedMachine {
	return &versionedMachine{Machine: new(listMachine), version: version}
}

func (m *versionedMachine) Version() int     { return m.version }
func (m *versionedMachine) UseVersion(v int) { m.activeVersion = v }

func (m *versionedMachine) VersionOf(command []byte) (int, bool) {
	v, err := strconv.Atoi(string(command))
	return v, err == nil
}

func (m *versionedMachine) Apply(slot uint64, command []byte) []byte {
	return fmt.Appendf(m.Machine.Apply(slot, command), " at %d", m.activeVersion)
}

func TestStateMachineVersionRisesOnlyWhenNeededAndSupportedByAllVoters(t *testing.T) {
	t.Parallel()
	r := newMemCluster(t, 3)
	deploy := func(node, version int) {
		r.stop(node)
		r.mustOpen(node, newVersionedMachine(version))
		r.leader()
	}
	r.mustOpen(1, newVersionedMachine(2))
	r.mustOpen(2, newVersionedMachine(2))
	r.mustOpen(3, newVersionedMachine(1))
	require.Equal(t, "1 at 0", r.do(1, "0"))
	require.Equal(t, "2 at 1", r.do(1, "1"))
	for node, command := range map[int]string{1: "2", 2: "unknown", 3: "2"} {
		_, err := r.groups[node].Do(t.Context(), []byte(command))
		require.ErrorIs(t, err, ErrVersion)
	}
	deploy(3, 2)
	require.Equal(t, "3 at 1", r.do(3, "1"))
	deploy(3, 1) // a rollback is still possible
	deploy(3, 2)
	require.Equal(t, "4 at 2", r.do(3, "2"))
	require.Equal(t, 2, r.groups[3].Status().Version)

	crashed := r.disks[3].Copy()
	r.stop(3)
	r.disks[3] = crashed
	old := newVersionedMachine(1)
	require.ErrorIs(t, r.tryOpen(3, old), ErrVersion)
	require.NotContains(t, old.Machine.(*listMachine).lines, "2")
	require.ErrorIs(t, r.tryOpen(3, new(listMachine)), ErrVersion)
	require.ErrorContains(t, r.tryOpen(3, newVersionedMachine(1<<16)), "use 0 to 65535")
}

// resettingMachine forgets its version in Restore, as a machine does that begins with *m = *New().
type resettingMachine struct {
	*versionedMachine
	restored bool
}

func (m *resettingMachine) Restore(r io.Reader) error {
	m.activeVersion = 0
	m.restored = true
	return m.Machine.Restore(r)
}

func TestVersionIsAnnouncedAgainAfterRestore(t *testing.T) {
	t.Parallel()
	r := newMemCluster(t, 1)
	r.mustOpen(1, newVersionedMachine(1))
	require.Equal(t, "1 at 1", r.do(1, "1"))
	require.NoError(t, r.groups[1].engine.Rewrite(t.Context())) // takes a snapshot
	r.stop(1)

	m := &resettingMachine{versionedMachine: newVersionedMachine(1)}
	r.mustOpen(1, m)
	require.Equal(t, "2 at 1", r.do(1, "1"))
	require.True(t, m.restored)
}

// slotReporter returns the slot of each command. If it is faulty, its third result is wrong.
type slotReporter struct {
	listMachine
	faulty bool
}

func (m *slotReporter) Apply(slot uint64, command []byte) []byte {
	if string(m.listMachine.Apply(slot, command)) == "3" && m.faulty {
		return nil
	}
	return fmt.Append(nil, slot)
}

func TestDivergentReplicaResultsAreReportedWithTheirSlot(t *testing.T) {
	t.Parallel()
	for version := range 2 {
		t.Run(fmt.Sprint("version ", version), func(t *testing.T) {
			t.Parallel()
			r := newMemCluster(t, 3)
			for node := 1; node <= 3; node++ {
				var m Machine = &slotReporter{faulty: node == 3}
				if version > 0 {
					m = &versionedMachine{Machine: m, version: version}
				}
				r.mustOpen(node, m)
			}
			var slots []string
			for range 5 {
				slots = append(slots, strings.Fields(r.do(1, "1"))[0])
			}
			for node := 1; node <= 3; node++ {
				r.eventually(func() bool {
					return strings.Contains(r.healthMessages(node),
						"and 3 differ in slot "+slots[2]+":")
				})
				require.NotContains(t, r.healthMessages(node), "nodes 1 and 2 differ")
			}
			r.eventually(func() bool { return r.groups[3].Read(t.Context(), func() {}) != nil })
			require.Contains(t, r.healthMessages(3), "differ")
			require.Error(t, r.groups[3].backUpHere(t.Context(), io.Discard))
		})
	}
}
