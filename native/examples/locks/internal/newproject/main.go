// Newproject copies the lock service and its Worker to a folder, as a Go module that carries its own
// copy of Synod. It never overwrites a file. With -upgrade, it replaces an existing project's copy of
// Synod instead. `make worker-project` and `make worker-upgrade` run it in the repository's root.
//
//	go run ./native/examples/locks/internal/newproject [-upgrade] FOLDER
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/synodlab/synod/core/release"
)

func main() {
	upgrading := flag.Bool("upgrade", false, "replace the copy of Synod in an existing project")
	flag.Parse()
	action, verb, target := create, "create", "worker-project"
	if *upgrading {
		action, verb, target = upgrade, "upgrade", "worker-upgrade"
	}

	if flag.NArg() != 1 || flag.Arg(0) == "" {
		fmt.Fprintf(os.Stderr, "Name the project's folder, as in: make %s DIR=../myservice\n", target)
		os.Exit(2)
	}
	if err := run(action, flag.Arg(0)); err != nil {
		fmt.Fprintf(os.Stderr, "Cannot %s the project: %v\n", verb, err)
		os.Exit(1)
	}
}

func run(action func(context.Context, clone, string) error, folder string) error {
	dir, err := absolutePath(folder)
	if err != nil {
		return err
	}
	root, err := os.Getwd()
	if err != nil {
		return err
	}

	// A signal stops the slow preparations, but not the last steps, which change the project.
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM,
		syscall.SIGHUP)
	defer stop()
	err = action(ctx, clone{dir: root, release: release.Version}, dir)
	if err != nil && ctx.Err() != nil {
		return errors.New("the command was interrupted; run it again")
	}
	return err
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
