package storage

import (
	"bytes"

	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

// SideFiles writes the small metadata files in the data directory. None of them is needed for
// safety, so a write that fails is logged, and tried again at the next call of Set.
type SideFiles struct {
	cfg   *base.Config
	turn  *base.Turn
	log   *disk.Log
	files []*sideFile

	job     base.Job
	writing []sideWrite // belongs to the job while it runs
}

// sideFile holds the current and the desired content of one file. Nil content means that the file
// does not exist.
type sideFile struct {
	name            string
	written, wanted []byte
	due             bool // Set was called since the last write began
	failed          bool // the last write failed, and that was logged
}

type sideWrite struct {
	file    *sideFile
	content []byte
	err     error
}

func newSideFiles(cfg *base.Config, turn *base.Turn, log *disk.Log) *SideFiles {
	k := &SideFiles{cfg: cfg, turn: turn, log: log}
	k.job = base.Job{Kind: base.DiskJob, Work: k.runJob, Done: k.finishJob}
	return k
}

func (k *SideFiles) file(name string) *sideFile {
	for _, f := range k.files {
		if f.name == name {
			return f
		}
	}
	f := &sideFile{name: name}
	k.files = append(k.files, f)
	return f
}

// SetInitial records the content that a file had at startup.
func (k *SideFiles) SetInitial(name string, b []byte) {
	k.file(name).written = append([]byte{}, b...)
}

// Set sets the desired content of a file, which a later call of Work writes. Nil removes the file.
// The caller must not modify b.
func (k *SideFiles) Set(name string, b []byte) {
	f := k.file(name)
	f.wanted, f.due = b, true
}

// IsDurable reports whether the content last passed to Set is durable.
func (k *SideFiles) IsDurable(name string) bool {
	f := k.file(name)
	return bytes.Equal(f.written, f.wanted)
}

// Work starts writing in the background if any file differs from its desired content.
func (k *SideFiles) Work() {
	if k.job.Running() {
		return
	}
	for _, f := range k.files {
		if f.due && (!bytes.Equal(f.written, f.wanted) || (f.written == nil) != (f.wanted == nil)) {
			k.writing = append(k.writing, sideWrite{file: f, content: f.wanted})
		}
		f.due = false
	}
	if len(k.writing) > 0 {
		k.turn.Start(&k.job)
	}
}

func (k *SideFiles) runJob() {
	for i := range k.writing {
		if w := &k.writing[i]; w.content == nil {
			w.err = k.log.RemoveFile(w.file.name)
		} else {
			w.err = k.log.WriteFile(w.file.name, w.content)
		}
	}
}

func (k *SideFiles) finishJob() error {
	for _, w := range k.writing {
		f := w.file
		if w.err == nil {
			f.written = w.content
		} else if !f.failed {
			k.cfg.Logger.Warn("a file of the data directory cannot be written", "file", f.name,
				"err", w.err)
		}
		f.failed = w.err != nil
	}
	k.writing = nil
	return nil
}
