package backup

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/plain"
	"github.com/synodlab/synod/native/internal/engine/storage"
)

// Restore creates the data directory of a new group from a backup. The node that c describes is the
// only voter.
func Restore(ctx context.Context, c base.Config, r *Reader) error {
	last, state, err := plain.Detach(r.Slot, r)
	if err != nil && (r.err == nil || r.err == io.EOF) {
		return fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	if err != nil {
		return err
	}
	return populateRestoreTarget(&c, checkSafeToOverwrite, func(t restoreTarget) error {
		return t.bootstrap(ctx, c, last, bufio.NewReader(state))
	})
}

// A Survivor is a data directory from which a new group can be founded.
type Survivor struct {
	*storage.Survivor
	plain.Facts
	files disk.FS
}

// ReadSurvivor reads the directory of a stopped node without its machine. It uses Dir, Files, Env
// and Logger from c. If Files is nil, the directory is not modified.
func ReadSurvivor(c base.Config) (s *Survivor, err error) {
	if c.Files == nil {
		c.Files, err = storage.SurvivorFiles(c.Dir)
		if err != nil {
			return nil, err
		}
	}
	m := plain.NewInspector()
	found, err := storage.ReadSurvivor(c, m)
	if err != nil {
		return nil, err
	}
	return &Survivor{found, m.Facts(), c.Files}, nil
}

// A recoveryPlan says which group Finish must found from the copy of a survivor.
type recoveryPlan struct {
	Node    paxos.NodeID `json:"node"`
	Cluster string       `json:"cluster"`
	Slot    paxos.Slot   `json:"slot"`
	Chosen  paxos.Slot   `json:"chosen"` // the later slots hold only votes
}

// checkCopyComplete returns an error unless the copy has yielded as much as the survivor itself.
func (p *recoveryPlan) checkCopyComplete(s *storage.Survivor) error {
	if s.Slot() < p.Slot {
		return fmt.Errorf("only slot %d of %d was reached: %s", s.Slot(), p.Slot, s.Damage)
	}
	return nil
}

// configForCopiedSurvivor returns the configuration for reading the copy of a survivor in the
// directory of c.
func (t restoreTarget) configForCopiedSurvivor(c *base.Config) base.Config {
	return base.Config{Dir: c.Dir, Files: copiedSurvivorFS{t}, Env: c.Env, Logger: c.Logger}
}

// Recover creates a data directory in which Finish founds a new group with the state of s. The node
// that c describes is the only voter.
func Recover(ctx context.Context, c base.Config, s *Survivor) error {
	p := recoveryPlan{Node: c.Node, Cluster: c.Cluster, Slot: s.Slot(), Chosen: s.Chosen}
	return populateRestoreTarget(&c, checkSafeToOverwrite, func(t restoreTarget) error {
		if err := copyDirectory(ctx, s.files, copiedSurvivorFS{t}, c.Logger); err != nil {
			return err
		}

		// Read the copy back, because the operator may delete the survivor next.
		again, err := ReadSurvivor(t.configForCopiedSurvivor(&c))
		if err == nil {
			err = p.checkCopyComplete(again.Survivor)
		}
		if errors.Is(err, storage.ErrNothingReadable) { // its advice would give up on the survivor
			err = errors.New("it holds nothing readable")
		}
		if err != nil {
			return fmt.Errorf(
				"the copy of the survivor is incomplete, so check both disks and repeat the restore: %w",
				err)
		}

		text, _ := json.Marshal(p) // it cannot fail for this type
		if err := t.writeFile(datafile.SurvivorPrefix+datafile.Restoring, text); err != nil {
			return err
		}
		return errors.Join(
			t.Rename(datafile.SurvivorPrefix+datafile.Restoring, datafile.Restoring),
			t.SyncDir())
	})
}

// ErrInterrupted reports a directory that a restore has not completed.
var ErrInterrupted = errors.New("a restore into it was interrupted: repeat the restore")

// Finish must be called before a node opens its data directory. If Recover made the directory,
// Finish replays the survivor into the user's machine and founds the group. The node then restores
// that machine from the group's first snapshot. After a crash or an error, call Finish again.
func Finish(c base.Config, user plain.UserMachine) error {
	t, err := openRestoreTarget(&c)
	if err != nil {
		return err
	}
	if err := t.claimNames(&c); err != nil {
		return err
	}
	if s, err := t.detectRestoreStage(); err != nil || s == stageEmptyDir || s == stageOccupiedDir {
		return err
	}

	lock, err := t.FS.Lock()
	if err != nil {
		return err
	}
	defer lock.Close()

	switch s, failure := t.detectRestoreStage(); {
	case failure != nil:
		return failure
	case s == stageRestoreInterrupted:
		err = ErrInterrupted
	case s == stageStoreWritten:
		return nil // the engine refuses the directory of a key-value store
	case s == stageSurvivorCopied:
		err = t.bootstrapFromSurvivor(c, plain.New(user))
	case s == stageBootstrapped:
		err = t.checkStateSafeToOverwrite(plain.New(user))
	}
	if errors.As(err, new(*base.MismatchError)) {
		return err // it names the directory
	}
	if err != nil {
		return fmt.Errorf("data directory %s: %w", c.Dir, err)
	}

	return t.removeTemporaryFiles()
}

// ErrMachineNotEmpty reports that a backup would overwrite the files of a machine on disk.
var ErrMachineNotEmpty = errors.New(
	"it was restored from a backup, which would overwrite the data that the machine already holds: move the machine's files away")

// checkStateSafeToOverwrite returns an error if the group's first snapshot must not replace the
// state of m, which may be the only copy of the commands since the backup.
func (t restoreTarget) checkStateSafeToOverwrite(m *plain.Machine) error {
	// After a recovery, the snapshot was taken from this very machine.
	if plan, err := t.ReadFile(datafile.Restoring); err != nil || len(plan) > 0 || !m.OnDisk() {
		return err
	}
	held, err := m.Attach(paxos.DiskID{})
	if err == nil && !held.Empty {
		return ErrMachineNotEmpty
	}
	return err
}

func (t restoreTarget) bootstrapFromSurvivor(c base.Config, m *plain.Machine) error {
	var p recoveryPlan
	text, err := t.ReadFile(datafile.Restoring)
	if err = errors.Join(err, json.Unmarshal(text, &p)); err != nil {
		return fmt.Errorf("reading %s: %w", datafile.Restoring, err)
	}
	if p.Node != c.Node || p.Cluster != c.Cluster {
		return storage.OtherOwnerError(&c, p.Node, p.Cluster)
	}

	old := t.configForCopiedSurvivor(&c)
	m.ExpectVotesAfter(p.Chosen)
	s, err := storage.ReadSurvivor(old, m)
	if err == nil {
		err = p.checkCopyComplete(s)
	}
	if err != nil {
		return fmt.Errorf("replaying the survivor (a machine on disk needs the survivor's files): %w",
			err)
	}

	if err := t.removeMatchingFiles(logFilePattern, manifestPattern); err != nil {
		return err
	}
	last, state := m.Detached()
	if m.OnDisk() {
		state = storage.TakenOver{WriterTo: state}
	}
	return t.bootstrap(context.Background(), c, last, state)
}
