package play

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"

	"github.com/synodlab/synod/native/internal/datafile"
)

// A fault is the harm that a step does to one node.
type fault struct {
	hitsLeader bool // otherwise it hits a follower
	inject     func(*step) error
}

// faults holds the fault of each step, by the step's name.
var faults = map[string]fault{
	"kill":   {true, (*step).kill},
	"freeze": {true, (*step).freeze},
	"damage": {false, (*step).damage},
	"wipe":   {false, (*step).wipe},
}

// reportsDamage matches the metrics of a node that has found a damaged file since it started.
var reportsDamage = regexp.MustCompile(`(?m)^synod_damage_found_total [1-9]`)

func (s *step) kill() error { return s.cluster.killNode(s.victim) }

func (s *step) freeze() error { return s.cluster.setFrozen(s.victim, true) }

func (s *step) wipe() error {
	if err := s.kill(); err != nil {
		return err
	}
	if err := os.RemoveAll(nodeDataDir(s.cluster.dir, s.victim.id)); err != nil {
		return err
	}
	s.cluster.evidence.noteFault(s.victim, fmt.Sprintf("the data directory of node %d is deleted",
		s.victim.id))
	return nil
}

// damage overwrites the step's first write in the victim's log. It kills the node first, because a
// running node would repair the file from its memory, and only at its next pass over its files.
func (s *step) damage() error {
	if err := s.kill(); err != nil {
		return err
	}
	dir := nodeDataDir(s.cluster.dir, s.victim.id)
	key := []byte(s.writer.prefix)
	segments, err := fs.Glob(os.DirFS(dir), datafile.SegmentPrefix+"*")
	if err != nil {
		return err
	}
	for _, name := range segments {
		content, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return err
		}
		if at := bytes.Index(content, key); at >= 0 {
			return s.damageFile(name, at, len(key))
		}
	}
	return fmt.Errorf("the log of node %d has no write to damage", s.victim.id)
}

func (s *step) damageFile(name string, at, length int) error {
	s.update(func(r *StepReport) { r.File = name })
	path := filepath.Join(nodeDataDir(s.cluster.dir, s.victim.id), name)
	if err := overwrite(path, at, make([]byte, length)); err != nil {
		return err
	}
	s.cluster.evidence.noteFault(s.victim, fmt.Sprintf(
		"the file %s of node %d is damaged: a confirmed write in it is overwritten with zeros",
		name, s.victim.id))
	return nil
}

func overwrite(name string, at int, content []byte) error {
	file, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = file.WriteAt(content, int64(at))
	return errors.Join(err, file.Close())
}

// revive lets the victim run again, with whatever is left on its disk.
func (s *step) revive() error {
	return errors.Join(s.cluster.setFrozen(s.victim, false), s.cluster.startNode(s.victim))
}
