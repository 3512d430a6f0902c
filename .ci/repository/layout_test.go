// These tests enforce the rules that apply to the whole repository: which packages may import
// which, what stays compatible, and whether the manual matches the code.
package repository_test

import (
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// modulePath is the path that every import of ours begins with.
const modulePath = "github.com/synodlab/synod/"

// repoRoot is the path of the repository's root directory.
const repoRoot = "../.."

// bannedInCore lists the packages that core must not import, because they would enlarge the
// WebAssembly download (fmt, encoding/json, reflect, net) or make runs nondeterministic (time,
// math/rand, os, sync). Each path includes its subpackages.
var bannedInCore = []string{
	"crypto", "encoding/json", "fmt", "io/ioutil", "log", "math/rand", "net", "os",
	"os/exec", "reflect", "runtime", "sync", "syscall", "text", "time",
}

// An importRule lists the direct imports that are allowed for the packages in one folder and below.
type importRule struct {
	dir        string
	ownDirs    []string // folders of this module; "core" means any package of core
	stdlib     []string // standard packages; nil allows all that no other rule forbids
	thirdParty []string // third-party modules
}

// embedPackages lists the packages for embedding files. In core, only the scenario library may use
// them.
var embedPackages = []string{"embed", "io/fs"}

// importRules is the table of allowed imports. The entry with the longest matching dir applies.
// Packages under the same rule may import each other.
var importRules = []importRule{
	{dir: "core/paxos", stdlib: []string{"encoding/binary", "errors", "math/bits"}},
	{dir: "core/invariant", ownDirs: []string{"core/paxos"}},
	{dir: "core/witness", ownDirs: []string{"core/paxos"}},
	{dir: "core/release"},
	{dir: "core/trace"},
	{dir: "core/internal/votes", ownDirs: []string{"core/internal/phrase"}},
	{dir: "core/kv", ownDirs: []string{"core/paxos"},
		thirdParty: []string{"github.com/tidwall/btree"}},
	{dir: "core/internal/list"},
	{dir: "core/sim", ownDirs: []string{"core/trace", "core/internal/list"}},
	{dir: "core/internal/phrase", ownDirs: []string{"core/trace"}},
	{dir: "core/check", ownDirs: []string{"core/trace", "core/internal/phrase"}},
	{dir: "core/diagram", ownDirs: []string{"core/trace", "core/internal/phrase"}},
	{dir: "core/protocols", ownDirs: []string{"core/paxos", "core/kv", "core/sim", "core/check",
		"core/trace", "core/invariant", "core/internal/list"}},
	{dir: "core/explore", ownDirs: []string{"core/sim", "core/check", "core/trace"}},
	{dir: "core/narrator", ownDirs: []string{"core/scenario", "core/protocols", "core/sim",
		"core/check", "core/diagram", "core/trace", "core/internal/phrase", "core/internal/list"}},
	{dir: "core/scenario", ownDirs: []string{"core"}},
	{dir: "core/scenario/internal/syntax", ownDirs: []string{"core/sim", "core/trace"}},
	{dir: "native/node", ownDirs: []string{"core/paxos", "core/kv", "native/disk", "native/wire",
		"native/internal/metric", "native/internal/notice", "native/internal/engine", "native/rsm",
		"native/internal/audit", "native/internal/health", "native/internal/datafile",
		"native/internal/revtime", "native/internal/who"},
		thirdParty: []string{"*"}},
	{dir: "native/rsm", ownDirs: []string{"core/paxos", "native/disk", "native/wire",
		"native/internal/certs", "native/internal/metric", "native/internal/engine",
		"native/internal/version", "native/internal/notice", "native/internal/health",
		"native/internal/socket"},
		thirdParty: []string{"*"}},
	{dir: "native/rsm/rsmtest", ownDirs: []string{"core/paxos", "native/internal/sim",
		"native/internal/engine", "native/rsm", "wasm/durable/fields"}, thirdParty: []string{"*"}},
	{dir: "native/internal/engine", ownDirs: []string{"core/paxos", "core/trace", "native/disk",
		"native/wire", "native/internal/certs", "native/internal/flight", "native/internal/notice",
		"native/internal/metric", "native/internal/version", "native/internal/bufpool",
		"native/internal/health", "native/internal/datafile", "native/internal/textfile",
		"native/internal/who"},
		thirdParty: []string{"*"}},
	{dir: "native/internal/datafile"},
	{dir: "native/internal/who"},
	{dir: "playground/bundle/check", ownDirs: []string{"playground/bundle/internal/sources"}},
	{dir: "playground/bundle/internal/sources"},
	{dir: "native/internal/health", ownDirs: []string{"core/paxos"}},
	{dir: "native/internal/sim", ownDirs: []string{"core/paxos", "core/trace", "core/invariant",
		"native/disk", "native/wire", "native/internal/flight", "native/internal/engine",
		"native/internal/metric", "native/internal/health", "native/internal/timeline",
		"native/internal/electionreplay"},
		thirdParty: []string{"*"}},
	{dir: "native/internal/sim/storesim", ownDirs: []string{"core", "native"},
		thirdParty: []string{"*"}},
	{dir: "native/etcd", ownDirs: []string{"core/paxos", "core/kv", "native/node",
		"native/snapfile", "native/internal/bufpool", "native/internal/sysmem",
		"native/internal/usage", "native/internal/pbwire", "native/internal/revtime",
		"native/internal/rpc", "native/internal/socket", "native/pipeline", "native/wire",
		"native/internal/engine/base", "native/internal/notice", "native/internal/health",
		"native/internal/who", "native/internal/activity"},
		thirdParty: []string{"*"}},
}

// goFile is one Go file and its direct imports.
type goFile struct {
	dir, name string // dir relative to the repository root, with slashes
	imports   []string
}

func (s goFile) isTest() bool { return strings.HasSuffix(s.name, "_test.go") }
func (s goFile) path() string { return path.Join(s.dir, s.name) }
func (s goFile) inDir(dir string) bool {
	return isUnder(s.dir, dir)
}

// isUnder reports whether p is dir or a path inside it.
func isUnder(p, dir string) bool { return p == dir || strings.HasPrefix(p, dir+"/") }

func isUnderAny(p string, dirs []string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return isUnder(p, dir) })
}

