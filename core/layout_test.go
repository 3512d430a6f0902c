// These tests enforce the rules that apply to the whole repository: which packages may import
// which, what stays compatible, and whether the manual matches the code.
package core_test

import (
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// module is the path that every import of ours begins with.
const module = "github.com/synodlab/synod/"

// repository is the path of the repository's root directory.
const repository = ".."

// topLevel lists the entries allowed in the root directory. bin holds the build outputs.
var topLevel = []string{
	"LICENSE", "Makefile", "README.md", "bin", "core", "go.mod", "go.sum", "native", "playground",
	"wasm",
}

// notInCore lists the packages that core must not import, because they would enlarge the
// WebAssembly download (fmt, encoding/json, reflect, net) or make runs nondeterministic (time,
// math/rand, os, sync). Each path includes its subpackages.
var notInCore = []string{
	"crypto", "encoding/json", "fmt", "io/ioutil", "log", "math/rand", "net", "os",
	"os/exec", "reflect", "runtime", "sync", "syscall", "text", "time",
}

// An importRule lists the direct imports that are allowed for the packages in one folder and below.
type importRule struct {
	dir     string
	ours    []string // folders of this module; "core" means any package of core
	library []string // standard packages; nil allows all that no other rule forbids
	foreign []string // third-party modules
}

// embedded lists the packages for embedding files. In core, only the scenario library may use them.
var embedded = []string{"embed", "io/fs"}

// importRules is the table of allowed imports. The entry with the longest matching dir applies.
// Packages under the same rule may import each other.
var importRules = []importRule{
	{dir: "core/paxos", library: []string{"encoding/binary", "errors", "math/bits"}},
	{dir: "core/invariant", ours: []string{"core/paxos"}},
	{dir: "core/witness", ours: []string{"core/paxos"}},
	{dir: "core/release"},
	{dir: "core/trace"},
	{dir: "core/kv", ours: []string{"core/paxos"}, foreign: []string{"github.com/tidwall/btree"}},
	{dir: "core/sim", ours: []string{"core/trace"}},
	{dir: "core/check", ours: []string{"core/trace"}},
	{dir: "core/diagram", ours: []string{"core/trace"}},
	{dir: "core/protocols", ours: []string{"core/paxos", "core/kv", "core/sim", "core/check",
		"core/trace", "core/invariant"}},
	{dir: "core/explore", ours: []string{"core/sim", "core/check", "core/trace"}},
	{dir: "core/scenario", ours: []string{"core"}},
	{dir: "core/scenario/internal/syntax", ours: []string{"core/sim", "core/trace"}},
	{dir: "native/node", ours: []string{"core/paxos", "core/kv", "native/disk", "native/wire",
		"native/internal/metric", "native/internal/notice", "native/internal/rsm", "native/rsm"},
		foreign: []string{"*"}},
	{dir: "native/rsm", ours: []string{"core/paxos", "native/disk", "native/wire",
		"native/internal/certs", "native/internal/metric", "native/internal/rsm",
		"native/internal/version"}, foreign: []string{"*"}},
	{dir: "native/rsm/rsmtest", ours: []string{"core/paxos", "native/internal/memfs",
		"native/internal/rsm", "native/rsm"}, foreign: []string{"*"}},
	{dir: "native/internal/rsm", ours: []string{"core/paxos", "core/trace", "native/disk",
		"native/wire", "native/internal/certs", "native/internal/flight", "native/internal/notice",
		"native/internal/metric", "native/internal/version"}, foreign: []string{"*"}},
	{dir: "native/internal/rsm/sim", ours: []string{"core/paxos", "core/trace", "core/invariant",
		"native/disk", "native/wire", "native/internal/flight", "native/internal/memfs",
		"native/internal/rsm", "native/internal/seeds", "native/internal/conform",
		"native/internal/metric"}, foreign: []string{"*"}},
	{dir: "native/etcd", ours: []string{"core/paxos", "core/kv", "native/node", "native/snapfile",
		"native/internal/rpc", "native/internal/socket", "native/pipeline", "native/wire",
		"native/internal/rsm/base"}, foreign: []string{"*"}},
}

// source is one Go file and its direct imports.
type source struct {
	dir, name string // dir relative to the repository root, with slashes
	imports   []string
}

func (s source) test() bool   { return strings.HasSuffix(s.name, "_test.go") }
func (s source) path() string { return path.Join(s.dir, s.name) }
func (s source) in(dir string) bool {
	return under(s.dir, dir)
}

// under reports whether p is dir or a path inside it.
func under(p, dir string) bool { return p == dir || strings.HasPrefix(p, dir+"/") }

func underAny(p string, dirs []string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return under(p, dir) })
}

// built reports whether a folder holds generated files or test data rather than sources.
func built(name string) bool {
	return name == "node_modules" || name == "dist" || name == "build" || name == "testdata" ||
		name == "bin" || strings.HasPrefix(name, ".") && name != "." && name != ".." &&
		name != ".github"
}

