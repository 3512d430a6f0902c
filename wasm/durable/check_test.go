//go:build !wasm

package durable

import (
	"bytes"
	"encoding/gob"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/rsm"
)

// The interfaces must stay the same as those of package rsm.
var (
	_ Machine              = rsm.Machine(nil)
	_ rsm.Machine          = Machine(nil)
	_ versioned            = rsm.VersionedMachine(nil)
	_ rsm.VersionedMachine = interface {
		Machine
		versioned
	}(nil)
)

// A tally counts its commands. It makes the mistake that fault names, while faultyAt is in effect.
type tally struct {
	counts            map[string]int
	total             int `synod:"cache"`
	unsaved           int
	started           time.Time
	fault             string
	version, faultyAt int
}

func (m *tally) has(fault string) bool { return m.fault == fault && m.version == m.faultyAt }

func (m *tally) Version() int                         { return 1 }
func (m *tally) UseVersion(version int)               { m.version = version }
func (m *tally) VersionOf(command []byte) (int, bool) { return len(command) - 1, true }

func (m *tally) Apply(_ uint64, command []byte) []byte {
	m.counts[string(command)]++
	m.total++
	if m.has("omitted field") {
		m.unsaved++
	}
	if m.has("false cache") {
		return fmt.Append(nil, m.total)
	}
	if m.has("random state") {
		m.counts["random"] = rand.Int()
	}
	return nil
}

func (m *tally) Snapshot() io.WriterTo {
	var b bytes.Buffer
	switch {
	case m.fault == "stub":
		return strings.NewReader("{}")
	case m.has("gob"):
		_ = gob.NewEncoder(&b).Encode(m.counts)
	default:
		_ = json.NewEncoder(&b).Encode(m.counts)
	}
	return &b
}

func (m *tally) Restore(r io.Reader) error {
	switch {
	case m.has("gob"):
		return gob.NewDecoder(r).Decode(&m.counts)
	case m.has("empty Restore"):
		return nil
	case m.has("failing Restore"):
		return io.ErrNoProgress
	}
	return json.NewDecoder(r).Decode(&m.counts)
}

func workload(r *rand.Rand) []byte {
	return []byte([]string{"a", "b", "cc", "unknown", ""}[r.IntN(5)])
}

func TestCheckSnapshotsNamesEachMistakeAtEachVersion(t *testing.T) {
	for fault, want := range map[string]error{
		"none":            nil,
		"gob":             errUnstable,
		"empty Restore":   errRoundTrip,
		"failing Restore": io.ErrNoProgress,
		"omitted field":   errOmitted,
		"false cache":     errDiverged,
		"random state":    errDiverged,
		"stub":            errOmitted,
	} {
		for version := range 2 {
			err := CheckSnapshots(func() *tally {
				return &tally{counts: map[string]int{}, fault: fault, faultyAt: version,
					started: time.Unix(rand.Int64N(1e9), 0)}
			}, workload)
			require.ErrorIs(t, err, want, "%s at version %d", fault, version)
		}
	}
}

func TestCheckSnapshotsNeedsACommandThatChangesTheState(t *testing.T) {
	err := CheckSnapshots(func() *tally { return &tally{counts: map[string]int{}} },
		func(*rand.Rand) []byte { return []byte("unknown") })
	require.ErrorIs(t, err, errConstant)
}

func TestCheckSnapshotsShowsAStringThatJSONChanges(t *testing.T) {
	err := CheckSnapshots(func() *tally { return &tally{counts: map[string]int{}} },
		func(*rand.Rand) []byte { return []byte("né")[:2] })
	require.ErrorIs(t, err, errRoundTrip)
	require.ErrorContains(t, err, `{"n\\ufffd":1}`)
}

// A resettingTally forgets its version in Restore, and its results show the version.
type resettingTally struct{ tally }

func (m *resettingTally) Apply(slot uint64, command []byte) []byte {
	return fmt.Append(m.tally.Apply(slot, command), m.version)
}

func (m *resettingTally) Restore(r io.Reader) error {
	*m = resettingTally{}
	return m.tally.Restore(r)
}

func TestVersionIsAnnouncedAgainAfterRestore(t *testing.T) {
	newMachine := func() *resettingTally { return &resettingTally{tally{counts: map[string]int{}}} }
	require.NoError(t, CheckSnapshots(newMachine, workload))
}

func TestMachineOnDiskIsRefused(t *testing.T) {
	type onDisk struct{ rsm.DiskMachine }
	require.ErrorIs(t, CheckSnapshots(func() onDisk { return onDisk{} }, workload), errOnDisk)
}