// sourceFiles lists the files with one of these extensions, apart from test data and CI's tools.
func sourceFiles(t *testing.T, endings ...string) []string {
	t.Helper()
	found := slices.DeleteFunc(testenv.ProjectFiles(t, repoRoot), func(name string) bool {
		isTool := isUnder(name, ".ci") && !isUnder(name, ".ci/repository")
		return isTool || isTestData(name) || !slices.Contains(endings, path.Ext(name))
	})
	require.NotEmpty(t, found)
	return found
}

func isTestData(name string) bool { return strings.Contains(name, "/testdata/") }

func readLines(t *testing.T, name string) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(repoRoot, name))
	require.NoError(t, err)
	return strings.Split(strings.TrimSuffix(string(text), "\n"), "\n")
}

func goFiles(t *testing.T) []goFile {
	t.Helper()
	var all []goFile
	for _, name := range sourceFiles(t, ".go") {
		parsed, err := parser.ParseFile(token.NewFileSet(), filepath.Join(repoRoot, name), nil,
			parser.ImportsOnly)
		require.NoError(t, err)
		s := goFile{dir: path.Dir(name), name: path.Base(name)}
		for _, spec := range parsed.Imports {
			imported, err := strconv.Unquote(spec.Path.Value)
			require.NoError(t, err)
			s.imports = append(s.imports, imported)
		}
		all = append(all, s)
	}
	return all
}

func importRuleFor(dir string) (importRule, bool) {
	best, found := importRule{}, false
	for _, r := range importRules {
		if isUnder(dir, r.dir) && len(r.dir) >= len(best.dir) {
			best, found = r, true
		}
	}
	return best, found
}

// isOutsideStdlib reports whether an import path is outside the standard library.
func isOutsideStdlib(imported string) bool {
	first, _, _ := strings.Cut(imported, "/")
	return strings.Contains(first, ".")
}

// whyForbidden returns the reason why a file under rule r may not import a package, or "" if it
// may.
func (r importRule) whyForbidden(imported string) string {
	ours, isOurs := strings.CutPrefix(imported, modulePath)
	switch {
	case isOurs && !isUnder(ours, r.dir) && !isUnderAny(ours, r.ownDirs):
		return "may import only these of our packages: " + strings.Join(r.ownDirs, " ")
	case isOurs:
		return ""
	case isOutsideStdlib(imported) && !slices.Contains(r.thirdParty, "*") &&
		!isUnderAny(imported, r.thirdParty):
		return "may import only these third-party modules: " + strings.Join(r.thirdParty, " ")
	case !isOutsideStdlib(imported) && r.stdlib != nil && !slices.Contains(r.stdlib, imported):
		return "may import only these standard packages: " + strings.Join(r.stdlib, " ")
	}
	return ""
}

