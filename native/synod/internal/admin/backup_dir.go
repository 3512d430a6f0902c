package admin

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/synodlab/synod/native/internal/safefile"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// backupDir is the directory of `synod backup --dir`. A backup in it has a name such as
//
//	synod-000042-20260102T030405Z-8f3a5c0e9b1d7246-r48213-5be0c1d2a3f49687.db
//	      number time             cluster          revision seal
//
// The number orders the backups, because the clock may go backward. The seal is a hash of the rest
// of the name and of the file. It shows that this command gave this name to this file, so the
// directory needs no index that a crash could leave out of step. A stale backup has "-stale" before
// its seal, which keeps it out of the list.
type backupDir struct {
	path    string
	number  uint64 // of the backup that this run makes
	started time.Time
}

// savedBackup is a file with a valid seal, or one whose seal cannot be checked.
type savedBackup struct {
	name, cluster    string
	number, revision uint64
	bytes            int64
	readErr          error
}

var (
	backupNamePattern = regexp.MustCompile(
		`^(synod-(\d{6,18})-\d{8}T\d{6}Z-([0-9a-f]{16})-r(\d{1,19}))-([0-9a-f]{16})\.db$`)
	partNamePattern = regexp.MustCompile(`^(synod-\w+)-([0-9a-f]{16})\.part$`)
)

// abandonedPartAge is how long a temporary file must be unchanged before it counts as left by a run
// that was killed. If that run is alive after all, it fails and deletes nothing.
const abandonedPartAge = time.Hour

// openBackupDir does not create the directory, because a missing one may be an unmounted disk.
func openBackupDir(path string) (*backupDir, error) {
	// The number is chosen before the download, so that a slow run does not pass for the newest.
	d := &backupDir{path: path, number: 1, started: time.Now()}
	all, err := d.list()
	if err != nil {
		return nil, cli.BadInputf("--dir: %w", err)
	}
	if len(all) > 0 {
		d.number = all[0].number + 1
	}
	return d, nil
}

func seal(text string) string {
	sum := sha256.Sum256([]byte("synod backup\x00" + text))
	return fmt.Sprintf("%x", sum[:8])
}

// sealFile returns the seal of a file whose name begins with stem. It reads only the end of the
// file, where both formats have a checksum.
func sealFile(path, stem string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return "", err
	}
	tail := make([]byte, min(info.Size(), 4096))
	if _, err := file.ReadAt(tail, info.Size()-int64(len(tail))); err != nil {
		return "", err
	}
	return seal(fmt.Sprintf("%s %d %s", stem, info.Size(), tail)), nil
}

// list returns the backups that this command has made, newest first.
func (d *backupDir) list() (all []savedBackup, err error) {
	entries, err := os.ReadDir(d.path)
	for _, e := range entries {
		m := backupNamePattern.FindStringSubmatch(e.Name())
		if m == nil || !e.Type().IsRegular() {
			continue
		}

		// An unreadable file may be ours, so its number is taken and its revision counts.
		s, err := sealFile(filepath.Join(d.path, e.Name()), m[1])
		if errors.Is(err, fs.ErrNotExist) || (err == nil && s != m[5]) {
			continue
		}

		b := savedBackup{name: e.Name(), cluster: m[3], readErr: err}
		if info, err := e.Info(); err == nil {
			b.bytes = info.Size()
		}
		b.number, _ = strconv.ParseUint(m[2], 10, 64) // the pattern allows only valid numbers
		b.revision, _ = strconv.ParseUint(m[4], 10, 64)
		all = append(all, b)
	}

	slices.SortFunc(all, func(a, b savedBackup) int {
		return cmp.Or(cmp.Compare(b.number, a.number), cmp.Compare(b.revision, a.revision),
			strings.Compare(b.name, a.name))
	})
	return all, err
}

