package tests

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// mustOutput runs a program and returns its standard output.
func mustOutput(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), name, args...).Output()
	require.NoError(t, err, "%s %v", name, args)
	return strings.TrimSpace(string(out))
}

// goInstall runs `go install` for a commit as a new user would: by module path, with an empty home
// directory. Git redirects the module's URL to this checkout, and the existing module and build
// caches are reused.
func goInstall(t *testing.T, commit string) string {
	t.Helper()
	home := t.TempDir()
	const module = "github.com/synodlab/synod"
	top := mustOutput(t, "git", "rev-parse", "--show-toplevel")
	c := exec.CommandContext(t.Context(), "go", "install", module+"/native/synod@"+commit)
	c.Dir = home
	proxy := "file://" +
		filepath.Join(mustOutput(t, "go", "env", "GOMODCACHE"), "cache", "download")
	c.Env = []string{"HOME=" + home, "PATH=" + os.Getenv("PATH"),
		"GOCACHE=" + mustOutput(t, "go", "env", "GOCACHE"), "GOPRIVATE=" + module,
		"GOPROXY=" + proxy + "," + mustOutput(t, "go", "env", "GOPROXY"), "GONOSUMDB=*",
		"GOFLAGS=-modcacherw " + os.Getenv("GOFLAGS"), "CGO_ENABLED=0", "GIT_CONFIG_COUNT=1",
		"GIT_CONFIG_KEY_0=url.file://" + top + ".insteadOf",
		"GIT_CONFIG_VALUE_0=https://" + module}
	log, err := c.CombinedOutput()
	require.NoError(t, err, string(log))
	return filepath.Join(home, "go", "bin", "synod")
}

// serveSingleNode starts command as a node in an otherwise empty directory, and returns the URL of
// its page. If the test runs as root, the node is chrooted there, so it has no shared libraries,
// time zones, certificates or /tmp.
func serveSingleNode(t *testing.T, command string) string {
	t.Helper()
	root := t.TempDir()
	require.NoError(t, os.Rename(command, filepath.Join(root, "synod")))
	ctx, stop := context.WithCancel(t.Context())
	c := exec.CommandContext(ctx, filepath.Join(root, "synod"))
	data := filepath.Join(root, "data")
	if os.Getuid() == 0 {
		c.Path, c.Dir, data = "/synod", "/", "/data"
		c.SysProcAttr = &syscall.SysProcAttr{Chroot: root}
	}
	c.Args = []string{"synod", "serve", "--data-dir", data, "--client-listen", "127.0.0.1:0",
		"--peer-listen", "127.0.0.1:0", "--http-listen", "127.0.0.1:0"}
	c.Env = []string{}
	log := new(syncBuffer)
	c.Stderr = log
	out, err := c.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, c.Start())
	t.Cleanup(func() {
		stop()
		_ = c.Wait() // it was killed
	})
	greeting, err := bufio.NewReader(out).ReadString('\n')
	require.NoError(t, err, log.String())
	return regexp.MustCompile(`http://\S+/`).FindString(greeting)
}

func TestGoInstallBuildsABinaryThatServesTheWebUI(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	head, err := exec.CommandContext(t.Context(), "git", "rev-parse", "HEAD").Output()
	if err != nil {
		testenv.Missing(t, "the sources are not in a git repository: %v", err)
	}
	commit := strings.TrimSpace(string(head))
	page := serveSingleNode(t, goInstall(t, commit))
	for path, want := range map[string][2]string{
		"":             {"text/html; charset=utf-8", "<!doctype html>"},
		"main.js":      {"text/javascript; charset=utf-8", ""},
		"synod.wasm":   {"application/wasm", "\x00asm"},
		"cluster.json": {"application/json", "{"},
	} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, page+path, nil)
		require.NoError(t, err)
		answer, err := http.DefaultClient.Do(r)
		require.NoError(t, err)
		body, err := io.ReadAll(answer.Body)
		require.NoError(t, err)
		require.NoError(t, answer.Body.Close())
		require.Equal(t, http.StatusOK, answer.StatusCode, path)
		require.Equal(t, want[0], answer.Header.Get("Content-Type"), path)
		require.True(t, strings.HasPrefix(strings.ToLower(string(body)), want[1]), path)
		if path == "cluster.json" {
			var view struct {
				Nodes []struct{ Build struct{ Commit string } }
			}
			require.NoError(t, json.Unmarshal(body, &view))
			require.Equal(t, commit[:12], view.Nodes[0].Build.Commit)
		}
	}
}
