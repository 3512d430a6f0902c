//go:build unix

package tests

import (
	"bufio"
	"fmt"
	"io"
	"os"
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

func TestClusterTutorialAndStoreChapterWorkAsWritten(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	text := readDocument(t, manualDir+"tutorial.md") + readDocument(t, manualDir+"store.md")
	steps := tutorialSteps(withFreeTutorialPorts(t, text))
	require.Greater(t, len(steps), 25)
	shell := startReaderShell(t)
	for _, step := range steps {
		shell.follow(step)
	}
}

func TestReadmeExamplesWorkAsWritten(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	shell := startReaderShell(t)
	shell.follow(tutorialStep{command: fmt.Sprintf(`export SYNOD_ENDPOINT=%s
		mkdir bin; ln -s "$(command -v synod)" bin/`, startPlay(t).clients)})
	text := readDocument(t, "../../../README.md")
	// The tests in .ci/repository run the Worker's example, which needs `make worker`.
	// TestDocumentedScenarioCommandsSucceed runs the examples that show no output.
	blocks := regexp.MustCompile("(?ms)^```console\n.*?^```$").FindAllString(text, -1)
	require.NotEmpty(t, blocks)
	for _, step := range tutorialSteps(strings.Join(blocks, "\n")) {
		shell.follow(step)
	}
}

// debianPython finds Debian's modules, unlike a version that the user has installed.
const debianPython = "/usr/bin/python3"

func TestPythonAndCurlExamplesWorkWithTLS(t *testing.T) {
	testenv.Soak(t)
	testenv.Program(t, "curl")
	if exec.Command(debianPython, "-c", "import etcd3").Run() != nil {
		testenv.Missing(t, "python3-etcd3 is not installed; run .ci/setup python")
	}
	start, _, _ := strings.Cut(readDocument(t, manualDir+"tutorial.md"), "\n## 2.")
	_, examples, _ := strings.Cut(readDocument(t, manualDir+"client.md"), "\n## Python")
	text := withFreeTutorialPorts(t, start+examples)
	port := regexp.MustCompile(`localhost:(\d+)`).FindStringSubmatch(text)[1]
	steps := tutorialSteps(strings.ReplaceAll(text, "4100", port))
	steps[len(steps)-1].output = "hello\n"
	shell := startReaderShell(t)
	for _, step := range append(steps, tutorialStep{"synod get foo", "foo\nbar\n"}) {
		shell.follow(step)
	}
}

// A tutorialStep is a command, and the output that the page shows for it.
type tutorialStep struct{ command, output string }

var (
	fencedBlock  = regexp.MustCompile("(?ms)^```(\\w+)\n(.*?)^```$")
	tutorialPort = regexp.MustCompile(`localhost:4(\d{3})`)
	leaderNumber = regexp.MustCompile(`node \d leads`)
)

func tutorialSteps(text string) (steps []tutorialStep) {
	for _, block := range fencedBlock.FindAllStringSubmatch(text, -1) {
		switch language, code := block[1], block[2]; language {
		case "sh":
			steps = append(steps, tutorialStep{command: code})
		case "go":
			save := "cat >main.go <<'SAVED'\n" + code + "SAVED"
			steps = append(steps, tutorialStep{command: save})
		case "python":
			run := debianPython + " - <<'SAVED'\n" + code + "SAVED"
			steps = append(steps, tutorialStep{command: run})
		default:
			for line := range strings.Lines(code) {
				if command, ok := strings.CutPrefix(line, "$ "); ok {
					steps = append(steps, tutorialStep{command: command})
				} else {
					steps[len(steps)-1].output += line
				}
			}
		}
	}
	return steps
}

// matches reports whether the page shows this output. Any node may lead, and an ellipsis stands for
// the remaining lines.
func (s tutorialStep) matches(output string) bool {
	want, shortened := strings.CutSuffix(leaderNumber.ReplaceAllString(s.output, "leads"), "…\n")
	output = leaderNumber.ReplaceAllString(output, "leads")
	return want == "" || output == want || (shortened && strings.HasPrefix(output, want))
}

// withFreeTutorialPorts moves the ports by whole thousands, so that each node's stay adjacent.
func withFreeTutorialPorts(t *testing.T, text string) string {
	addresses := tutorialPort.FindAllString(text, -1)
	slices.Sort(addresses)
	addresses = slices.Compact(addresses)

	for thousand := 5; thousand < 10; thousand++ {
		moved := fmt.Sprintf("localhost:%d${1}", thousand)
		busy := func(address string) bool {
			return testenv.Reserve(t, tutorialPort.ReplaceAllString(address, moved)) != nil
		}
		if !slices.ContainsFunc(addresses, busy) {
			return tutorialPort.ReplaceAllString(text, moved)
		}
	}
	require.FailNow(t, "found no free ports for the tutorial")
	return ""
}

// A readerShell is the one shell into which a reader types all commands.
type readerShell struct {
	t      *testing.T
	input  io.Writer
	output *bufio.Scanner
	errors syncBuffer
}

func startReaderShell(t *testing.T) *readerShell {
	s, bin := &readerShell{t: t}, t.TempDir()
	require.NoError(t, os.Symlink(os.Args[0], filepath.Join(bin, "synod")))
	c := exec.Command("bash")
	c.Dir, c.Stderr, c.SysProcAttr = t.TempDir(), &s.errors, &syscall.SysProcAttr{Setpgid: true}
	c.Env = append(c.Environ(), runAsSynodEnv+"=1", "PATH="+bin+":"+os.Getenv("PATH"),
		"ETCDCTL_COMMAND_TIMEOUT=1m", "ETCDCTL_DIAL_TIMEOUT=1m", "GOWORK=off", "GOSUMDB=off")
	output, err := c.StdoutPipe()
	require.NoError(t, err)
	s.output = bufio.NewScanner(output)
	s.input, err = c.StdinPipe()
	require.NoError(t, err)
	require.NoError(t, c.Start())
	kill := func() { _ = syscall.Kill(-c.Process.Pid, syscall.SIGKILL) }
	limit := time.AfterFunc(8*time.Minute, kill)
	t.Cleanup(func() {
		limit.Stop()
		kill()
		_ = c.Wait()
	})
	s.run(`export GOPROXY="file://$(go env GOMODCACHE)/cache/download,$(go env GOPROXY)"`)
	return s
}

func (s *readerShell) follow(step tutorialStep) {
	command := strings.TrimSpace(step.command)
	if strings.HasPrefix(command, "synod watch") {
		// The reader presses Ctrl-C after the lines that the page shows.
		command = fmt.Sprintf("head -n %d < <(%s)", strings.Count(step.output, "\n"), command)
	}
	output, succeeded := s.run(command)
	// Elections and the expiry of a lease take longer on a busy machine.
	polls := command == "synod status" || strings.HasSuffix(command, "grep Count")
	deadline := time.Now().Add(waitLimit)
	for polls && !step.matches(output) && time.Now().Before(deadline) {
		output, succeeded = s.run("sleep 0.2; " + command)
	}
	require.True(s.t, step.matches(output), "$ %s\n%s\nThe page shows:\n%s\n%s",
		command, output, step.output, &s.errors)
	require.Equal(s.t, !strings.HasPrefix(step.output, "NOT healthy"), succeeded, "$ %s\n%s",
		command, &s.errors)
}

func (s *readerShell) run(command string) (output string, succeeded bool) {
	const marker = "the step's exit code is "
	_, err := fmt.Fprintf(s.input, "code=0; trap 'code=$?' ERR\n%s\necho \"%s$code\"\n",
		command, marker)
	require.NoError(s.t, err)
	for s.output.Scan() {
		if lastLine, code, ok := strings.Cut(s.output.Text(), marker); ok {
			return output + lastLine, code == "0"
		}
		output += s.output.Text() + "\n"
	}
	require.FailNow(s.t, "the shell has ended", "$ %s\n%s%s", command, output, &s.errors)
	return "", false
}