func TestEachPackageImportsOnlyWhatItsRuleAllows(t *testing.T) {
	for _, s := range goFiles(t) {
		r, found := importRuleFor(s.dir)
		if s.isTest() || !found {
			continue
		}
		for _, imported := range s.imports {
			if why := r.whyForbidden(imported); why != "" {
				t.Errorf("%s imports %s: %s %s", s.path(), imported, r.dir, why)
			}
		}
	}
}

func TestEveryPackageOfCoreHasAnImportRule(t *testing.T) {
	for _, s := range goFiles(t) {
		if s.inDir("core") && !s.isTest() {
			_, found := importRuleFor(s.dir)
			require.True(t, found, "%s: %s has no import rule", s.path(), s.dir)
		}
	}
}

func TestCoreImportsNoHeavyOrNondeterministicPackage(t *testing.T) {
	for _, s := range goFiles(t) {
		if !s.inDir("core") || s.isTest() {
			continue
		}
		for _, imported := range s.imports {
			if isUnderAny(imported, bannedInCore) {
				t.Errorf("%s imports %s", s.path(), imported)
			}
			if isUnder(imported, "compress") && !s.inDir("core/scenario/link") {
				t.Errorf("%s imports %s: the page has CompressionStream", s.path(), imported)
			}
			if slices.Contains(embedPackages, imported) && !s.inDir("core/scenario/library") {
				t.Errorf("%s imports %s: only the library has files", s.path(), imported)
			}
		}
	}
}

func TestOnlyPackageWireImportsTheWebSocketLibrary(t *testing.T) {
	for _, s := range goFiles(t) {
		if s.inDir("native/wire") {
			continue
		}
		for _, imported := range s.imports {
			if isUnder(imported, "nhooyr.io/websocket") {
				t.Errorf("%s imports %s: only native/wire may use WebSockets", s.path(), imported)
			}
		}
	}
}

func TestPlaygroundAndWasmImportNoNativePackage(t *testing.T) {
	for _, s := range goFiles(t) {
		if s.isTest() ||
			!(s.inDir("wasm") || (s.inDir("playground") && !s.inDir("playground/tests"))) {
			continue
		}
		for _, imported := range s.imports {
			if isUnder(imported, modulePath+"native") {
				t.Errorf("%s imports %s", s.path(), imported)
			}
		}
	}
}

func TestRepositoryRootHasOnlyAllowedEntries(t *testing.T) {
	tracked, err := testenv.TrackedFiles(repoRoot)
	if err != nil {
		testenv.Missing(t, "git cannot list the tracked files: %v", err)
	}
	for name := range tracked {
		if !strings.HasPrefix(name, ".") {
			entry, _, _ := strings.Cut(name, "/")
			require.Contains(t, testenv.TopLevel, entry)
		}
	}
}

// These modules are used both as libraries and as tools, so both module files must require the same
// version.
func TestToolsModAndGoModAgreeOnDependencyVersions(t *testing.T) {
	for _, shared := range []string{
		"github.com/evanw/esbuild", "github.com/syumai/workers", "github.com/tetratelabs/wazero",
	} {
		product := requiredVersion(t, "go.mod", shared)
		tools := requiredVersion(t, ".ci/tools.mod", shared)
		require.NotEmpty(t, product, shared)
		require.Equal(t, product, tools, shared)
	}
}

// requiredVersion returns the version of a module that a module file requires, or "".
func requiredVersion(t *testing.T, file, wanted string) string {
	t.Helper()
	for _, line := range readLines(t, file) {
		words := strings.Fields(strings.TrimPrefix(line, "require "))
		if len(words) >= 2 && words[0] == wanted {
			return words[1]
		}
	}
	return ""
}

