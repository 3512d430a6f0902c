// Package testenv decides what happens to a test that this machine cannot run.
//
// If the environment variable CI is set, the test fails, so that a green build means that every
// test ran. Elsewhere the test is skipped, and is noted in the file that SKIPPED_TESTS names.
// `make test` prints that file when it ends.
package testenv

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Missing ends a test because of a missing precondition, which the message names.
func Missing(t testing.TB, format string, args ...any) {
	t.Helper()
	reason := fmt.Sprintf(format, args...)
	if err := Skipped(t.Name(), reason); err != nil {
		t.Fatal(err)
	}
	t.Skip(reason)
}

// Skipped notes that some tests cannot run. It is for TestMain, which must fail if there is an
// error. Tests call Missing instead.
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

// Chromium looks for the browser on PATH, under the names that common systems give it.
func Chromium() (path string, err error) {
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if path, err := exec.LookPath(name); err == nil {
			return path, nil
		}
	}
	return "", errors.New("there is no Chromium on PATH; run .ci/setup")
}
