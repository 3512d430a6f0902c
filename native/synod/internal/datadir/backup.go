package datadir

import (
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/native/internal/backupfile"
	"github.com/synodlab/synod/native/internal/engine/backup"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/snapfile"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// backupReport is the result of `synod disk` for a backup file. Scripts rely on its JSON field
// names.
type backupReport struct {
	Path    string       `json:"path"`
	Intact  bool         `json:"intact"`
	Summary string       `json:"summary"` // of the contents, or of the damage
	Cluster string       `json:"cluster,omitempty"`
	Store   *backupStore `json:"store,omitempty"`
	Slot    uint64       `json:"slot,omitempty"` // for package rsm

	recognized bool // the file looks like a backup, whether or not it is intact
}

type backupStore struct {
	Revision  int64 `json:"revision"`
	Keys      int64 `json:"keys"`
	Versions  int64 `json:"versions"`
	Leases    int   `json:"leases"`
	QuotaUsed int64 `json:"quota_used"`
}

// verifyBackup reads a whole backup as `synod restore` would, and prints what it holds.
func verifyBackup(c *cobra.Command, name string, asJSON bool) error {
	r := backupReport{Path: name}
	bar := cli.NewBar(c.ErrOrStderr(), "reading "+name)
	err := r.read(bar.Show)
	bar.End()
	// A missing permission or a full temporary directory says nothing about the backup.
	if errors.As(err, new(*fs.PathError)) {
		return cli.BadInputf("%s cannot be checked: %w", name, err)
	}

	verdict := "is an intact backup of"
	r.Intact = err == nil
	if !r.Intact {
		verdict = "is not a usable backup:"
		r.Summary = err.Error()
		code := cli.ExitUnmet
		if !r.recognized { // a wrong argument is not damage
			code = cli.ExitBad
		}
		err = &cli.Exit{Code: code}
	}

	if asJSON {
		return errors.Join(cli.PrintJSON(c.OutOrStdout(), &r), err)
	}
	fmt.Fprintln(c.OutOrStdout(), name, verdict, r.Summary)
	return err
}

// unpackedHeader returns the start of a file's content, which may be gzipped.
func unpackedHeader(file *os.File) []byte {
	head, _ := backupfile.ReadHeader(file) // reading the whole file reports any error
	if z, err := gzip.NewReader(io.NewSectionReader(file, 0, math.MaxInt64)); err == nil {
		n, _ := io.ReadFull(z, head)
		return head[:n]
	}
	return head
}

func (r *backupReport) read(progress func(float64)) error {
	file, err := os.Open(r.Path)
	if err != nil {
		return err
	}
	defer file.Close()

	head := unpackedHeader(file)
	r.recognized = len(head) > 0
	switch group, err := backup.NewReader(file); {
	case err == nil:
		r.Summary = group.String()
		r.Slot = uint64(group.Slot)
		r.Cluster = fmt.Sprintf("%016x", binary.BigEndian.Uint64(group.Cluster[:]))
		_, err = io.Copy(io.Discard, group)
		return err
	case !errors.Is(err, backup.ErrForeign):
		return err
	}

	s, cluster, err := backupfile.Read(r.Path, progress)
	if err != nil {
		r.recognized = backupfile.IsDatabase(head) && !errors.Is(err, snapfile.ErrNotEtcd)
		return err
	}

	t := s.Stats()
	r.Store = &backupStore{t.Revision, t.Keys, t.Versions, t.Leases, node.QuotaNeeded(t)}
	r.Summary = summarizeStore(s) + ", " + cli.FormatBytes(r.Store.QuotaUsed) + " of the quota"
	if cluster != 0 {
		r.Cluster = fmt.Sprintf("%016x", cluster)
		r.Summary = "cluster " + r.Cluster + " at " + r.Summary
	}
	return nil
}
