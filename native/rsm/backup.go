package rsm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/synodlab/synod/native/internal/engine/backup"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/storage"
)

// Backup writes the machine's state to w, with every command that returned, on any node, before
// Backup was called. Like Read, it needs a leader. It first writes a snapshot to the data
// directory, so commands continue however slow w is. After an error, discard the output.
//
// While this node's state is known to be wrong, Backup copies the backup of a sound peer instead,
// and fails with [ErrNoLeader] if there is none.
func (g *Group) Backup(ctx context.Context, w io.Writer) error {
	// If the node finds out only during the backup, w may already have a part of the wrong state.
	if g.engine.CheckState() == nil {
		return g.backUpHere(ctx, w)
	}
	forwarded := g.openBackupAtSoundPeer(ctx)
	if forwarded == nil {
		return cmp.Or(ctx.Err(), g.backUpHere(ctx, w))
	}
	defer forwarded.Close()
	if _, err := io.Copy(w, forwarded); err != nil {
		return classifyError(fmt.Errorf("rsm: copying the backup of a peer: %w", err), ErrStorage)
	}
	return nil
}

func (g *Group) backUpHere(ctx context.Context, w io.Writer) error {
	return classifyError(backup.Write(ctx, g.engine, g.cfg, w), ErrStorage)
}

// Restore creates c.Dir as the data directory of a new group, from a backup that may be compressed
// with gzip. Call it for one node only, and then Open that node, which is the only voter. Start the
// other nodes with empty directories, with Join and all nodes in Peers, and add them with
// [Group.Add].
//
// Each call creates a separate group, whose nodes refuse those of any other. Its slots resume at
// a number that is taken from the clock, above all that the old group or an earlier restore has
// used, so fencing tokens keep rising. That number needs up to 52 bits.
//
// If the node meets another group of the same name before it has a second voter or has run for a
// day, its requests fail with [ErrNoLeader] until you run `synod member keep`.
//
// The error wraps [ErrInvalid] if c.Dir is not empty, or if r is not a complete and intact backup.
// If Restore is interrupted, repeat it.
func Restore(ctx context.Context, c Config, r io.Reader) error {
	cfg, err := c.engineConfig()
	if err != nil {
		return classifyError(err, ErrInvalid)
	}
	checked, err := backup.NewReader(r)
	if err == nil {
		err = backup.Restore(ctx, *cfg, checked)
	}
	if err != nil {
		return classifyRestoreError(fmt.Errorf("rsm: %w", err))
	}
	return nil
}

// Recover is like [Restore], but takes the state from the data directory of a stopped node, which
// it does not modify. Use it when a group has lost a majority of its disks. A command that only
// those disks had stored is lost, and no node of the old group may run again.
//
// The first Open of c.Dir completes the recovery. If the machine is a [DiskMachine], pass Open the
// one that belongs to the survivor. Where it contradicts the last votes in the survivor's log,
// those votes are dropped.
//
// The error wraps [ErrInvalid] if the survivor is known to lack commands, because it is damaged
// or had never caught up. `synod restore --survivor` lets you accept that loss too. Both refuse
// a survivor whose state was found to differ from the majority's, until you delete its file
// DIVERGED.
func Recover(ctx context.Context, c Config, survivor string) error {
	cfg, err := c.engineConfig()
	if err != nil {
		return classifyError(err, ErrInvalid)
	}
	s, err := backup.ReadSurvivor(base.Config{Dir: survivor, Logger: c.Logger})
	const advice = "use another directory, or accept the loss with `synod restore --survivor`"
	switch {
	case err != nil:
	case s.Damage != "":
		err = fmt.Errorf("%w: it is damaged (%s): %s", ErrInvalid, s.Damage, advice)
	case s.Partial:
		err = fmt.Errorf("%w: it had never caught up with its group: %s", ErrInvalid, advice)
	default:
		err = backup.Recover(ctx, *cfg, s)
	}
	if err != nil {
		return classifyRestoreError(fmt.Errorf("rsm: recovering from %s: %w", survivor, err))
	}
	return nil
}

// classifyRestoreError distinguishes the wrong input for a new group from a failure of the disk.
func classifyRestoreError(err error) error {
	for _, wrong := range [...]error{
		backup.ErrInvalid, backup.ErrNotEmpty,
		backup.ErrMachineNotEmpty, storage.ErrOtherMachine, fs.ErrNotExist,
	} {
		if errors.Is(err, wrong) {
			return classifyError(err, ErrInvalid)
		}
	}
	return classifyError(err, ErrStorage)
}
