package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/evanw/esbuild/pkg/api"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

const durableConfig = `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  services = [(name = "storage", disk = (path = "storage", writable = true)),
    (name = "main", worker = (compatibilityDate = "2026-04-01",
      modules = [(name = "main.js", esModule = embed "main.js")%s],
      bindings = [(name = "%s", durableObjectNamespace = "Locks"),
        (name = "CF_VERSION_METADATA", json = %q)],
      durableObjectNamespaces = [(className = "Locks", uniqueKey = "locks", enableSql = true)],
      durableObjectStorage = (localDisk = "storage")))],
  v8Flags = %q,
  sockets = [(name = "http", address = "127.0.0.1:0", http = (), service = "main")]);`

// durableHost is a workerd process that runs a script with Durable Objects.
type durableHost struct {
	t       testing.TB
	dir     string
	binding string
	v8Flags []string
	timeout time.Duration // of a request; 0 means a minute
	cmd     *exec.Cmd
	port    atomic.Int64
}

func newDurableHost(t testing.TB, script, binding string, v8Flags ...string) *durableHost {
	d := &durableHost{t: t, dir: t.TempDir(), binding: binding, v8Flags: v8Flags}
	require.NoError(t, os.Mkdir(filepath.Join(d.dir, "storage"), 0o700))
	d.deploy(script)
	t.Cleanup(d.kill)
	return d
}

// deploy starts workerd with a script, on the existing storage.
func (d *durableHost) deploy(script string) {
	require.NoError(d.t, runEsbuild(api.BuildOptions{EntryPoints: []string{script},
		Outfile: filepath.Join(d.dir, "main.js"), Conditions: []string{"workerd"},
		Loader:     map[string]api.Loader{".wasm": api.LoaderCopy, ".html": api.LoaderText},
		AssetNames: "[name]"}))
	programs, err := fs.Glob(os.DirFS(d.dir), "*.wasm")
	require.NoError(d.t, err)
	var modules string
	for _, name := range programs {
		modules += fmt.Sprintf(", (name = %q, wasm = embed %[1]q)", name)
	}
	// Like wrangler, this gives each deploy a new version.
	version := fmt.Sprintf(`{"id": "%d", "tag": "", "timestamp": ""}`, rand.Int64())
	write(d.t, d.dir, "config.capnp",
		fmt.Sprintf(durableConfig, modules, d.binding, version, d.v8Flags))
	d.start()
}

// newCounters runs tests/durable.ts.
func newCounters(t testing.TB) *durableHost {
	dir := newProject(t)
	bundleScript(t, dir, "durable", packageName)
	return newDurableHost(t, filepath.Join(dir, "durable.js"), "OBJECTS")
}

func (d *durableHost) start() {
	workerd := testenv.Program(d.t, "../edge/node_modules/@cloudflare/workerd-linux-64/bin/workerd")
	d.cmd = exec.Command(workerd, "serve", "config.capnp", "--control-fd=1")
	d.cmd.Dir, d.cmd.Stderr = d.dir, d.t.Output()
	reports, err := d.cmd.StdoutPipe()
	require.NoError(d.t, err)
	require.NoError(d.t, d.cmd.Start())
	var listens struct{ Port int64 }
	require.NoError(d.t, json.NewDecoder(reports).Decode(&listens))
	d.port.Store(listens.Port)
}

func (d *durableHost) kill() {
	_ = d.cmd.Process.Kill()
	_ = d.cmd.Wait()
}

// workerdTransport gives up an idle connection well before workerd closes it after 5 s. Go would not
// repeat a POST that it had sent at that moment.
var workerdTransport = &http.Transport{IdleConnTimeout: 500 * time.Millisecond}

func (d *durableHost) request(method, path, body string) (string, error) {
	client := &http.Client{Timeout: cmp.Or(d.timeout, time.Minute), Transport: workerdTransport}
	r, err := testenv.Fetch(context.Background(), client, method,
		fmt.Sprint("http://127.0.0.1:", d.port.Load(), path), body)
	if err == nil && r.Status != http.StatusOK {
		err = errors.New(r.Body)
	}
	return r.Body, err
}

// call posts to a path, and decodes the answer.
func call[T any](d *durableHost, path, body string) (answer T, err error) {
	output, err := d.request("POST", path, body)
	if err == nil {
		err = json.Unmarshal([]byte(output), &answer)
	}
	return answer, err
}

// mustCall is like call, but retries until the request succeeds.
func mustCall[T any](d *durableHost, path string) (answer T) {
	d.t.Helper()
	d.waitUntil(path, func() (ok bool) {
		var err error
		answer, err = call[T](d, path, "")
		return err == nil
	})
	return answer
}

func (d *durableHost) waitUntil(what string, is func() bool) {
	d.t.Helper()
	for end := time.Now().Add(time.Minute); !is(); time.Sleep(50 * time.Millisecond) {
		require.True(d.t, time.Now().Before(end), "timed out waiting for "+what)
	}
}

type usage struct{ Requests, Messages, Rows, Timers, Sockets, Starts, Memory int }

// awaitIdle returns when nothing at all has happened for a second.
func (d *durableHost) awaitIdle() (u usage) {
	d.waitUntil("silence", func() bool {
		u = mustCall[usage](d, "/used")
		time.Sleep(time.Second)
		return mustCall[usage](d, "/used") == u
	})
	return u
}

func TestLockServiceInTheManualWorks(t *testing.T) { eachManual(t, runLockService) }

