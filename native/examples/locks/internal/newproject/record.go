package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const (
	// recordName names the file in which a copy of Synod records its version and its contents.
	recordName   = "version.json"
	recordFormat = 1
)

// A version says which Synod a copy was made from. Outside a git repository, it has only a release.
type version struct {
	Release   string    `json:"release"`
	Commit    string    `json:"commit,omitempty"`
	Committed time.Time `json:"committed,omitzero"`
	// Modified is true if the clone had changes that were not committed.
	Modified bool `json:"modified,omitempty"`
}

func (v version) String() string {
	switch {
	case v.Commit == "":
		return v.Release
	case v.Modified:
		return fmt.Sprintf("%s (commit %.8s, with uncommitted changes)", v.Release, v.Commit)
	default:
		return fmt.Sprintf("%s (commit %.8s)", v.Release, v.Commit)
	}
}

func isOlderRelease(a, b string) bool {
	numbers := func(release string) []int {
		n := make([]int, 3)
		_, _ = fmt.Sscanf(release, "%d.%d.%d", &n[0], &n[1], &n[2]) // A missing number counts as 0.
		return n
	}
	return slices.Compare(numbers(a), numbers(b)) < 0
}

// requirement returns the version by which go.mod names a release.
func requirement(release string) string {
	// Go demands this suffix from version 2 on, unless the module's path changes.
	if !isOlderRelease(release, "2.0.0") {
		return "v" + release + "+incompatible"
	}
	return "v" + release
}

func (c clone) version(ctx context.Context) version {
	git := func(args ...string) (string, error) {
		// Without --git-dir, git would use any repository in which an archive was unpacked.
		args = append([]string{"-C", c.dir, "--git-dir=.git"}, args...)
		output, err := exec.CommandContext(ctx, "git", args...).Output()
		return strings.TrimSpace(string(output)), err
	}

	v := version{Release: c.release}
	head, err := git("log", "-1", "--no-show-signature", "--format=%H %cI")
	if err != nil {
		return v
	}
	commit, date, _ := strings.Cut(head, " ")
	v.Commit = commit
	v.Committed, _ = time.Parse(time.RFC3339, date) // The date only serves a warning.
	changes, err := git("status", "--porcelain", "--", "core", "native", "playground", "wasm", "go.mod")
	v.Modified = err != nil || changes != ""
	return v
}

// A record is the content of version.json. Its digests let an upgrade notice a user's changes.
type record struct {
	Format int `json:"format"`
	version
	Digests map[string]string `json:"sha256"`
}

func encodeRecord(v version, files tree) ([]byte, error) {
	r := record{Format: recordFormat, version: v, Digests: map[string]string{}}
	for name, content := range files {
		r.Digests[name] = digest(content)
	}
	text, err := json.MarshalIndent(r, "", "  ")
	return append(text, '\n'), err
}

// digest ignores the kind of line ending, which git may change in a checkout.
func digest(content []byte) string {
	return fmt.Sprintf("%x", sha256.Sum256(bytes.ReplaceAll(content, []byte("\r\n"), []byte("\n"))))
}

// checkReplaceable returns the version of the copy of Synod in dir, which is zero if dir does not
// exist. It fails if dir holds anything that this program did not put there.
func checkReplaceable(dir string) (version, error) {
	info, err := os.Lstat(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return version{}, nil
	}
	if err != nil {
		return version{}, err
	}
	const advice = "move it out of the project, and run the upgrade again"
	if !info.IsDir() {
		return version{}, fmt.Errorf("%s is a link or a file, not a folder; %s", dir, advice)
	}

	var r record
	text, err := os.ReadFile(filepath.Join(dir, recordName))
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	if err != nil {
		return version{}, fmt.Errorf("%s has no valid %s (%w); %s", dir, recordName, err, advice)
	}
	if r.Format > recordFormat {
		return version{}, fmt.Errorf("%s is from a newer Synod; update this clone first", dir)
	}

	changed, err := r.changedFiles(dir)
	if err == nil && len(changed) > 0 {
		err = fmt.Errorf("the upgrade would lose your changes to %s in %s; undo them, or %s",
			summarize(changed), dir, "move that folder out of the project, and run the upgrade again")
	}
	return r.version, err
}

// changedFiles lists the files in dir that were edited or added. A missing file loses nothing.
func (r record) changedFiles(dir string) (changed []string, err error) {
	files := os.DirFS(dir)
	err = fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		// The Finder of macOS leaves its settings in every folder that it shows.
		if err != nil || entry.IsDir() || name == recordName || entry.Name() == ".DS_Store" {
			return err
		}
		if !entry.Type().IsRegular() {
			changed = append(changed, name)
			return nil
		}
		content, err := fs.ReadFile(files, name)
		if digest(content) != r.Digests[name] {
			changed = append(changed, name)
		}
		return err
	})
	return changed, err
}