// files lists the repository's source files that have one of these extensions.
func files(t *testing.T, endings ...string) []string {
	t.Helper()
	var found []string
	walk := func(p string, d fs.DirEntry, err error) error {
		require.NoError(t, err)
		if d.IsDir() && built(d.Name()) {
			return filepath.SkipDir
		}
		if !d.IsDir() && slices.Contains(endings, filepath.Ext(p)) {
			rel, err := filepath.Rel(repository, p)
			require.NoError(t, err)
			found = append(found, filepath.ToSlash(rel))
		}
		return nil
	}
	require.NoError(t, filepath.WalkDir(repository, walk))
	require.NotEmpty(t, found)
	return found
}

func lines(t *testing.T, name string) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(repository, name))
	require.NoError(t, err)
	return strings.Split(strings.TrimSuffix(string(text), "\n"), "\n")
}

func sources(t *testing.T) []source {
	t.Helper()
	var all []source
	for _, name := range files(t, ".go") {
		parsed, err := parser.ParseFile(token.NewFileSet(), filepath.Join(repository, name), nil,
			parser.ImportsOnly)
		require.NoError(t, err)
		s := source{dir: path.Dir(name), name: path.Base(name)}
		for _, spec := range parsed.Imports {
			imported, err := strconv.Unquote(spec.Path.Value)
			require.NoError(t, err)
			s.imports = append(s.imports, imported)
		}
		all = append(all, s)
	}
	return all
}

func ruleFor(dir string) (importRule, bool) {
	best, found := importRule{}, false
	for _, r := range importRules {
		if under(dir, r.dir) && len(r.dir) >= len(best.dir) {
			best, found = r, true
		}
	}
	return best, found
}

// foreignTo reports whether an import path is outside the standard library.
func foreignTo(imported string) bool {
	first, _, _ := strings.Cut(imported, "/")
	return strings.Contains(first, ".")
}

// refusal returns the reason why a file under rule r may not import a package, or "" if it may.
func (r importRule) refusal(imported string) string {
	ours, isOurs := strings.CutPrefix(imported, module)
	switch {
	case isOurs && !under(ours, r.dir) && !underAny(ours, r.ours):
		return "may import only these of our packages: " + strings.Join(r.ours, " ")
	case isOurs:
		return ""
	case foreignTo(imported) && !slices.Contains(r.foreign, "*") &&
		!underAny(imported, r.foreign):
		return "may import only these third-party modules: " + strings.Join(r.foreign, " ")
	case !foreignTo(imported) && r.library != nil && !slices.Contains(r.library, imported):
		return "may import only these standard packages: " + strings.Join(r.library, " ")
	}
	return ""
}

func TestEachPackageImportsOnlyWhatItsRuleAllows(t *testing.T) {
	for _, s := range sources(t) {
		r, found := ruleFor(s.dir)
		if s.test() || !found {
			continue
		}
		for _, imported := range s.imports {
			if why := r.refusal(imported); why != "" {
				t.Errorf("%s imports %s: %s %s", s.path(), imported, r.dir, why)
			}
		}
	}
}

func TestEveryPackageOfCoreHasAnImportRule(t *testing.T) {
	for _, s := range sources(t) {
		if s.in("core") && !s.test() {
			_, found := ruleFor(s.dir)
			require.True(t, found, "%s: %s has no import rule", s.path(), s.dir)
		}
	}
}

func TestCoreImportsNoHeavyOrNondeterministicPackage(t *testing.T) {
	for _, s := range sources(t) {
		if !s.in("core") || s.test() {
			continue
		}
		for _, imported := range s.imports {
			if underAny(imported, notInCore) {
				t.Errorf("%s imports %s", s.path(), imported)
			}
			if under(imported, "compress") && !s.in("core/scenario/link") {
				t.Errorf("%s imports %s: the page has CompressionStream", s.path(), imported)
			}
			if slices.Contains(embedded, imported) && !s.in("core/scenario/library") {
				t.Errorf("%s imports %s: only the library has files", s.path(), imported)
			}
		}
	}
}

func TestOnlyPackageWireImportsTheWebSocketLibrary(t *testing.T) {
	for _, s := range sources(t) {
		if s.in("native/wire") {
			continue
		}
		for _, imported := range s.imports {
			if under(imported, "nhooyr.io/websocket") {
				t.Errorf("%s imports %s: only native/wire may use WebSockets", s.path(), imported)
			}
		}
	}
}

func TestPlaygroundAndWasmImportNoNativePackage(t *testing.T) {
	for _, s := range sources(t) {
		if s.test() || !(s.in("wasm") || s.in("playground") && !s.in("playground/tests")) {
			continue
		}
		for _, imported := range s.imports {
			if under(imported, module+"native") {
				t.Errorf("%s imports %s", s.path(), imported)
			}
		}
	}
}

