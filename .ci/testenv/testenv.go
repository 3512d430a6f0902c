// Package testenv decides where a test runs. A test declares its class with a call such as [Slow].
// It calls [Missing] if it cannot run on this machine, for example for lack of a program.
//
// If the environment variable CI is set, Missing fails the test, so a passing build means that
// every test ran. Otherwise the test is skipped and is listed in the file named by SKIPPED_TESTS.
// `make test` prints that file at the end.
//
// The package also lists the earlier releases, reads and writes the test data that pins them, and
// can turn off Go's cache of test results. Tests and benchmarks share its Fetch and Median, and
// tests get their servers' ports from it. Importing it hides the settings of the user's shell.
package testenv

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// Missing skips the test, or fails it in CI, because a precondition is not met. The message should
// describe the precondition.
func Missing(t testing.TB, format string, args ...any) {
	t.Helper()
	reason := fmt.Sprintf(format, args...)
	if err := Skipped(t.Name(), reason); err != nil {
		t.Fatal(err)
	}
	t.Skip(reason)
}

// NodeModules returns an error unless Node is installed, and the npm packages of a folder. The
// folder is relative to root, which is the path of the repository.
func NodeModules(root, folder string) error {
	if _, err := exec.LookPath("node"); err != nil {
		return errors.New("cannot find node on PATH; install Node 20 or later")
	}
	if _, err := os.Stat(filepath.Join(root, folder, "node_modules/.package-lock.json")); err != nil {
		return fmt.Errorf("the npm packages are not installed; run .ci/setup npm %s", folder)
	}
	return nil
}

// Skipped records that some tests cannot run. It is intended for TestMain, which must fail if
// Skipped returns an error. Individual tests call Missing instead.
func Skipped(tests, reason string) error {
	if os.Getenv("CI") != "" {
		return fmt.Errorf("%s cannot run, and CI must not skip tests: %s", tests, reason)
	}
	list := os.Getenv("SKIPPED_TESTS")
	if list == "" {
		return nil
	}
	f, err := os.OpenFile(list, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o666)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(f, "%s: %s\n", tests, strings.Join(strings.Fields(reason), " "))
	return errors.Join(err, f.Close())
}

// Program returns the absolute path of a program, given its path or its name on PATH. If the
// program is not installed, Program calls Missing.
func Program(t testing.TB, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err == nil {
		path, err = filepath.Abs(path)
	}
	if err != nil {
		Missing(t, "%s is not installed; run .ci/setup", filepath.Base(name))
	}
	return path
}

// Chromium returns the path of the Chromium browser. It searches PATH for the browser's common
// names, and passes over a program that cannot print its version. On Ubuntu, for example, the
// package has only a script that asks for a snap.
func Chromium() (string, error) {
	failure := errors.New("cannot find Chromium on PATH; run .ci/setup")
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		path, err := exec.LookPath(name)
		if err != nil {
			continue
		}
		if failure = CheckStarts(path); failure == nil {
			return path, nil
		}
	}
	return "", failure
}

// CheckStarts returns an error unless a program can print its version.
func CheckStarts(path string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	c := exec.CommandContext(ctx, path, "--version")
	c.WaitDelay = time.Second // a script's children may hold the output open
	out, err := c.CombinedOutput()
	if err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		return fmt.Errorf("%s cannot start (%w): %s", path, err, bytes.TrimSpace(out))
	}
	return nil
}
