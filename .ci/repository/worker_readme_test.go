//go:build unix

package repository_test

import (
	"bufio"
	"context"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// freshClone copies the tracked files to a folder whose path has a space and an apostrophe.
func freshClone(t *testing.T) string {
	tracked, err := testenv.TrackedFiles(repoRoot)
	if err != nil {
		testenv.Missing(t, "git cannot list the tracked files: %v", err)
	}
	clone := filepath.Join(t.TempDir(), "Ann's work", "synod")
	for name := range tracked {
		content := testenv.ReadFile(t, filepath.Join(repoRoot, name))
		testenv.WriteFile(t, filepath.Join(clone, name), content)
	}
	return clone
}

// A terminal runs a reader's commands in a folder, with the Worker on a free port.
type terminal struct {
	t    *testing.T
	dir  string
	port string
}

func (term terminal) command(ctx context.Context, script string) *exec.Cmd {
	script = strings.ReplaceAll(script, ":8787", ":"+term.port)
	c := exec.CommandContext(ctx, "bash", "-ec", script)
	c.Dir = term.dir
	c.Env = append(c.Environ(), "PORT="+term.port, "ADMIN_SECRET=")
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	c.Cancel = func() error { return syscall.Kill(-c.Process.Pid, syscall.SIGKILL) }
	return c
}

// try runs commands that end by themselves, and returns their output.
func (term terminal) try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(term.t.Context(), 2*time.Minute)
	defer cancel()
	output, err := term.command(ctx, script).CombinedOutput()
	return string(output), err
}

func (term terminal) run(script string) string {
	term.t.Helper()
	output, err := term.try(script)
	require.NoError(term.t, err, output)
	return output
}

func (term terminal) fail(script string) string {
	term.t.Helper()
	output, err := term.try(script)
	require.Error(term.t, err, output)
	return output
}

// serve runs commands until they print the Worker's address. It returns a function that sends a
// signal to all their processes, as Ctrl-C does, and returns their output when they have ended.
func (term terminal) serve(script string) (stop func(syscall.Signal) string) {
	t := term.t
	t.Helper()
	c := term.command(t.Context(), script)
	reader, writer, err := os.Pipe()
	require.NoError(t, err)
	t.Cleanup(func() { _ = reader.Close() })
	c.Stdout = writer
	c.Stderr = writer
	require.NoError(t, c.Start())
	require.NoError(t, writer.Close())

	var output strings.Builder
	lines := bufio.NewScanner(reader)
	for !strings.Contains(output.String(), "Serving at http://127.0.0.1:"+term.port) {
		require.True(t, lines.Scan(), "the server has ended:\n%s", &output)
		output.WriteString(lines.Text() + "\n")
	}

	return func(signal syscall.Signal) string {
		require.NoError(t, syscall.Kill(-c.Process.Pid, signal))
		// The pipe stays open as long as any of the processes lives.
		require.NoError(t, reader.SetReadDeadline(time.Now().Add(time.Minute)))
		for lines.Scan() {
			output.WriteString(lines.Text() + "\n")
		}
		require.NoError(t, lines.Err(), output.String())
		_ = c.Wait() // It reports the signal.
		return output.String()
	}
}

func TestReadmeWorkerCommandsWorkAsWritten(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, program := range []string{"make", "npm", "curl"} {
		testenv.Program(t, program)
	}
	section := pageSection(t, "README.md", "Embed")
	var blocks []string
	for _, block := range codeBlockPattern.FindAllStringSubmatch(section, -1) {
		if block[1] == "sh" {
			blocks = append(blocks, block[2])
		}
	}
	require.Len(t, blocks, 3)
	serveExample, askTwice, serveCopy := blocks[0], blocks[1], blocks[2]
	answer := regexp.MustCompile("Both answers are `(.*?)`").FindStringSubmatch(section)[1] + "\n"
	term := terminal{t: t, dir: freshClone(t), port: testenv.FreePort(t)}

	t.Log("A busy port and a bad one are reported.")
	other, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer other.Close()
	_, busyPort, _ := net.SplitHostPort(other.Addr().String())
	require.Contains(t, term.fail("PORT="+busyPort+" "+serveExample), "uses port "+busyPort)
	require.Contains(t, term.fail("PORT=http "+serveExample), "PORT must be a number")

	t.Log("The Worker answers, and has no open admin routes.")
	stop := term.serve(serveExample)
	require.Equal(t, answer+answer, term.run(askTwice))
	require.Equal(t, "404", term.run(statusOf+"-X POST 127.0.0.1:8787/steal/printer/bob"))
	requireAdminRoutesRefuse(term, "", "Bearer ", "Bearer undefined", "Bearer null")

	t.Log("A second server must not share the storage.")
	require.Contains(t, term.fail("PORT="+testenv.FreePort(t)+" "+serveExample), "already running")

	t.Log("The lock survives Ctrl-C and a crash.")
	for _, signal := range []syscall.Signal{syscall.SIGINT, syscall.SIGKILL} {
		require.NotContains(t, stop(signal), "Cannot serve")
		stop = term.serve(serveExample)
		require.Equal(t, answer, term.run("curl -s 127.0.0.1:8787/lock/printer"))
	}
	stop(syscall.SIGINT)

	t.Log("A copy starts without locks, and runs a changed command.")
	stop = term.serve(serveCopy)
	require.Equal(t, "free\n", term.run("curl -s 127.0.0.1:8787/lock/printer"))
	stop(syscall.SIGINT)
	term.dir = filepath.Join(term.dir, "../myservice")
	machine := filepath.Join(term.dir, "locks/locks.go")
	code := strings.Replace(string(testenv.ReadFile(t, machine)), "held by", "taken by", 1)
	testenv.WriteFile(t, machine, []byte(code))
	stop = term.serve("ADMIN_SECRET=right npm start")
	require.Equal(t, strings.ReplaceAll(answer+answer, "held", "taken"), term.run(askTwice))

	t.Log("Only the secret opens the admin routes.")
	requireAdminRoutesRefuse(term, "", "right", "Bearer righ", "Bearer right2")
	const admin = statusOf + "-H 'Authorization: Bearer right' 127.0.0.1:8787/admin/main/"
	require.Equal(t, "200", term.run(admin+"export"))
	require.Equal(t, "400", term.run(admin+"recover -d nonsense"))
	require.Equal(t, "404", term.run(admin+"nonsense"))
	stop(syscall.SIGINT)
}

// statusOf begins a command that prints only the status of a response.
const statusOf = "curl -s -o /dev/null -w '%{http_code}' "

func requireAdminRoutesRefuse(term terminal, authorizations ...string) {
	for _, authorization := range authorizations {
		for _, route := range []string{"problems", "export", "export -d {}", "import -d {}",
			"read -d printer", "recover -d {}"} {
			command := statusOf + "-H 'Authorization: " + authorization + "' " +
				"127.0.0.1:8787/admin/main/" + route
			require.Equal(term.t, "403", term.run(command), command)
		}
	}
}

func TestEveryExampleOfAGroupUpdatesItsObjectsImmediately(t *testing.T) {
	const setting = `\[durable_objects]\n(#.*\n)*code_update_strategy = { mode = "immediate" }`
	var configurations []string
	for _, name := range sourceFiles(t, ".md", ".toml") {
		text := strings.Join(readLines(t, name), "\n")
		// The witness is a single object, not a group.
		if strings.Contains(text, "[[durable_objects.bindings]]") && !isUnder(name, "wasm/witness") {
			require.Regexp(t, setting, text, name)
			configurations = append(configurations, name)
		}
	}
	require.GreaterOrEqual(t, len(configurations), 3)
}
