package node

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/peer"
	"github.com/synodlab/synod/native/internal/rsm/storage"
)

// A Directory is what the data directory of a node holds, as Examine finds it.
type Directory struct {
	Path    string `json:"directory"`
	InUse   bool   `json:"in_use"`            // a node runs there
	Process int    `json:"process,omitempty"` // its process, if that is known

	Node    paxos.NodeID `json:"node"`    // 0: the log does not tell
	Cluster string       `json:"cluster"` // its name
	Disk    string       `json:"disk"`    // id of the directory, in hex

	Files  []DirectoryFile  `json:"files"`
	Bytes  int64            `json:"bytes"`  // that all files take on the disk
	State  *DirectoryState  `json:"state"`  // nil if the log was not read, or is empty
	Cut    *DirectoryFault  `json:"torn"`   // a write that power cut short, and no damage
	Damage []DirectoryFault `json:"damage"` // what is wrong
	// Differs says that a snapshot is whole, and is not the store that the log comes to.
	Differs bool `json:"differs"`
	Starts  bool `json:"starts"` // a node can start there
}

// A DirectoryFile is one file of a data directory. What is not known of it is 0.
type DirectoryFile struct {
	Name   string `json:"name"`
	Size   int64  `json:"size"`
	Format string `json:"format,omitempty"` // what it begins with
	Holds  string `json:"holds"`            // what it is for

	// Of a file of the log: its records, and the slots that they are the first to name.
	FirstRecord uint64     `json:"first_record,omitempty"`
	LastRecord  uint64     `json:"last_record,omitempty"`
	FirstSlot   paxos.Slot `json:"first_slot,omitempty"`
	LastSlot    paxos.Slot `json:"last_slot,omitempty"`

	// Of a snapshot: the last slot that is in it, and its store.
	Slot     paxos.Slot `json:"slot,omitempty"`
	Revision int64      `json:"revision,omitempty"`
	Keys     int64      `json:"keys,omitempty"`
}

// A DirectoryFault is a place that cannot be read as it was written.
type DirectoryFault struct {
	File   string `json:"file,omitempty"`
	Offset int64  `json:"offset"` // byte in the file
	What   string `json:"what"`
}

// A DirectoryState is what a node knows when it has started there, before it hears of others.
type DirectoryState struct {
	ClusterID string     `json:"cluster_id"`
	Voters    []int      `json:"voters"`
	Votes     bool       `json:"votes"`    // this disk does
	Partial   bool       `json:"partial"`  // it has never held all keys
	Promised  string     `json:"promised"` // the highest ballot, as round.life.node
	Chosen    paxos.Slot `json:"chosen"`   // up to here it knows what was chosen
	Accepted  int        `json:"accepted"` // slots behind it that it has accepted
	Level     uint16     `json:"feature_level"`

	Revision  int64  `json:"revision"`
	Compacted int64  `json:"compacted"` // -1: never
	Keys      int64  `json:"keys"`
	Versions  int64  `json:"versions"`
	Leases    int    `json:"leases"`
	Hash      uint32 `json:"hash"` // as `etcdctl endpoint hashkv` tells it
}

// purposes are the files of a data directory but for those with numbers.
var purposes = map[string]string{
	"DISK":                 "which disk this is, and which files the log has",
	"LOCK":                 "held by the process that uses the directory",
	"next":                 "the next file of the log, being made",
	"spare":                "room for the next file of the log",
	"ballast":              "room for small files when the disk is full",
	"snapshot.new":         "a snapshot that was being written",
	"snapshot.part":        "a snapshot that was coming from another node",
	"probe":                "left by a test of the disk; not needed",
	peer.AddressesFile:     "where the nodes of the cluster are",
	storage.WritersFile:    "which processes wrote the log",
	storage.IncompleteFile: "says that the disk has not held all keys yet",
	storage.SalvagedFile:   "says that a repair is not finished",
	"REMOVALS":             "removals of members that the log does not have yet",
	"TERM":                 "the highest term that clients were told",
	quotaFile:              "says that the quota counts overhead",
}

// list finds the files.
func (d *Directory) list() error {
	entries, err := os.ReadDir(d.Path)
	if err != nil {
		return err
	}
	for _, e := range entries {
		info, err := e.Info()
		if os.IsNotExist(err) {
			continue // a node that runs removes files
		}
		if err != nil {
			return err
		}
		f := DirectoryFile{Name: e.Name(), Size: info.Size(), Holds: purpose(e.Name())}
		d.Bytes += occupiedBytes(info)
		if info.Mode().IsRegular() {
			f.Format = begins(filepath.Join(d.Path, f.Name))
		}
		d.Files = append(d.Files, f)
	}
	return nil
}

func purpose(name string) string {
	if text := purposes[name]; text != "" {
		return text
	}
	if of, is := strings.CutSuffix(name, ".new"); is && purposes[of] != "" {
		return "an unfinished " + of + "; not needed"
	}
	switch {
	case strings.HasPrefix(name, "log-"):
		return "the log, but not needed any more"
	case strings.HasPrefix(name, "flight-"):
		return "the flight recorder, for `synod trace`; not needed"
	case strings.HasPrefix(name, "snap-"):
		return "a snapshot of the store"
	}
	return "no file of a node"
}

// begins returns the format that a file names at its head, "" if it names none.
func begins(name string) string {
	f, err := os.Open(name)
	if err != nil {
		return ""
	}
	defer f.Close()
	b := make([]byte, 32)
	n, _ := f.Read(b)
	text, _, isLine := strings.Cut(string(b[:n]), "\n")
	switch {
	case isLine && strings.HasPrefix(text, "synod "):
		return text
	case n >= 8 && strings.HasPrefix(text, "synod"):
		return string(b[:8])
	}
	return ""
}

// file returns the file of that name, nil if there is none.
func (d *Directory) file(name string) *DirectoryFile {
	for i := range d.Files {
		if d.Files[i].Name == name {
			return &d.Files[i]
		}
	}
	return nil
}
