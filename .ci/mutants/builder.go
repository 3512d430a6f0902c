package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// A testBinary holds the compiled tests of a package.
type testBinary struct {
	path, pkg      string
	selectedMutant int // the number of the mutant to select in a bundle, or 0 for none
}

func (t testBinary) command(args ...string) *exec.Cmd {
	cmd := exec.Command(t.path, args...)
	cmd.Dir = t.pkg
	cmd.Env = append(os.Environ(), fmt.Sprint(selectedMutantEnv, "=", t.selectedMutant))
	return cmd
}

// A testBinaryBuilder compiles test binaries in a temporary directory.
type testBinaryBuilder struct {
	tempDir          string
	mutants          []mutant
	mutantsByPackage map[string][]mutant // the mutants in each bundle that has been built
}

var compileTestArgs = []string{"test", "-c", "-vet=off", "-ldflags=-s -w"}

// buildAllMutants returns the tests of a package, with its mutants included but none of them
// selected.
func (b *testBinaryBuilder) buildAllMutants(pkg string) (testBinary, error) {
	tests := testBinary{path: filepath.Join(b.tempDir, strings.ReplaceAll(pkg, "/", "-")), pkg: pkg}
	if _, built := b.mutantsByPackage[pkg]; built {
		return tests, nil
	}
	var included []mutant
	for _, m := range b.mutants {
		if m.testPackage() != pkg && (pkg != scenarioPackage || m.killingScenarios == "") {
			continue
		}
		if _, _, _, err := m.mutatedFunction(""); err == nil {
			included = append(included, m)
		}
	}
	if err := buildWithMutants(tests.path, included, "./"+pkg, compileTestArgs...); err != nil {
		return tests, err
	}
	b.mutantsByPackage[pkg] = included
	return tests, nil
}

// buildForMutant returns the tests of a package with one mutant in effect.
func (b *testBinaryBuilder) buildForMutant(m mutant, pkg string) (testBinary, error) {
	tests, err := b.buildAllMutants(pkg)
	tests.selectedMutant = slices.Index(b.mutantsByPackage[pkg], m) + 1
	if err != nil || tests.selectedMutant > 0 {
		return tests, err
	}
	// A mutant that changes more than one function, or a constant, needs a binary of its own.
	broken, err := m.mutatedSource()
	if err != nil {
		return tests, err
	}
	overlay, err := writeBuildOverlay(b.tempDir, map[string]string{m.file: broken})
	if err != nil {
		return tests, err
	}
	tests.path = filepath.Join(b.tempDir, "single")
	args := slices.Concat(compileTestArgs,
		[]string{"-overlay", overlay, "-o", tests.path, "./" + pkg})
	if out, err := exec.Command("go", args...).CombinedOutput(); err != nil {
		return tests, fmt.Errorf("%s does not compile:\n%s", m.name, out)
	}
	return tests, nil
}
