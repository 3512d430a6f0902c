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
	path, pkg string
	selected  int // the number of the mutant to select in a bundle, or 0 for none
}

func (t testBinary) command(args ...string) *exec.Cmd {
	cmd := exec.Command(t.path, args...)
	cmd.Dir, cmd.Env = t.pkg, append(os.Environ(), fmt.Sprint(selectorEnv, "=", t.selected))
	return cmd
}

// A builder compiles test binaries in a temporary directory.
type builder struct {
	dir     string
	mutants []mutant
	bundled map[string][]mutant // the mutants in each package's bundle, once it has been built
}

var compileTests = []string{"test", "-c", "-vet=off", "-ldflags=-s -w"}

// bundle returns the tests of a package, with its mutants included but none of them selected.
func (b *builder) bundle(pkg string) (testBinary, error) {
	tests := testBinary{path: filepath.Join(b.dir, strings.ReplaceAll(pkg, "/", "-")), pkg: pkg}
	if _, built := b.bundled[pkg]; built {
		return tests, nil
	}
	var included []mutant
	for _, m := range b.mutants {
		if m.testPackage() != pkg && (pkg != scenarioPackage || m.search == "") {
			continue
		}
		if _, _, _, err := m.brokenFunction(""); err == nil {
			included = append(included, m)
		}
	}
	if err := buildBundle(tests.path, included, "./"+pkg, compileTests...); err != nil {
		return tests, err
	}
	b.bundled[pkg] = included
	return tests, nil
}

// build returns the tests of a package with one mutant in effect.
func (b *builder) build(m mutant, pkg string) (testBinary, error) {
	tests, err := b.bundle(pkg)
	if tests.selected = slices.Index(b.bundled[pkg], m) + 1; err != nil || tests.selected > 0 {
		return tests, err
	}
	// A mutant that changes more than one function, or a constant, needs a binary of its own.
	broken, err := m.apply()
	if err != nil {
		return tests, err
	}
	overlay, err := writeOverlay(b.dir, map[string]string{m.file: broken})
	if err != nil {
		return tests, err
	}
	tests.path = filepath.Join(b.dir, "single")
	args := slices.Concat(compileTests, []string{"-overlay", overlay, "-o", tests.path, "./" + pkg})
	if out, err := exec.Command("go", args...).CombinedOutput(); err != nil {
		return tests, fmt.Errorf("%s does not compile:\n%s", m.name, out)
	}
	return tests, nil
}