func runLockService(t *testing.T, m manual) {
	code := m.blocks(t, "js", "REPLICATED.md")[0]
	require.LessOrEqual(t, strings.Count(code, "\n"), 29)
	dir := newProject(t)
	write(t, dir, "worker.js", code)
	d := newDurableHost(t, filepath.Join(dir, "worker.js"), "LOCKS")
	steps := regexp.MustCompile(`curl (-X POST )?localhost:8787(\S+)\n(.*)`).
		FindAllStringSubmatch(m.page(t, "REPLICATED.md"), -1)
	require.Len(t, steps, 3)
	for _, step := range steps {
		method := "GET"
		if step[1] != "" {
			method = "POST"
		}
		output, err := d.request(method, step[2], "")
		require.NoError(t, err)
		require.Equal(t, step[3], output)
		d.kill()
		d.start()
	}
}

func TestNoAcknowledgedCommandIsLostOrAppliedTwice(t *testing.T) {
	t.Parallel()
	d := newCounters(t)
	var (
		clients      sync.WaitGroup
		stop         atomic.Bool
		mu           sync.Mutex
		acknowledged = map[int]string{} // the acknowledged commands, by their result
		highest      int
	)
	stopClients := func() { stop.Store(true); clients.Wait() }
	defer stopClients()
	progress := func() (count, floor int) {
		mu.Lock()
		defer mu.Unlock()
		return len(acknowledged), highest
	}
	for client := range 6 {
		clients.Go(func() {
			for i := 0; !stop.Load(); i++ {
				name := fmt.Sprint(client, "-", i)
				_, floor := progress()
				if total, err := call[int](d, "/read/total", ""); err == nil {
					assert.GreaterOrEqual(t, total, floor, "a read is stale")
				}
				// Large commands trigger snapshots, and lagging replicas then have to install some.
				result, err := call[int](d, "/add/"+name, strings.Repeat("x", i%4*20_000))
				if err != nil {
					time.Sleep(20 * time.Millisecond)
					continue
				}
				mu.Lock()
				assert.Empty(t, acknowledged[result], "two commands have the same place")
				assert.Greater(t, result, floor)
				acknowledged[result], highest = name, max(highest, result)
				mu.Unlock()
			}
		})
	}
	faults := []string{"/evict/0", "/isolate/1", "/isolate/0", "kill", "/evict/2", "/isolate/2",
		"/isolate/none", "/evict/1", "/wipe/2"}
	for random := rand.New(rand.NewPCG(1, 2)); soak && len(faults) < 150; {
		faults = append([]string{faults[random.IntN(len(faults)-1)]}, faults...)
	}
	for _, fault := range append(faults, "/used") {
		before, _ := progress()
		d.waitUntil("commands", func() bool { count, _ := progress(); return count > before+90 })
		if fault == "kill" {
			d.kill()
			d.start()
		} else {
			mustCall[any](d, fault)
		}
	}
	stopClients()

	// The object that was wiped must vote again, or the group would not survive this.
	d.waitUntil("all replicas to catch up", func() bool {
		return mustCall[int](d, "/read/total") == mustCall[int](d, "/total/2")
	})
	d.awaitIdle()
	mustCall[any](d, "/isolate/0")
	counts := mustCall[map[string]int](d, "/read/counts")
	for _, name := range acknowledged {
		require.Equal(t, 1, counts[name], name)
	}
	require.Len(t, counts, mustCall[int](d, "/read/total"), "a command was applied twice")
}

func TestIdleClusterSendsNothingAndResumesWithoutItsOldLeader(t *testing.T) {
	t.Parallel()
	d := newCounters(t)
	mustCall[int](d, "/read/total")
	_, err := call[int](d, "/add/throw", "")
	require.EqualError(t, err, "Error: thrown by apply")
	_, err = call[int](d, "/add/large", strings.Repeat("x", 64<<10))
	require.ErrorContains(t, err, "at most 65536")
	require.Zero(t, d.awaitIdle().Sockets)
	for _, node := range []string{"0", "1", "2"} {
		mustCall[any](d, "/evict/"+node)
	}
	mustCall[any](d, "/isolate/0")
	total := mustCall[int](d, "/add/a")
	d.awaitIdle()
	require.Zero(t, mustCall[int](d, "/total/0"))
	mustCall[any](d, "/isolate/none")
	mustCall[int](d, "/read/total")
	d.waitUntil("the replica to catch up", func() bool {
		return mustCall[int](d, "/total/0") == total
	})
}

func TestGroupKeepsServingWhileItsLeaderSlowsDown(t *testing.T) {
	t.Parallel()
	d := newCounters(t)
	mustCall[int](d, "/add/first")
	leader := -1
	d.waitUntil("a leader", func() bool {
		leader = mustCall[int](d, "/leader")
		return leader >= 0
	})
	mustCall[any](d, fmt.Sprint("/slow/", leader))

	// The delay reaches its 3 s after 20 s, and the calls continue for another 10 s.
	const commands = 60
	var clients sync.WaitGroup
	for i := range commands {
		for _, path := range []string{fmt.Sprint("/add/", i), "/read/total"} {
			clients.Go(func() {
				_, err := call[int](d, path, "")
				assert.NoError(t, err, "%s after %d s", path, i/2)
			})
		}
		time.Sleep(500 * time.Millisecond)
	}
	clients.Wait()

	mustCall[any](d, "/slow/none")
	require.Equal(t, 1+commands, mustCall[int](d, "/read/total"))
	d.waitUntil("the sockets to close", func() bool { return d.awaitIdle().Sockets == 0 })
}
