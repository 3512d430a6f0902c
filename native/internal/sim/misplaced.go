package sim

import (
	"bytes"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// This file enumerates an operator's mistake: an intact file from elsewhere is copied into the
// directory, under its own name. Damage.At selects the directory that it comes from.

// The kinds of misplaced files.
const (
	peerFile    = "peer"    // from another node of the cluster; At is that node
	foreignFile = "foreign" // from another cluster with the same name and the same node numbers
)

// MisplacedKinds returns the kinds of damage that only the enumeration uses.
func MisplacedKinds() []string { return []string{peerFile, foreignFile} }

func (d Damage) isMisplaced() bool { return d.Kind == peerFile || d.Kind == foreignFile }

// foreignDirs caches the result of buildForeignDirs for each fixture.
var foreignDirs sync.Map

// foreignDirs returns the directories from which the case may take a foreign file.
func (c Case) foreignDirs(newWriter func(*World) Writer) []*memfs.Disk {
	build, _ := foreignDirs.LoadOrStore(c.Directory, sync.OnceValue(func() []*memfs.Disk {
		return c.dataDirFixture().buildForeignDirs(newWriter)
	}))
	return build.(func() []*memfs.Disk)()
}

// buildForeignDirs builds the fixture again, with other disk IDs. It returns the victim's directory
// at that point, a later copy with higher file numbers, and that copy as release 0.4 would have
// written it.
func (f *dataDirFixture) buildForeignDirs(newWriter func(*World) Writer) (all []*memfs.Disk) {
	r := f.run(1, Options{}, newWriter, func(s *scriptRunner) {
		all = append(all, s.victim.disk.Copy())
		s.writeValues(s.victim.ID, 40, largeValueBytes)
		s.defragment(s.victim.ID)
		all = append(all, s.victim.disk.Copy(), withoutClusterIDs(s.victim.disk.Copy()))
	})
	if r.Failure != nil {
		panic("sim: building a foreign directory: " + r.Failure.Detail)
	}
	return all
}

// withoutClusterIDs rewrites the snapshots of a disk without the identity of their cluster.
func withoutClusterIDs(d *memfs.Disk) *memfs.Disk {
	dir := disk.SnapshotsIn(d.Mount())
	for _, slot := range intactSnapshots(d)[1:] {
		var data bytes.Buffer
		r, _ := dir.Open(uint64(slot)) // the snapshot is intact
		s, err := snapshot.Read(r, func(r io.Reader) (base.Image, error) {
			_, err := data.ReadFrom(r)
			return base.Image{}, err
		})
		if err == nil {
			s.SetCluster(paxos.ClusterID{})
			s.Frozen = &data
			err = snapshot.NewFiles(&base.Config{Logger: slog.New(slog.DiscardHandler)}, dir).
				Write(s, nil)
		}
		if err != nil {
			panic(err)
		}
	}
	return d
}

// misplacedContents returns the contents of a misplaced file.
func (w *World) misplacedContents(d Damage) []byte {
	if d.Kind == peerFile {
		return w.machines[d.At].disk.Stored(d.File)
	}
	return w.foreignDirs()[d.At].Stored(d.File)
}

// misplacedFiles lists each file of a peer and of a foreign cluster that would change the victim's
// directory.
func (s *scriptRunner) misplacedFiles() (all []Damage) {
	seen := map[string]bool{}
	add := func(kind string, at int, from *memfs.Disk) {
		for _, name := range from.Names() {
			data := from.Stored(name)
			if key := name + string(data); !seen[key] && !strings.HasPrefix(name, "damaged-") &&
				!bytes.Equal(data, s.victim.disk.Stored(name)) {
				seen[key] = true
				all = append(all, Damage{kind, name, at})
			}
		}
	}
	if peers := s.peersOfDamageTarget(); len(peers) > 0 {
		add(peerFile, int(peers[0].ID), peers[0].disk)
	}
	for i, from := range s.foreignDirs() {
		add(foreignFile, i, from)
	}
	return all
}

// checkMisplacedFileKept checks that the victim still has a log file or a snapshot that belongs
// elsewhere, whose contents were data, and that a lack of space would not make it delete that file.
func (s *scriptRunner) checkMisplacedFileKept(d Damage, data []byte) {
	if !isLogFile(d.File) && !(isSnapshotFile(d.File) && d.Kind == foreignFile) {
		return
	}
	s.require(slices.ContainsFunc(s.victim.disk.Names(), func(name string) bool {
		return !strings.HasPrefix(name, "damaged-") && bytes.Equal(s.victim.disk.Stored(name), data)
	}), "deleted file", "a file that belongs elsewhere was not kept")
}
