package datafile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file protects other people's files that happen to have one of a node's names.

// A Directory is the part of disk.FS that renames files.
type Directory interface {
	List() ([]string, error)
	Rename(old, new string) error
	SyncDir() error
}

// SetAside durably gives a file an unused name that begins with ForeignPrefix, and returns it.
func SetAside(dir Directory, name string) (string, error) {
	taken, err := dir.List()
	if err != nil {
		return "", err
	}

	aside := ForeignPrefix + name
	for n := 2; slices.Contains(taken, aside); n++ {
		aside = fmt.Sprintf("%s%d-%s", ForeignPrefix, n, name)
	}

	if err := dir.Rename(name, aside); err != nil {
		return "", err
	}
	return aside, dir.SyncDir()
}

// ClaimNames must be called before anything is written to dir, whose path is given. Unless a node
// has its data there, it sets aside each file of somebody else for whose name needs returns true.
//
// It takes no lock, because even the file Lock may be somebody else's. That is safe, since it
// recognizes the files that a simultaneous first start writes.
func ClaimNames(dir Directory, path string, needs func(name string) bool, log *slog.Logger) error {
	if !LacksManifest(path) {
		return nil
	}
	names, err := dir.List()
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}

	foreign, err := foreignFiles(path, names, needs)
	if err != nil {
		return err
	}
	for _, name := range foreign {
		aside, err := SetAside(dir, name)
		if errors.Is(err, fs.ErrNotExist) { // a simultaneous start was faster
			continue
		}
		if err != nil {
			return fmt.Errorf("renaming the foreign file %s: %w", name, err)
		}
		if log != nil {
			log.Warn("renamed a file that Synod did not create, because Synod needs its name",
				"dir", path, "file", name, "renamed", aside)
		}
	}
	return nil
}

// foreignFiles returns those of the needed names whose files no node has written.
func foreignFiles(path string, names []string, needs func(string) bool) ([]string, error) {
	// The copy of a survivor is data too. Its marker must stay, even if the plan in it is damaged.
	if slices.Contains(names, Restoring) && slices.Contains(names, SurvivorPrefix+Manifest) {
		return nil, nil
	}

	var foreign []string
	wasLocked := false
	for _, name := range names {
		if !needs(name) {
			continue
		}

		own, err := mayBeOwn(filepath.Join(path, name))
		switch {
		case errors.Is(err, fs.ErrNotExist): // a simultaneous start has removed it
		case err != nil:
			return nil, err
		case !own:
			foreign = append(foreign, name)
		case IsData(name):
			return nil, nil // only the manifest is lost, so the other files are the node's too
		case name == Lock:
			wasLocked = true
		}
	}

	// Where a node has run, an unrecognizable log or snapshot is more likely damaged than foreign.
	if wasLocked && slices.ContainsFunc(foreign, IsData) {
		return nil, nil
	}
	return foreign, nil
}

const (
	// magic begins the manifest, and every segment, summary and snapshot.
	magic      = "synod"
	blockBytes = 4096

	// SegmentMagic begins every segment.
	SegmentMagic = "synodlg1"
	// maxSegmentGap is far more than the number of consecutive segments that damage hides, and far
	// less than a date.
	maxSegmentGap = 1000
)

// MayBeDamagedSegment reports whether a file that has a segment's name, but no valid header, may
// belong to the log. head holds its first bytes, and number is the one in its name. newest is the
// highest number that the log is known to have reached.
//
// A segment gets its name only once its header is durable, so it is never found half created.
func MayBeDamagedSegment(head []byte, size int64, number, newest uint64) bool {
	// The content cannot tell an empty log-20261231 from a truncated segment, but the number can.
	if number > newest+maxSegmentGap {
		return false
	}

	// Damage changes either the first bytes or the size.
	head = head[:min(len(head), len(SegmentMagic))]
	return size%blockBytes == 0 || strings.HasPrefix(SegmentMagic, string(head))
}

// lockContent matches a process ID, or what a power cut leaves of it.
var lockContent = regexp.MustCompile(`^[\d\x00]{0,10}\n?$`)

// mayBeOwn reports whether a file in a directory without a manifest may be a node's data, or the
// remains of an interrupted first start.
func mayBeOwn(path string) (bool, error) {
	name := filepath.Base(path)
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return false, err
	}

	// An unreadable file may be a damaged part of the log, or locked. Opening the log reports that.
	ownIfUnreadable := IsData(name) || name == Lock || name == Restoring
	if IsSegment(name) {
		ownIfUnreadable = MayBeDamagedSegment(nil, 0, segmentNumber(name), 0)
	}
	file, err := os.Open(path)
	if err != nil {
		return ownIfUnreadable, nil
	}
	defer file.Close()

	content := bufio.NewReaderSize(file, blockBytes)
	head, err := content.Peek(blockBytes)
	if err != nil && err != io.EOF {
		return ownIfUnreadable, nil
	}
	hasMagic := bytes.HasPrefix(head, []byte(magic))

	switch {
	case name == Lock:
		return lockContent.Match(head), nil
	case name == Addresses:
		// A node that has lost its log still finds its cluster through this file.
		return bytes.Contains(head, []byte(`"version"`)) && bytes.Contains(head, []byte(`"nodes"`)), nil
	case IsSegment(name):
		isIntact := bytes.HasPrefix(head, []byte(SegmentMagic))
		return isIntact || MayBeDamagedSegment(head, info.Size(), segmentNumber(name), 0), nil
	case name == Restoring:
		isPlan := bytes.HasPrefix(head, []byte(`{"node":`)) && bytes.Contains(head, []byte(`"slot":`))
		return len(head) == 0 || isPlan, nil
	case IsData(name), name == Probe, name == NextSegment, name == Manifest+UnfinishedSuffix:
		return hasMagic || isBlank(content), nil
	}
	return false, nil // a node writes its other files only after the manifest
}

// segmentNumber returns the number in a segment's name, or the largest number if that overflows.
func segmentNumber(name string) uint64 {
	number, _ := strconv.ParseUint(strings.TrimPrefix(name, SegmentPrefix), 10, 64)
	return number
}

// isBlank reports whether r holds only zeros, like a file whose space has only been reserved.
func isBlank(r io.ByteReader) bool {
	for {
		b, err := r.ReadByte()
		if b != 0 || err != nil {
			return err == io.EOF
		}
	}
}
