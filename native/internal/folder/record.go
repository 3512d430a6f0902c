// Package folder stores the record by which a node bootstraps only once.
//
// The record is the file state/node-NUMBER.json. It has a subdirectory to itself, so that the keys
// and the settings can stay read-only. Its existence alone says that the node has belonged to a
// cluster. Its contents only help the node to find that cluster again, so a record that is damaged
// or has an unknown version still counts.
package folder

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/synodlab/synod/native/internal/safefile"
)

const (
	// StateDir is the subdirectory that holds the record.
	StateDir      = "state"
	recordVersion = 1
)

// A Record says that a node has belonged to a cluster. Any of its fields may be empty.
type Record struct {
	Version int `json:"version"`
	// DataDir is the absolute path at which the node's data was last seen.
	DataDir string `json:"data_dir,omitempty"`
	// Voters lists the last known voters, in the syntax of --peers. Configured is the value that
	// this flag had at the time.
	Voters     string `json:"voters,omitempty"`
	Configured string `json:"configured,omitempty"`
}

// RecordPath returns the path of a node's record in a folder.
func RecordPath(dir string, node int) string {
	return filepath.Join(dir, StateDir, fmt.Sprintf("node-%d.json", node))
}

// ReadRecord reads a record. It reports false only if the file is known not to exist.
func ReadRecord(path string) (r Record, exists bool, err error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return r, false, nil
	}
	// After `chmod 600`, a directory refuses every lookup, but can still be listed.
	if errors.Is(err, os.ErrPermission) && isUnlisted(path) {
		return r, false, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	if err == nil && r.Version != recordVersion {
		err = fmt.Errorf("unknown version %d", r.Version)
	}
	if err != nil {
		return Record{}, true, err
	}
	return r, true, nil
}

// isUnlisted reports whether a complete listing of its directory lacks a file.
func isUnlisted(path string) bool {
	entries, err := os.ReadDir(filepath.Dir(path))
	return err == nil && !slices.ContainsFunc(entries,
		func(e os.DirEntry) bool { return e.Name() == filepath.Base(path) })
}

// Write stores the record durably, and creates its subdirectory if necessary.
func (r Record) Write(path string) error {
	dir := filepath.Dir(path)
	if err := safefile.Mkdir(dir, 0o755); err == nil {
		// One start as root must not take the directory away from the service's user.
		safefile.CopyOwner(filepath.Dir(dir), dir)
	} else if !errors.Is(err, os.ErrExist) {
		return err
	}
	r.Version = recordVersion
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	return safefile.Replace(path, append(text, '\n'), 0o644)
}
