package plain

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/synodlab/synod/native/internal/engine"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// versionedStateMachine has the methods that rsm.VersionedMachine adds to a machine. The version in
// effect is the engine's feature level.
type versionedStateMachine interface {
	Version() int
	VersionOf(command []byte) (version int, known bool)
	UseVersion(version int)
}

// Check returns an error if the user's machine declares an impossible version.
func (m *Machine) Check() error {
	if m.versionedMachine != nil && m.versionedMachine.Version() != int(m.maxVersion) {
		return fmt.Errorf("rsm: the machine's Version is %d: use 0 to %d",
			m.versionedMachine.Version(), math.MaxUint16)
	}
	return nil
}

// Format implements base.Codec. It includes the version that the user's machine supports.
func (m *Machine) Format() base.Format {
	f := machineFormat
	f.Level = m.maxVersion
	return f
}

var _ base.LevelExplainer = Codec{}

// TooOld implements base.LevelExplainer.
func (Codec) TooOld(used, supported uint16, where string) error {
	return base.VersionError(fmt.Sprintf(
		"%s uses version %d of the machine, but the node's code supports only versions up to %d: deploy newer code",
		where, used, supported))
}

// effectiveMachineVersion returns the version of the user's data, which may be ahead of the log.
func (m *replicatedMetadata) effectiveMachineVersion() uint16 {
	return max(m.featureLevel, m.applied.machineVersion)
}

// activateMachineVersion passes the version in effect to the user's machine. If that version is too
// new, the engine stops before the next entry.
func (m *Machine) activateMachineVersion() {
	v := m.metadata.effectiveMachineVersion()
	if m.versionedMachine != nil && v <= m.maxVersion && m.fatalErr == nil {
		m.versionedMachine.UseVersion(int(v))
		m.activeVersion.Store(int32(m.metadata.featureLevel))
	}
}

// Admit returns nil once the version that a command needs is in effect, and raises the version if
// necessary. Any goroutine may call it.
func (m *Machine) Admit(ctx context.Context, n *engine.Node, command []byte) error {
	if m.versionedMachine == nil {
		return nil
	}
	v, known := m.versionedMachine.VersionOf(command)
	switch {
	case !known || v < 0 || v > int(m.maxVersion):
		return base.VersionError(fmt.Sprintf(
			"version %d of the machine, which this node runs, does not know the command",
			m.maxVersion))
	case v <= int(m.activeVersion.Load()):
		return nil
	}
	if err := raiseFeatureLevel(ctx, n, uint16(v)); err != nil {
		return fmt.Errorf("the command needs version %d of the machine: %w", v, err)
	}
	return nil
}

// raiseFeatureLevel raises the version in effect. It tries for a while, because a voter that has
// just started needs a moment to connect.
func raiseFeatureLevel(ctx context.Context, n *engine.Node, version uint16) error {
	const attempts, pause = 20, 100 * time.Millisecond
	for attempt := 1; ctx.Err() == nil; attempt++ {
		// The version may have risen in a slot that this node has not applied yet.
		if err := n.Read(ctx, nil); err != nil {
			return err
		}
		err := n.UseLevel(ctx, version)
		if errors.Is(err, base.ErrUnknownOutcome) {
			// Only the rise is in doubt. The caller's command has not been proposed.
			return fmt.Errorf("%w has confirmed that version", base.ErrNoLeader)
		}
		if !errors.Is(err, base.ErrOlderNode) || attempt == attempts {
			return err
		}
		if ended := n.Wait(ctx, nil, pause); ended != base.ErrTimeout {
			return fmt.Errorf("%w: %w", err, ended)
		}
	}
	return ctx.Err()
}
