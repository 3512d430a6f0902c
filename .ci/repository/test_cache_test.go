package repository_test

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/synodlab/synod/.ci/testenv"
)

func init() { testenv.DisableCache() }

// cachedDespiteChildren lists the packages that start processes but whose results may be cached,
// each with the reason why Go's cache sees everything that those processes read.
var cachedDespiteChildren = map[string]string{
	"native/node":                "it starts only its own test binary",
	"native/rsm":                 "it only builds a release, lists its own imports and runs `true`",
	"native/synod/internal/play": "it starts only its own binary",
	"playground/links":           "it starts Node only in `make pin`",
}

// Go's cache cannot see the sources of a program that a test builds or runs.
func TestPackagesThatStartProcessesDisableTheTestCache(t *testing.T) {
	const call = "func init() { testenv.DisableCache() }"
	starts, tested, disables := map[string]bool{}, map[string]bool{}, map[string]bool{}
	for _, f := range goFiles(t) {
		if slices.Contains(f.imports, "os/exec") ||
			slices.Contains(f.imports, modulePath+"native/bench/internal/servers") {
			starts[f.dir] = true
		}
		if f.isTest() {
			tested[f.dir] = true
			disables[f.dir] = disables[f.dir] || slices.Contains(readLines(t, f.path()), call)
		}
	}
	for _, dir := range slices.Sorted(maps.Keys(starts)) {
		assert.True(t, !tested[dir] || disables[dir] || cachedDespiteChildren[dir] != "",
			"%s starts processes, so one of its test files needs this line: %s", dir, call)
	}
	for dir := range cachedDespiteChildren {
		assert.True(t, starts[dir] && !disables[dir], "%s no longer needs an exception", dir)
	}
}
