package durable

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/synodlab/synod/wasm/durable/fields"
)

const checkedCommands = 300

var (
	errRoundTrip = errors.New(
		"the snapshot is different after Restore; Restore must replace the whole state, equal states must give equal bytes, and strings in JSON must be UTF-8")
	errDiverged = errors.New(
		"a restored machine executes the command differently; Snapshot must write the whole state, and Apply must be deterministic")
	errOmitted = errors.New(
		"a snapshot would lose data; save and restore it, or mark it as a cache with the struct tag `" + fields.CacheTag + "`")
	errConstant = errors.New(
		"no command has changed the snapshot; Snapshot must write the whole state, and the workload must include commands that change it")
)

// CheckSnapshots tests that a machine's equal states give equal snapshot bytes, and that a restored
// machine has the same fields as the original, and continues like it. Call it from a test, with the
// same arguments as rsmtest.Run.
//
// It takes a few hundred commands from workload, and restores a snapshot before each. It does so
// once for every version that those commands need.
func CheckSnapshots[M Machine](newMachine func() M, workload func(*rand.Rand) []byte) error {
	c := checker{start: func() *instance { return newInstance(newMachine()) }}
	probe := c.start()
	if _, err := probe.version(); err != nil {
		return err
	}
	random := rand.New(rand.NewPCG(1, 1))
	versions := map[int]bool{}
	for range checkedCommands {
		command := bytes.Clone(workload(random))
		if version, supported := probe.versionOf(command); supported {
			versions[version] = true
			c.commands = append(c.commands, command)
		}
	}
	for _, version := range slices.Sorted(maps.Keys(versions)) {
		if err := c.run(version); err != nil {
			return err
		}
	}
	if !c.changed {
		return errConstant
	}
	return nil
}

type checker struct {
	start    func() *instance
	commands [][]byte
	changed  bool // some command has changed the snapshot
}

// run checks the commands that a version allows, on a new machine.
func (c *checker) run(version int) error {
	original := c.start()
	for i, command := range c.commands {
		if needed, _ := original.versionOf(command); needed > version {
			continue
		}
		if err := c.step(original, version, uint64(i+1), command); err != nil {
			return fmt.Errorf("at version %d, slot %d, command %.100q: %w",
				version, i+1, command, err)
		}
	}
	return nil
}

// step applies a command both to a machine and to a copy that was restored from its snapshot.
func (c *checker) step(original *instance, version int, slot uint64, command []byte) error {
	before, err := original.snapshot(version)
	if err != nil {
		return err
	}
	restored := c.start()
	if err := restored.restore(version, before); err != nil {
		return fmt.Errorf("cannot restore the snapshot: %w", err)
	}
	if err := expectSnapshot(restored.machine, before, errRoundTrip); err != nil {
		return err
	}
	if names := omittedFields(original.summarize(version), restored.summarize(version)); len(names) > 0 {
		return fmt.Errorf("in %s, %w", strings.Join(names, ", "), errOmitted)
	}
	want := bytes.Clone(original.machine.Apply(slot, bytes.Clone(command)))
	if got := restored.machine.Apply(slot, bytes.Clone(command)); !bytes.Equal(got, want) {
		return fmt.Errorf("%w: the result is %.100q instead of %.100q", errDiverged, got, want)
	}
	after, err := original.snapshot(version)
	if err != nil {
		return err
	}
	c.changed = c.changed || !bytes.Equal(before, after)
	return expectSnapshot(restored.machine, after, errDiverged)
}

// expectSnapshot wraps the error mismatch unless the machine's snapshot is want.
func expectSnapshot(m Machine, want []byte, mismatch error) error {
	got, err := writeSnapshot(m)
	if err != nil {
		return err
	}
	return compareSnapshots(want, got, mismatch)
}
