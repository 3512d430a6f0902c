package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// Situations are detected by probes, which are added to a temporary copy of the measured package.
// An overlay would be simpler, but Go's coverage tool ignores overlays.
const (
	probeCallPrefix = "probeSituation("
	probeFileName   = "probe_situation.go"
	probeHitsFile   = "situations.log"
)

const stateProbeGoCode = `package paxos

import "os"

var situationLog, _ = os.Create("` + probeHitsFile + `")

func ` + probeCallPrefix + `line string, reached bool) {
	if reached {
		situationLog.WriteString(line)
	}
}
`

// mirrorRepository makes dir look like the repository. The measured package is copied, and
// everything else is a symbolic link.
func mirrorRepository(dir string) error {
	root, err := os.Getwd()
	if err != nil {
		return err
	}
	err = os.CopyFS(filepath.Join(dir, coveredPackageDir), os.DirFS(coveredPackageDir))
	if err != nil {
		return err
	}
	for _, parent := range []string{".", filepath.Dir(coveredPackageDir)} {
		entries, err := os.ReadDir(parent)
		if err != nil {
			return err
		}
		for _, e := range entries {
			name := filepath.Join(parent, e.Name())
			err := os.Symlink(filepath.Join(root, name), filepath.Join(dir, name))
			if err != nil && !errors.Is(err, os.ErrExist) {
				return err
			}
		}
	}
	return nil
}

// addStateCoverageProbes adds a probe for each situation to the package in dir.
func addStateCoverageProbes(dir string, all []stateCoverageGoal) error {
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		return err
	}
	for _, s := range all {
		if err := addStateCoverageProbe(files, s); err != nil {
			return err
		}
	}
	return os.WriteFile(filepath.Join(dir, probeFileName), []byte(stateProbeGoCode), 0o600)
}

// addStateCoverageProbe puts the probe on the line of the method's opening brace, to preserve line
// numbers.
func addStateCoverageProbe(files []string, s stateCoverageGoal) error {
	receiver, method, _ := strings.Cut(s.probedMethod, ".")
	header := regexp.MustCompile(`\nfunc \(\w+ \*?` + regexp.QuoteMeta(receiver+") "+method+"(") +
		`[^{]*{`)
	for _, name := range files {
		text, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		if at := header.FindIndex(text); at != nil {
			return os.WriteFile(name, fmt.Appendf(nil, "%s %s%q, %s);%s",
				text[:at[1]], probeCallPrefix, s.name+"\n", s.condition, text[at[1]:]), 0o600)
		}
	}
	return fmt.Errorf("situations.txt: %s has no method %s", coveredPackageDir, s.probedMethod)
}
