package storage

import (
	"bytes"
	"errors"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// SideFiles owns the small files in the data directory, which package datafile lists. It knows what
// each file holds and what it should hold, and writes it in the background until the two agree. No
// vote depends on these files, so a failed write is only logged. While the device is failing,
// package disk refuses each retry before it has changed anything.
type SideFiles struct {
	cfg      *base.Config
	loopTurn *base.Turn
	dataDir  *disk.Log
	files    []*metadataFile

	rewriteDue bool
	retryAt    paxos.Time

	writeJob     base.Job
	activeWrites []metadataFileWrite // belongs to the job while it runs
}

// metadataFile holds the current and the desired content of one file. Nil content means that the
// file does not exist.
type metadataFile struct {
	name                          string
	writtenContent, wantedContent []byte
	writeFailed                   bool // the last write failed, so the content is unknown
}

type metadataFileWrite struct {
	file    *metadataFile
	content []byte
	err     error
}

func newSideFiles(cfg *base.Config, turn *base.Turn, log *disk.Log) *SideFiles {
	k := &SideFiles{cfg: cfg, loopTurn: turn, dataDir: log}
	k.writeJob = base.Job{
		Kind: base.DiskJob,
		Work: k.writeMetadataFiles,
		Done: k.onMetadataFilesWritten,
	}
	return k
}

func (s *SideFiles) findOrAddMetadataFile(name string) *metadataFile {
	for _, f := range s.files {
		if f.name == name {
			return f
		}
	}
	f := &metadataFile{name: name}
	s.files = append(s.files, f)
	return f
}

// Load reads a file at startup. Even an unreadable file then stays as it is until Set is called.
// Package disk logs any error other than a missing file.
func (s *SideFiles) Load(name string) ([]byte, error) {
	b, err := s.dataDir.ReadFile(name)
	if !disk.Missing(err) {
		f := s.findOrAddMetadataFile(name)
		f.writtenContent = append([]byte{}, b...)
		f.wantedContent = f.writtenContent
	}
	return b, err
}

// LoadFacts is like Load, for a file in the form of EncodeFacts. A damaged file exists but has no
// data. One that was copied from another directory counts as missing.
func LoadFacts[T any](k *SideFiles, name string) (data T, exists bool) {
	b, err := k.Load(name)
	if err != nil {
		return data, !disk.Missing(err)
	}

	data, err = DecodeFacts[T](k.dataDir.ID(), b)
	if err != nil {
		k.cfg.Logger.Warn("ignoring the content of a file in the data directory", "file", name,
			"err", err)
	}
	return data, !errors.Is(err, errOtherDisk)
}

// rewriteAll makes Work write every file that should exist again.
func (s *SideFiles) rewriteAll() { s.rewriteDue = true }

// Set sets the desired content of a file, which a later call of Work writes. Nil removes the file.
// The caller must not modify b.
func (s *SideFiles) Set(name string, b []byte) { s.findOrAddMetadataFile(name).wantedContent = b }

// WriteNow is like Set, but makes the first attempt at once. It blocks, so it is only for startup.
func (s *SideFiles) WriteNow(name string, b []byte) error {
	s.Set(name, b)
	err := s.dataDir.WriteFile(name, b)
	s.noteResult(metadataFileWrite{s.findOrAddMetadataFile(name), b, err})
	return err
}

// IsDurable reports whether the content last passed to Set is durable.
func (s *SideFiles) IsDurable(name string) bool {
	return s.findOrAddMetadataFile(name).isWritten()
}

func (f *metadataFile) isWritten() bool {
	sameExistence := (f.writtenContent == nil) == (f.wantedContent == nil)
	return !f.writeFailed && sameExistence && bytes.Equal(f.writtenContent, f.wantedContent)
}

// Retry makes the next call of Work repeat failed writes without the usual pause.
func (s *SideFiles) Retry() { s.retryAt = 0 }

// Work starts writing in the background if any file differs from its desired content.
func (s *SideFiles) Work() {
	if s.writeJob.Running() {
		return
	}

	for _, f := range s.files {
		due := !f.isWritten() || (s.rewriteDue && len(f.wantedContent) > 0)
		pauses := f.writeFailed && s.loopTurn.Now < s.retryAt
		if due && !pauses {
			s.activeWrites = append(s.activeWrites,
				metadataFileWrite{file: f, content: f.wantedContent})
		}
	}
	s.rewriteDue = false

	if len(s.activeWrites) > 0 {
		s.loopTurn.Start(&s.writeJob)
	}
}

func (s *SideFiles) writeMetadataFiles() {
	for i := range s.activeWrites {
		w := &s.activeWrites[i]
		if w.content != nil {
			w.err = s.dataDir.WriteFile(w.file.name, w.content)
		} else if err := s.dataDir.RemoveFile(w.file.name); !disk.Missing(err) {
			w.err = err
		}
	}
}

func (s *SideFiles) onMetadataFilesWritten() error {
	for _, w := range s.activeWrites {
		s.noteResult(w)
	}
	s.activeWrites = nil
	return nil
}

func (s *SideFiles) noteResult(w metadataFileWrite) {
	f := w.file
	if w.err == nil {
		f.writtenContent = w.content
		f.writeFailed = false
		return
	}

	if !f.writeFailed {
		s.cfg.Logger.Warn("a file of the data directory cannot be written", "file", f.name,
			"err", w.err)
	}
	f.writeFailed = true
	s.retryAt = s.loopTurn.Now + base.StatusPeriod
}
