package storage

import (
	"bytes"
	"regexp"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
)

// setAsideForeignSnapshots tells s.Files which cluster the surveyed log belongs to, and sets aside
// the snapshots of other clusters. It adds them to s.Foreign, and reports whether any is new there.
func (s *Storage) setAsideForeignSnapshots(v *Survey) (found bool, err error) {
	id, err := parseDiskIdentity(v.identityRecord)
	if err != nil || id.diskID != paxos.DiskID(s.Log.ID()) || s.identityInvented {
		return false, nil // the log is no evidence, and no node starts from it
	}

	owner := snapshot.NewOwner(&id.genesis).WithDisk(
		paxos.Member{Node: s.cfg.Node, Life: id.incarnation, Disk: id.diskID})
	all, err := s.Files.Headers()
	if err != nil {
		return false, err
	}

	// A snapshot of an earlier release may name none of those disks, because all of them have been
	// replaced. Only the later configurations can then show that it is foreign.
	if slices.ContainsFunc(all, func(h *snapshot.State) bool { return !owner.Recognizes(h) }) {
		owner = s.withLoggedConfigurations(owner, v, &id, all)
	}

	// Renaming the snapshots would be wrong if it is the summary that was copied here.
	if len(all) > 0 && !slices.ContainsFunc(all, owner.Recognizes) && s.logIsForeign() {
		return false, dirConfigMismatchError(s.cfg, "%s", mixedFilesAdvice)
	}

	s.Files.SetOwner(owner)
	foreign, err := s.Files.SetAsideForeign()
	for _, f := range foreign {
		if !s.IsForeign(f.Slot) {
			s.Foreign = append(s.Foreign, f)
			found = true
		}
	}
	return found, err
}

const mixedFilesAdvice = "its log files belong to another disk than the files DISK, SUMMARY-1 and SUMMARY-2. " +
	"If those three were copied here, delete them. " +
	"Otherwise move the copied log files and snapshots away"

// hasOwnLogFile reports whether any log file has an intact header with this disk's ID.
func (s *Storage) hasOwnLogFile() bool {
	return slices.ContainsFunc(s.Log.Segments(), func(g disk.Segment) bool { return g.Head != nil })
}

// logIsForeign reports whether the directory has log files of another disk, and none of its own.
func (s *Storage) logIsForeign() bool {
	if s.hasOwnLogFile() {
		return false
	}

	files := s.cfg.Files
	if files == nil {
		files, _ = disk.ReadOnly(s.cfg.Dir) // it fails only if there is no log file
	}
	if files == nil {
		return false
	}

	id, header := disk.HeaderIn(files)
	return header != nil && id != s.Log.ID()
}

// NamesOtherDisk reports whether the contents of a file DISK give another disk ID than id, which is
// in hexadecimal. A file without a readable ID shows nothing.
func NamesOtherDisk(manifest []byte, id string) bool {
	return manifestIDPattern.Match(manifest) && !bytes.Contains(manifest, []byte(id))
}

var manifestIDPattern = regexp.MustCompile(`(?m)^id [0-9a-f]{32}$`)

// IsForeign reports whether Replay has found the snapshot of a slot to belong to another cluster.
func (s *Storage) IsForeign(slot paxos.Slot) bool {
	return slices.ContainsFunc(s.Foreign, func(f *snapshot.ForeignError) bool {
		return f.Slot == slot
	})
}

// withLoggedConfigurations adds to an Owner the configurations that follow from the newest snapshot
// that it recognizes, and from the chosen entries after it. Only a core can tell which changes
// took effect. Any error ends the search, because the real replay reports it.
func (s *Storage) withLoggedConfigurations(o *snapshot.Owner, v *Survey, id *diskIdentity,
	snapshots []*snapshot.State) *snapshot.Owner {
	r, err := paxos.Open(s.cfg.Core(id.genesis, id.diskID, 0))
	if err != nil || r.Replay(&id.record) != nil {
		return o
	}

	if i := slices.IndexFunc(snapshots, o.Recognizes); i >= 0 {
		err = r.Replay(&snapshots[i].Record)
	}

	var era paxos.Era
	for err == nil {
		if newest := r.Era(); newest.Era != era {
			era = newest.Era
			o = o.WithMembers(&newest.Members)
		}

		slot := r.Prefix() + 1
		if !v.HasChosen(slot) {
			break
		}

		var e paxos.Entry
		e, err = v.Entry(slot)
		if err == nil {
			err = r.Replay(&paxos.Record{
				Kind:    paxos.Chosen,
				Span:    paxos.Span{Lo: slot, Hi: slot + 1},
				Entries: []paxos.Entry{e},
			})
			for r.Drain().More {
				// Only the core's state is needed, so discard its output.
			}
			r.Applied(slot)
		}
	}
	return o
}
