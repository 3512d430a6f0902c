//go:build unix

package repository_test

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

const examplesPage = "native/examples/README.md"

func TestReplicatedListGuideWorksAsWritten(t *testing.T) {
	testenv.Soak(t)
	guide := pageSection(t, examplesPage, "A list built directly on the core")
	guide = insertBefore(t, guide, "ask -X POST", "before=$(wc -l < 0.log)")
	guide = insertBefore(t, guide, "crash 0 1;", "test $(wc -l < 0.log) -lt $before")
	runGuide(t, guide)
}

func TestLockServiceSurvivesCrashesAndDiskReplacement(t *testing.T) {
	guide := pageSection(t, examplesPage, "A lock service")
	guide = insertBefore(t, guide, "rm -r data1",
		"until ls data2/snap-* data3/snap-* >&2; do sleep 1; done")
	runGuide(t, awaitHealthBeforeStatus(t, guide))
}

// awaitHealthBeforeStatus delays a guide's `synod status`, which fails until the other nodes have
// heard from one that has just started.
func awaitHealthBeforeStatus(t *testing.T, guide string) string {
	t.Helper()
	return insertBefore(t, guide, "./synod status",
		"until ./synod status --endpoint 127.0.0.1:7001 | grep 'survives 1' >&2; do sleep 1; done")
}

// insertBefore adds a wait or a check that a reader does not need, before a command of a guide.
func insertBefore(t *testing.T, guide, command, added string) string {
	t.Helper()
	require.Equal(t, 1, strings.Count(guide, "\n$ "+command), command)
	return strings.Replace(guide, "\n$ "+command, "\n$ "+added+"\n$ "+command, 1)
}

func TestBoltUpgradeAndRestoreGuideWorksAsWritten(t *testing.T) {
	testenv.Soak(t)
	runGuide(t, pageSection(t, examplesPage, "A replicated bbolt database"))
}

func TestProtocolExampleWorksInAModuleOfItsOwn(t *testing.T) {
	runGuide(t, pageSection(t, examplesPage, "Searching a protocol of your own"))
}

// rsmProgram is a file that imports every public package that the README of rsm offers.
const rsmProgram = "```go\n" + `// main.go
package main

import (
	"fmt"

	_ "github.com/synodlab/synod/native/rsm"
	_ "github.com/synodlab/synod/native/rsm/rsmprom"
	_ "github.com/synodlab/synod/native/rsm/rsmtest"
)

func main() { fmt.Println("built") }
` + "```\n"

func TestRSMCommandsLeaveAModuleThatBuilds(t *testing.T) {
	t.Parallel()
	first := codeBlockPattern.FindStringSubmatch(markdownFiles(t)["native/rsm/README.md"])
	require.Equal(t, "sh", first[1])
	recipe := "```console\n$ go mod init myservice\n"
	for command := range strings.Lines(first[2]) {
		recipe += "$ " + command
	}
	recipe += "```\n"

	const build = "```console\n$ go build -mod=readonly\n$ ./myservice\nbuilt\n```\n"
	for name, guide := range map[string]string{
		"the program exists already":   rsmProgram + recipe + build,
		"the program is written later": recipe + rsmProgram + build,
	} {
		t.Run(name, func(t *testing.T) { runGuide(t, guide) })
	}
}

const etcdClientModule = "go.etcd.io/etcd/client/v3"

func TestEmbeddingGuideWorksAsWritten(t *testing.T) {
	t.Parallel()
	guide := goGuideIn(t, "native/docs/embedding.md")
	// `go mod tidy` would take the newest client, which depends on the module cache and on the day.
	for _, version := range []string{
		requiredVersion(t, "go.mod", etcdClientModule),
		requiredVersion(t, "native/bench/node/etcd.mod", etcdClientModule),
	} {
		t.Run(version, func(t *testing.T) { runGuide(t, pinEtcdClient(t, guide, version)) })
	}
}

// pinEtcdClient makes a guide's `go mod tidy` choose the given version of etcd's client.
func pinEtcdClient(t *testing.T, guide, version string) string {
	t.Helper()
	return insertBefore(t, guide, "go mod tidy", "go mod edit -require "+etcdClientModule+"@"+version)
}

