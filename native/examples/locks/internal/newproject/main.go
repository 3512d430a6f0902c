// Newproject copies the lock service and its Worker to a folder, as a Go module of its own. It never
// overwrites a file. `make worker-project` runs it in the repository's root.
//
//	go run ./native/examples/locks/internal/newproject FOLDER
package main

import (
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

func main() {
	if len(os.Args) != 2 || os.Args[1] == "" {
		fmt.Fprintln(os.Stderr, "Name the project's folder, as in: make worker-project DIR=../myservice")
		os.Exit(2)
	}
	if err := run(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "Cannot create the project:", err)
		os.Exit(1)
	}
}

func run(folder string) error {
	dir, err := absolutePath(folder)
	if err != nil {
		return err
	}
	clone, err := os.Getwd()
	if err != nil {
		return err
	}

	files, err := projectFiles(clone)
	if err != nil {
		return err
	}
	if err := writeNewFiles(dir, files); err != nil {
		return err
	}

	tidy := exec.Command("go", "mod", "tidy")
	tidy.Dir = dir
	if output, err := tidy.CombinedOutput(); err != nil {
		return fmt.Errorf("the files are in %s, but `go mod tidy` failed; run it there again: %w\n%s",
			dir, err, output)
	}

	fmt.Printf("Created the project in %s.\n", dir)
	fmt.Println("Run `npm start` there to serve it. Its state machine is locks/locks.go.")
	return nil
}

// absolutePath also expands a leading tilde, which zsh leaves alone in an argument like DIR=~/a.
func absolutePath(folder string) (string, error) {
	if folder == "~" || strings.HasPrefix(folder, "~/") {
		home, err := os.UserHomeDir()
		if err != nil {
			return "", err
		}
		folder = home + folder[1:]
	}
	return filepath.Abs(folder)
}

// writeNewFiles writes files to dir. It writes none if any of them exists.
func writeNewFiles(dir string, files map[string][]byte) error {
	names := slices.Sorted(maps.Keys(files))

	var existing []string
	for _, name := range names {
		_, err := os.Lstat(filepath.Join(dir, name))
		if err == nil {
			existing = append(existing, name)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if len(existing) > 0 {
		return fmt.Errorf("%s already has %s; nothing was written, so choose another folder",
			dir, strings.Join(existing, ", "))
	}

	for _, name := range names {
		if err := writeNewFile(filepath.Join(dir, name), files[name]); err != nil {
			return err
		}
	}
	return nil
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
