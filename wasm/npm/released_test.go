package main

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// releasedNames lists the public names of the released packages.
var releasedNames = testenv.List{Path: "testdata/released-%s.txt", Since: "0.2"}

var (
	declarationPattern = regexp.MustCompile(`^export (?:abstract )?\w+ (\w+)`)
	memberPattern      = regexp.MustCompile(
		`^  (?:(?:abstract|readonly|static|get) )*(\w+)\??[:(<]`)
	entryPointPattern  = regexp.MustCompile(`"(\.[^"]*)":`)
	elementNamePattern = regexp.MustCompile(`const NAME = "(.*)"`)
	attributesPattern  = regexp.MustCompile(`observedAttributes = \["(.*)"\]`)
	elementPartPattern = regexp.MustCompile(`part\("\w+", "(\w+)"`)
)

// publicNames returns the package's declarations and their members, its entry points, and the
// attributes and parts of its element.
func publicNames(t *testing.T) (names []string) {
	read := func(name string) string { return string(testenv.ReadFile(t, name)) }
	owner := ""
	for line := range strings.Lines(read("synod.d.ts") + read("replicated.d.ts") +
		read("testing.d.ts")) {
		if m := declarationPattern.FindStringSubmatch(line); m != nil {
			owner = m[1]
			names = append(names, owner)
		} else if m := memberPattern.FindStringSubmatch(line); m != nil {
			names = append(names, owner+"."+m[1])
		}
	}
	add := func(kind string, pattern *regexp.Regexp, file string) {
		for _, m := range pattern.FindAllStringSubmatch(read(file), -1) {
			for name := range strings.SplitSeq(m[1], `", "`) {
				names = append(names, kind+" "+name)
			}
		}
	}
	add("entry", entryPointPattern, "package.json")
	add("element", elementNamePattern, "src/element.ts")
	add("attribute", attributesPattern, "src/element.ts")
	add("part", elementPartPattern, "src/element.ts")
	return names
}

func TestExportedNamesOfEarlierReleasesStillExist(t *testing.T) {
	missing := releasedNames.Lines(t)
	for _, name := range publicNames(t) {
		delete(missing, name)
	}
	require.Empty(t, missing)
}

func TestPinReleaseWritesExportedNameList(t *testing.T) {
	releasedNames.Pin(t, testenv.Pinning(t), publicNames(t))
}

// releasedStorage holds the SQLite databases of a released group of three Replicated objects, which
// executed releasedCommands commands. The first ones are in a snapshot, and the rest in the log.
const (
	releasedStorage  = "testdata/%s-storage.tar.gz"
	releasedCommands = 22
)

func TestDurableObjectsRestoreStateStoredByEarlierReleases(t *testing.T) {
	t.Parallel()
	testenv.EachRelease(t, "0.3", func(t *testing.T, commit string) {
		d := newCounters(t)
		d.kill()
		testenv.Unpack(t, fmt.Sprintf(releasedStorage, commit), filepath.Join(d.dir, "storage"))
		d.start()
		want := map[string]int{}
		for i := range releasedCommands {
			want[fmt.Sprint(i)] = 1
		}
		require.Equal(t, want, mustCall[map[string]int](d, "/read/counts"))
		require.Equal(t, releasedCommands+1, mustCall[int](d, "/add/new"))
	})
}

func TestPinReleaseWritesDurableObjectStorageFixture(t *testing.T) {
	commit, d := testenv.Pinning(t), newCounters(t)
	for i := range releasedCommands {
		// The padding makes the log pass 1 MiB, the size at which a replica takes a snapshot.
		total, err := call[int](d, fmt.Sprint("/add/", i), strings.Repeat("x", 55_000))
		require.NoError(t, err)
		require.Equal(t, i+1, total)
	}
	d.awaitIdle()
	d.kill()
	testenv.Pack(t, fmt.Sprintf(releasedStorage, commit), filepath.Join(d.dir, "storage"))
}
