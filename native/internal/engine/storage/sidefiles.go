package storage

import (
	"bytes"

	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// SideFiles writes the small metadata files in the data directory. No vote depends on
// them, so a write that fails is logged, and tried again at the next call of Set.
type SideFiles struct {
	cfg      *base.Config
	loopTurn *base.Turn
	dataDir  *disk.Log
	files    []*metadataFile

	rewriteDue bool

	writeJob     base.Job
	activeWrites []metadataFileWrite // belongs to the job while it runs
}

// metadataFile holds the current and the desired content of one file. Nil content means that the
// file does not exist.
type metadataFile struct {
	name                          string
	writtenContent, wantedContent []byte
	dirty                         bool // Set was called since the last write began
	writeFailed                   bool // the last write failed, and that was logged
}

type metadataFileWrite struct {
	file    *metadataFile
	content []byte
	err     error
}

func newSideFiles(cfg *base.Config, turn *base.Turn, log *disk.Log) *SideFiles {
	k := &SideFiles{cfg: cfg, loopTurn: turn, dataDir: log}
	k.writeJob = base.Job{Kind: base.DiskJob, Work: k.writeMetadataFiles,
		Done: k.onMetadataFilesWritten}
	return k
}

func (k *SideFiles) findOrAddMetadataFile(name string) *metadataFile {
	for _, f := range k.files {
		if f.name == name {
			return f
		}
	}
	f := &metadataFile{name: name}
	k.files = append(k.files, f)
	return f
}

// SetInitial records the content that a file had at startup.
func (k *SideFiles) SetInitial(name string, b []byte) {
	k.findOrAddMetadataFile(name).writtenContent = append([]byte{}, b...)
}

// rewriteAll makes Work write every file that should exist again.
func (k *SideFiles) rewriteAll() { k.rewriteDue = true }

// Set sets the desired content of a file, which a later call of Work writes. Nil removes the file.
// The caller must not modify b.
func (k *SideFiles) Set(name string, b []byte) {
	f := k.findOrAddMetadataFile(name)
	f.wantedContent, f.dirty = b, true
}

// IsDurable reports whether the content last passed to Set is durable.
func (k *SideFiles) IsDurable(name string) bool {
	return k.findOrAddMetadataFile(name).isWritten()
}

func (f *metadataFile) isWritten() bool {
	return bytes.Equal(f.writtenContent, f.wantedContent) &&
		(f.writtenContent == nil) == (f.wantedContent == nil)
}

// Work starts writing in the background if any file differs from its desired content.
func (k *SideFiles) Work() {
	if k.writeJob.Running() {
		return
	}
	for _, f := range k.files {
		if f.dirty && !f.isWritten() {
			k.activeWrites = append(k.activeWrites,
				metadataFileWrite{file: f, content: f.wantedContent})
		} else if k.rewriteDue && len(f.writtenContent) > 0 {
			k.activeWrites = append(k.activeWrites,
				metadataFileWrite{file: f, content: f.writtenContent})
		}
		f.dirty = false
	}
	k.rewriteDue = false
	if len(k.activeWrites) > 0 {
		k.loopTurn.Start(&k.writeJob)
	}
}

func (k *SideFiles) writeMetadataFiles() {
	for i := range k.activeWrites {
		if w := &k.activeWrites[i]; w.content == nil {
			if err := k.dataDir.RemoveFile(w.file.name); !disk.Missing(err) {
				w.err = err
			}
		} else {
			w.err = k.dataDir.WriteFile(w.file.name, w.content)
		}
	}
}

func (k *SideFiles) onMetadataFilesWritten() error {
	for _, w := range k.activeWrites {
		f := w.file
		if w.err == nil {
			f.writtenContent = w.content
		} else if !f.writeFailed {
			k.cfg.Logger.Warn("a file of the data directory cannot be written", "file", f.name,
				"err", w.err)
		}
		f.writeFailed = w.err != nil
	}
	k.activeWrites = nil
	return nil
}
