package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// A tree holds the contents of files, by their slash-separated names.
type tree map[string][]byte

// read adds the named files of dir.
func (t tree) read(dir string, names ...string) error {
	for _, name := range names {
		content, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return err
		}
		t[name] = content
	}
	return nil
}

// write writes the files to dir. It writes none if any of them exists.
func (t tree) write(dir string) error {
	names := slices.Sorted(maps.Keys(t))
	if err := requireAbsent(dir, names); err != nil {
		return err
	}
	for _, name := range names {
		if err := writeNewFile(filepath.Join(dir, name), t[name]); err != nil {
			return err
		}
	}
	return nil
}

// tidy applies `go mod tidy` to the module at the tree's root.
func (t tree) tidy(ctx context.Context) error {
	dir, err := os.MkdirTemp("", "synod-tidy")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)

	if err := t.write(dir); err != nil {
		return err
	}
	if _, err := runGo(ctx, dir, nil, "mod", "tidy"); err != nil {
		return err
	}
	return t.read(dir, "go.mod", "go.sum")
}

func requireAbsent(dir string, names []string) error {
	var existing []string
	for _, name := range slices.Sorted(slices.Values(names)) {
		_, err := os.Lstat(filepath.Join(dir, name))
		if err == nil {
			existing = append(existing, name)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if len(existing) > 0 {
		return fmt.Errorf("%s already has %s; nothing was written, so choose another folder",
			dir, summarize(existing))
	}
	return nil
}

// summarize lists the first few names, and counts the others.
func summarize(names []string) string {
	const shown = 5
	if len(names) <= shown {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
}

func writeNewFile(name string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o777); err != nil {
		return err
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	return errors.Join(err, f.Close())
}

// runGo runs the go command in dir, outside any workspace, and returns its standard output.
func runGo(ctx context.Context, dir string, env []string, args ...string) (string, error) {
	var complaint bytes.Buffer
	c := exec.CommandContext(ctx, "go", args...)
	c.Dir = dir
	c.Env = slices.Concat(c.Environ(), env, []string{"GOWORK=off"})
	c.Stderr = &complaint
	output, err := c.Output()
	if err != nil {
		return "", fmt.Errorf("`go %s %s` failed: %w\n%s", args[0], args[1], err, &complaint)
	}
	return strings.TrimSpace(string(output)), nil
}