func TestNpmLockfilesContainNoRegistryURLs(t *testing.T) {
	for _, file := range []string{"playground/package-lock.json", "wasm/edge/package-lock.json",
		".ci/etcd3/package-lock.json", "wasm/npm/deno/package-lock.json",
		"wasm/npm/sqlite/package-lock.json",
		"playground/manual/package-lock.json", "native/examples/locks/worker/package-lock.json"} {
		text := strings.Join(readLines(t, file), "\n")
		require.NotContains(t, text, `"resolved"`, file)
		require.Contains(t, text, `"integrity"`, file)
	}
}

func TestImportRulesRefuseForbiddenImports(t *testing.T) {
	paxos, _ := importRuleFor("core/paxos")
	require.NotEmpty(t, paxos.whyForbidden("strings"))
	require.NotEmpty(t, paxos.whyForbidden(modulePath+"core/trace"))
	require.NotEmpty(t, paxos.whyForbidden("github.com/tidwall/btree"))
	require.Empty(t, paxos.whyForbidden("math/bits"))
	link, _ := importRuleFor("core/scenario/link")
	require.Equal(t, "core/scenario", link.dir)
	require.Empty(t, link.whyForbidden(modulePath+"core/scenario"))
	require.NotEmpty(t, link.whyForbidden(modulePath+"native/node"))
	kv, _ := importRuleFor("core/kv")
	require.Empty(t, kv.whyForbidden("github.com/tidwall/btree"))
	require.NotEmpty(t, kv.whyForbidden("github.com/tidwall/btreelike"))
	require.True(t, isUnderAny("os/exec", bannedInCore))
	require.False(t, isUnderAny("osmosis", bannedInCore))
}

// The groups of subcommands share only cli and remote, so each can be read by itself. Package app
// assembles them.
func TestSubcommandPackagesDoNotImportEachOther(t *testing.T) {
	const internal = "native/synod/internal/"
	seen := 0
	for _, s := range goFiles(t) {
		if !strings.HasPrefix(s.dir, internal) || s.isTest() || s.inDir(internal+"app") {
			continue
		}
		seen++
		for _, imported := range s.imports {
			to, ok := strings.CutPrefix(imported, modulePath+internal)
			if ok && to != "cli" && to != "remote" {
				t.Errorf("%s imports %s", s.path(), imported)
			}
		}
	}
	require.Positive(t, seen)
}

// engineLayers are the packages in native/internal/engine, including package engine itself. Each
// may import only those before it.
var engineLayers = []string{"recording", "member", "frame", "base", "snapshot", "apply", "storage",
	"salvage", "peer", "request", "placement", "status", "examine", "engine", "plain", "backup",
	"adminapi"}

func TestEnginePackagesImportOnlyLowerLayers(t *testing.T) {
	const engine = "native/internal/engine"
	for _, s := range goFiles(t) {
		if !s.inDir(engine) || s.isTest() {
			continue
		}
		from := path.Base(s.dir)
		require.Contains(t, engineLayers, from)
		for _, imported := range s.imports {
			to := path.Base(imported)
			if isUnder(imported, modulePath+engine) &&
				slices.Index(engineLayers, to) > slices.Index(engineLayers, from) {
				t.Errorf("%s imports %s, which is above it", s.path(), to)
			}
		}
	}
}

// A test may pass on the skip of a child process. Otherwise it must call package testenv, so that
// some target runs it, and CI never skips it silently.
func TestNoTestSkipsSilently(t *testing.T) {
	skip := regexp.MustCompile(`\b(t|b|f|tb)\.Skip(f|Now)?\(`)
	for _, name := range sourceFiles(t, ".go") {
		all := readLines(t, name)
		for i, line := range all {
			if strings.HasSuffix(name, "_test.go") && skip.MatchString(line) &&
				!strings.Contains(all[i-2]+all[i-1], "--- SKIP") {
				t.Errorf("%s:%d: call testenv.Missing or declare a class instead of Skip", name, i+1)
			}
		}
	}
}

// Package rsmtest is not covered by this rule, because a user's machine may depend on GOMAXPROCS.
func TestNoTestStartsASynctestBubbleDirectly(t *testing.T) {
	call := regexp.MustCompile(`\bsynctest\.Test\(`)
	for _, name := range sourceFiles(t, ".go") {
		if !strings.HasSuffix(name, "_test.go") {
			continue
		}
		for i, line := range readLines(t, name) {
			if call.MatchString(line) {
				t.Errorf("%s:%d: call virtualtime.Test, or the race detector may crash", name, i+1)
			}
		}
	}
}