// createPart creates the temporary file for a new backup. It first removes abandoned ones, which
// could otherwise fill the disk and make every later run fail.
func (d *backupDir) createPart(log io.Writer) (*os.File, error) {
	entries, err := os.ReadDir(d.path)
	if err != nil {
		return nil, cli.Failed(err)
	}
	for _, e := range entries {
		m := partNamePattern.FindStringSubmatch(e.Name())
		if m == nil || seal(m[1]) != m[2] {
			continue
		}
		if info, err := e.Info(); err != nil || d.started.Sub(info.ModTime()) < abandonedPartAge {
			continue
		}
		if err := removeIfPresent(filepath.Join(d.path, e.Name())); err != nil {
			fmt.Fprintln(log, "synod:", err)
		}
	}
	stem := "synod-" + rand.Text()
	file, err := os.OpenFile(filepath.Join(d.path, stem+"-"+seal(stem)+".part"),
		os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	return file, cli.Failed(err)
}

// publish gives a complete and synced file its name, and returns its path.
func (d *backupDir) publish(part string, b *backupInfo) (string, error) {
	stem := fmt.Sprintf("synod-%06d-%s-%016x-r%d", d.number,
		d.started.UTC().Format("20060102T150405Z"), b.cluster, b.revision)
	if b.stale {
		stem += "-stale"
	}
	s, err := sealFile(part, stem)
	if err != nil {
		return "", cli.Failed(err)
	}
	path := filepath.Join(d.path, stem+"-"+s+".db")
	// The name contains the seal, so an existing file is either the same backup from a simultaneous
	// run, or a damaged copy of it.
	if err := os.Rename(part, path); err != nil {
		return "", cli.Failed(err)
	}
	return path, cli.Failed(safefile.SyncDir(d.path))
}

// prune keeps the backup at path and the keep-1 before it, and deletes that cluster's older ones.
//
// It needs no lock. All runs agree on the order, and each deletes only backups that are older than
// its own, so simultaneous runs cannot delete each other's.
func (d *backupDir) prune(out io.Writer, path string, keep int) error {
	all, err := d.list()
	i := slices.IndexFunc(all, func(b savedBackup) bool { return b.name == filepath.Base(path) })
	if i >= 0 {
		err = cmp.Or(err, all[i].readErr)
	}
	if err != nil {
		return fmt.Errorf("the new backup cannot be read back, so no old one was deleted: %w", err)
	}
	if i < 0 { // a later run has already replaced this backup
		return nil
	}

	// A restored or recreated cluster has a different ID, and must not displace the backups
	// of its predecessor.
	own := slices.DeleteFunc(slices.Clone(all[i:]),
		func(b savedBackup) bool { return b.cluster != all[i].cluster })
	// An unreadable file is not known to be a backup, so it is neither counted nor deleted.
	var kept []savedBackup
	for _, b := range own {
		if b.readErr != nil {
			fmt.Fprintln(out, "--keep ignores a file that cannot be read:", b.readErr)
		} else if len(kept) < keep {
			kept = append(kept, b)
		}
	}

	// Several schedules that share a directory also share --keep, and so reach back less far.
	fmt.Fprintf(out, "the backups that --keep retains reach back to %s\n",
		strings.Split(kept[len(kept)-1].name, "-")[2])

	for n, old := range own {
		// If a cluster is rolled back, or etcd reuses an ID, only the earlier backups hold the lost
		// writes. The first backup after that stays too, so that later runs can still see the drop.
		if n+1 < len(own) && own[n+1].revision > old.revision {
			fmt.Fprintf(out, "the revision went back from %d to %d, so %s and the backups before it are never deleted\n",
				own[n+1].revision, old.revision, old.name)
			break
		}

		if old.readErr != nil || slices.Contains(kept, old) {
			continue
		}
		name := filepath.Join(d.path, old.name)
		if failure := removeIfPresent(name); failure != nil {
			err = errors.Join(err, failure)
		} else {
			fmt.Fprintln(out, "deleted", name)
		}
	}

	// A backup that comes back does no harm, and the next run deletes it again.
	if failure := safefile.SyncDir(d.path); failure != nil {
		fmt.Fprintln(out, "a power failure may bring deleted backups back:", failure)
	}
	if err != nil {
		return fmt.Errorf("the new backup is complete, but an old one remains: %w", err)
	}
	return nil
}

// reportOtherClusters prints how much space the backups of all but one cluster take, if any.
func (d *backupDir) reportOtherClusters(out io.Writer, cluster uint64) {
	all, _ := d.list() // the report is only advice
	var count, bytes int64
	for _, b := range all {
		if b.cluster != fmt.Sprintf("%016x", cluster) {
			count++
			bytes += b.bytes
		}
	}
	if count > 0 {
		fmt.Fprintf(out, "backups of other or earlier clusters, which are never deleted: %d, taking %s; remove those that you no longer need\n",
			count, cli.FormatBytes(bytes))
	}
}

func removeIfPresent(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