// guidePrelude runs before a guide's commands. Modules come from the module cache or else the
// proxy, because a new module reads go.mod files that our builds never need.
const guidePrelude = `set -euo pipefail
export GOWORK=off GOSUMDB=off
export GOPROXY="file://$(go env GOMODCACHE)/cache/download,$(go env GOPROXY)"
trap 'echo "failed: $BASH_COMMAND" >&2' ERR
`

var (
	fileNamePattern = regexp.MustCompile(`^(?://|#) ([\w/]+\.\w+)\n`)
	loopbackPattern = regexp.MustCompile(`127\.0\.0\.1:(\d+)`)
)

// guideToScript converts a guide to a shell script and its expected output. A code block that
// begins with a file name is saved to that file. In a console block, lines that begin with "$ " are
// commands, and the other lines are their output.
func guideToScript(t *testing.T, text string) (typed, printed string) {
	t.Helper()
	for _, block := range codeBlockPattern.FindAllStringSubmatch(text, -1) {
		if name := fileNamePattern.FindStringSubmatch(block[2]); name != nil {
			typed += fmt.Sprintf("cat > %s <<'SAVED'\n%sSAVED\n", name[1], block[2])
			continue
		}
		require.Equal(t, "console", block[1], "neither a file nor commands: %s", block[2])
		for line := range strings.Lines(block[2]) {
			if command, ok := strings.CutPrefix(line, "$ "); ok {
				typed += command
			} else {
				printed += line
			}
		}
	}
	require.NotEmpty(t, printed)
	return typed, printed
}

// withFreePorts replaces the ports in a guide with free ones.
func withFreePorts(t *testing.T, text string) string {
	t.Helper()
	var moves []string
	for _, address := range loopbackPattern.FindAllStringSubmatch(text, -1) {
		if slices.Contains(moves, ":"+address[1]) {
			continue
		}
		port := testenv.FreePort(t)
		moves = append(moves, ":"+address[1], ":"+port, "--port "+address[1], "--port "+port)
	}
	return strings.NewReplacer(moves...).Replace(text)
}

// runGuide runs a guide in one shell and an empty folder.
func runGuide(t *testing.T, text string) {
	t.Helper()
	root, err := filepath.Abs(repoRoot)
	require.NoError(t, err)
	runGuideWithClone(t, root, text)
}

// runGuideWithClone is like runGuide, but the variable SYNOD names the folder root.
func runGuideWithClone(t *testing.T, root, text string) {
	t.Helper()
	testenv.Slow(t)
	t.Parallel()
	typed, printed := guideToScript(t, withFreePorts(t, text))
	ctx, stop := context.WithTimeout(t.Context(), 8*time.Minute)
	defer stop()
	var out, log strings.Builder
	shell := exec.CommandContext(ctx, "bash", "-c", guidePrelude+typed)
	shell.Dir, shell.Stdout, shell.Stderr = t.TempDir(), &out, &log
	shell.Env = append(shell.Environ(), "SYNOD="+root)
	// A step that fails leaves servers behind, which hold the output open.
	shell.SysProcAttr, shell.WaitDelay = &syscall.SysProcAttr{Setpgid: true}, 20*time.Second
	require.NoError(t, shell.Start())
	defer syscall.Kill(-shell.Process.Pid, syscall.SIGKILL)
	require.NoError(t, shell.Wait(), "%s\n%s", &out, &log)
	if !outputPattern(printed).MatchString(out.String()) {
		require.Equal(t, printed, out.String(), log.String())
	}
}

// outputPattern matches the output that a guide shows. There, "…" stands for a part of a line, or
// for any number of lines if it is alone on its line.
func outputPattern(printed string) *regexp.Regexp {
	var pattern strings.Builder
	for line := range strings.Lines(printed) {
		if line == "…\n" {
			pattern.WriteString(`(?:.*\n)*`)
		} else {
			pattern.WriteString(strings.ReplaceAll(regexp.QuoteMeta(line), "…", ".+"))
		}
	}
	return regexp.MustCompile("^" + pattern.String() + "$")
}