func TestRepositoryRootHasOnlyAllowedEntries(t *testing.T) {
	entries, err := os.ReadDir(repository)
	require.NoError(t, err)
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), ".") {
			require.Contains(t, topLevel, e.Name())
		}
	}
}

// These modules are used both as libraries and as tools, so both module files must require the same
// version.
func TestToolsModAndGoModAgreeOnDependencyVersions(t *testing.T) {
	for _, shared := range []string{
		"github.com/evanw/esbuild", "github.com/syumai/workers", "github.com/tetratelabs/wazero",
	} {
		product, tools := pinned(t, "go.mod", shared), pinned(t, ".ci/tools.mod", shared)
		require.NotEmpty(t, product, shared)
		require.Equal(t, product, tools, shared)
	}
}

// pinned returns the version of a module that a module file requires, or "".
func pinned(t *testing.T, file, wanted string) string {
	t.Helper()
	for _, line := range lines(t, file) {
		words := strings.Fields(strings.TrimPrefix(line, "require "))
		if len(words) >= 2 && words[0] == wanted {
			return words[1]
		}
	}
	return ""
}

func TestNpmLockfilesContainNoRegistryURLs(t *testing.T) {
	for _, file := range []string{"playground/package-lock.json", "wasm/edge/package-lock.json",
		".ci/etcd3/package-lock.json", "wasm/npm/deno/package-lock.json"} {
		text := strings.Join(lines(t, file), "\n")
		require.NotContains(t, text, `"resolved"`, file)
		require.Contains(t, text, `"integrity"`, file)
	}
}

func TestImportRulesRefuseForbiddenImports(t *testing.T) {
	paxos, _ := ruleFor("core/paxos")
	require.NotEmpty(t, paxos.refusal("strings"))
	require.NotEmpty(t, paxos.refusal(module+"core/trace"))
	require.NotEmpty(t, paxos.refusal("github.com/tidwall/btree"))
	require.Empty(t, paxos.refusal("math/bits"))
	link, _ := ruleFor("core/scenario/link")
	require.Equal(t, "core/scenario", link.dir)
	require.Empty(t, link.refusal(module+"core/scenario"))
	require.NotEmpty(t, link.refusal(module+"native/node"))
	kv, _ := ruleFor("core/kv")
	require.Empty(t, kv.refusal("github.com/tidwall/btree"))
	require.NotEmpty(t, kv.refusal("github.com/tidwall/btreelike"))
	require.True(t, underAny("os/exec", notInCore))
	require.False(t, underAny("osmosis", notInCore))
}

// The groups of subcommands share only cli, so each can be read by itself.
func TestSubcommandPackagesDoNotImportEachOther(t *testing.T) {
	const internal = "native/synod/internal/"
	seen := 0
	for _, s := range sources(t) {
		if !strings.HasPrefix(s.dir, internal) || s.test() {
			continue
		}
		seen++
		for _, imported := range s.imports {
			to, ok := strings.CutPrefix(imported, module+internal)
			if ok && to != "cli" {
				t.Errorf("%s imports %s", s.path(), imported)
			}
		}
	}
	require.Positive(t, seen)
}

// rsmParts are the packages of native/internal/rsm. Each may import only those before it.
var rsmParts = []string{"recording", "member", "frame", "base", "snapshot", "apply", "storage",
	"salvage", "peer", "request", "placement", "status", "examine", "engine", "plain", "backup",
	"adminapi", "sim"}

func TestReplicationPackagesImportOnlyLowerLayers(t *testing.T) {
	const parts = "native/internal/rsm/"
	for _, s := range sources(t) {
		from, isPart := strings.CutPrefix(s.dir, parts)
		if !isPart || s.test() {
			continue
		}
		require.Contains(t, rsmParts, from)
		for _, imported := range s.imports {
			to, ok := strings.CutPrefix(imported, module+parts)
			if ok && slices.Index(rsmParts, to) > slices.Index(rsmParts, from) {
				t.Errorf("%s imports %s, which is above it", s.path(), to)
			}
		}
	}
}

// A test may skip itself in short mode or under the race detector, because another part of the
// suite runs it. Otherwise it must call package testenv, so that CI never skips it silently.
func TestNoTestSkipsSilently(t *testing.T) {
	skip := regexp.MustCompile(`\b(t|b|f|tb)\.Skip(f|Now)?\(`)
	mode := regexp.MustCompile(`Short\(\)|\brace(d|Enabled)?\b|SYNOD_PICTURES|--- SKIP`)
	for _, name := range files(t, ".go") {
		all := lines(t, name)
		for i, line := range all {
			if strings.HasSuffix(name, "_test.go") && skip.MatchString(line) &&
				!mode.MatchString(all[i-2]+all[i-1]) {
				t.Errorf("%s:%d: call testenv.Missing or testenv.Soak instead of Skip", name, i+1)
			}
		}
	}
}
