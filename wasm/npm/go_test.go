package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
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
	"github.com/synodlab/synod/wasm/durable"
)

func TestGoMachineWorksOnSimulatedDurableObjects(t *testing.T) {
	t.Parallel()
	dir := newProject(t)
	for _, variant := range []string{"plain", "versioned", "crashing", "unsorted", "unrestorable",
		"misreading", "omitting", "extended", "counting", "unregistered",
		"shouting", "json", "jsonAdded", "jsonRenamed", "jsonMigrated", "measuring"} {
		run(t, ".", "env", "GOOS=wasip1", "GOARCH=wasm", "go", "build", "-buildmode=c-shared",
			"-buildvcs=false", "-ldflags=-X main.variant="+variant,
			"-o", filepath.Join(dir, variant+".wasm"), "./testdata/journal")
	}
	runScript(t, dir, "go")
}

// newLockExample returns a copy of the example lock service, as `make worker-project` creates it.
func newLockExample(t testing.TB) (dir string) {
	testenv.Slow(t)
	testenv.Program(t, "npm")
	dir = t.TempDir()
	run(t, root, "go", "run", "./native/examples/locks/internal/newproject", dir)
	bundleScript(t, dir, "go-probe", packageName+"/replicated")
	return dir
}

// `make soak PART=repository` checks the same in the output of wrangler itself.
func TestDeployedLockExampleImportsNothingOfALocalRun(t *testing.T) {
	const example = root + "/native/examples/locks/worker/"
	require.Contains(t, string(testenv.ReadFile(t, example+"wrangler.toml")), `main = "worker.js"`)
	result := api.Build(api.BuildOptions{
		EntryPoints: []string{example + "worker.js"},
		Bundle:      true,
		Metafile:    true,
		External:    []string{packageName, "*.wasm", "*.mjs"},
	})
	require.Empty(t, result.Errors)
	require.Contains(t, result.Metafile, "worker/admin.js")
	require.NotContains(t, result.Metafile, "worker/local/")
}

// newGoTutorial is like newLockExample, but adds the second version from the tutorial for Go.
// Package .ci/repository has the test that runs all the tutorial's commands.
func newGoTutorial(t testing.TB) (dir string) {
	dir = newLockExample(t)
	manual := string(testenv.ReadFile(t, "../docs/go.md"))
	files := regexp.MustCompile("(?s)```go\n// (\\S+)\n(.*?)```")
	for _, m := range files.FindAllStringSubmatch(manual, -1) {
		write(t, dir, m[1], m[2])
	}
	write(t, dir, "internal/locks/verbs.go",
		`package locks; func init() { Verbs = append(Verbs, "steal") }`)
	return dir
}

// registerMachine makes the tutorial's Worker run the type Table or V1.
func registerMachine(t testing.TB, dir, machine string) {
	call := fmt.Sprintf("Register(locks.New%s, (*locks.%s).Describe)",
		strings.TrimPrefix(machine, "Table"), machine)
	code := string(testenv.ReadFile(t, dir+"/machine/main.go"))
	code = regexp.MustCompile(`Register\(.*\)`).ReplaceAllString(code, call)
	write(t, dir, "machine/main.go", code)
}

// buildGoTutorial builds the tutorial's Worker with the routes of tests/go-probe.ts, and returns
// its entry point. The language is that of the state machine.
func buildGoTutorial(t testing.TB, dir, language string) (entry string) {
	run(t, dir, "sh", "build.sh")
	write(t, dir, "entry.js", fmt.Sprintf(`import { probe } from "./go-probe.js";
		import * as tutorial from "./worker.js";
		const { Locks, worker } = probe(tutorial, %q);
		export { Locks, worker as default };`, language))
	return filepath.Join(dir, "entry.js")
}

// lockClients take new locks through the Go handler, and check their tokens.
type lockClients struct {
	host    *durableHost
	stopped atomic.Bool
	running sync.WaitGroup
	pause   sync.RWMutex // Each request holds it for reading.

	mu      sync.Mutex
	names   map[int]string // the acknowledged locks, by token
	highest int
}

func (c *lockClients) progress() (count, highest int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.names), c.highest
}

func (c *lockClients) take(verb, name string) bool {
	c.pause.RLock()
	defer c.pause.RUnlock()
	_, floor := c.progress()
	answer, err := c.host.request("POST", "/"+verb+"/"+name+"/alice", "")
	if err != nil {
		return false
	}
	var token int
	_, err = fmt.Sscanf(answer, "held by alice with token %d\n", &token)
	assert.NoError(c.host.t, err, answer)
	c.mu.Lock()
	defer c.mu.Unlock()
	assert.Greater(c.host.t, token, floor)
	assert.Empty(c.host.t, c.names[token], "token %d was repeated", token)
	c.names[token], c.highest = name, max(c.highest, token)
	return true
}

func (c *lockClients) start() {
	for client := range 4 {
		c.running.Go(func() {
			for i := 0; !c.stopped.Load(); i++ {
				if !c.take("lock", fmt.Sprint(client, "-", i, strings.Repeat("x", i%4*100))) {
					time.Sleep(20 * time.Millisecond)
				}
			}
		})
	}
}

func (c *lockClients) stop() {
	c.stopped.Store(true)
	c.running.Wait()
}

func TestGoTutorialLosesNoLockAndRepeatsNoToken(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	dir := newGoTutorial(t)
	d := newDurableHost(t, buildGoTutorial(t, dir, "Go"), "LOCKS")
	clients := &lockClients{host: d, names: map[int]string{}}
	clients.start()
	defer clients.stop()
	awaitHealth := func(version int) {
		// A status saves the whole state within a time limit, so it must not compete for the CPU.
		clients.pause.Lock()
		defer clients.pause.Unlock()
		d.waitUntil(fmt.Sprint("a healthy group at version ", version), func() bool {
			status := mustCall[struct {
				Version  int
				Problems []string
			}](d, "/probe/status/main")
			t.Logf("status: %+v", status)
			require.NotRegexp(t, "differ|halted|cannot be saved", fmt.Sprint(status.Problems))
			return len(status.Problems) == 0 && status.Version == version+1
		})
	}
	awaitLocks := func(more int) {
		before, _ := clients.progress()
		d.waitUntil("more locks", func() bool {
			count, _ := clients.progress()
			return count >= before+more
		})
	}
	for _, step := range []string{"evict/main/0", "kill", "evict/main/1", "wipe/main/2", "V1",
		"evict/main/2", "Table", "kill", "V1", "steal", "wipe/main/0", "kill"} {
		awaitLocks(30)
		t.Log(step)
		switch step {
		case "kill":
			d.kill()
			d.start()
		case "V1", "Table":
			awaitHealth(0)
			awaitLocks(5)
			d.kill()
			registerMachine(t, dir, step)
			d.deploy(buildGoTutorial(t, dir, "Go"))
		case "steal":
			d.waitUntil(step, func() bool { return clients.take("steal", "printer") })
			awaitHealth(1)
		default:
			mustCall[any](d, "/probe/"+step)
		}
	}
	clients.stop()
	awaitHealth(1)
	for _, path := range numberedPaths("/probe/snapshot/main/", 3) {
		require.Greater(t, mustCall[struct{ Slot int }](d, path).Slot, 100)
	}

	snapshot := string(exportSnapshot(d))
	require.Regexp(t, `^thefts [1-9]`, snapshot)
	for token, name := range clients.names {
		require.Contains(t, snapshot, fmt.Sprintf("\n%q\t\"alice\"\t%d\n", name, token))
	}
	answer, err := d.request("GET", "/lock/"+clients.names[clients.highest], "")
	require.NoError(t, err)
	require.Equal(t, fmt.Sprintln("held by alice with token", clients.highest), answer)
}

// awaitAnswer repeats a request until it succeeds, because a call may time out on a busy machine.
func awaitAnswer(d *durableHost, method, path, body string) (answer string) {
	d.waitUntil(path, func() bool {
		var err error
		answer, err = d.request(method, path, body)
		return err == nil
	})
	return answer
}

func TestLockExampleKeepsAnyBytesInAWorker(t *testing.T) {
	t.Parallel()
	d := newDurableHost(t, buildGoTutorial(t, newLockExample(t), "Go"), "LOCKS")
	const want = "held by \x00\xff with token 1\n"
	require.Equal(t, want, awaitAnswer(d, "POST", "/lock/a/%00%ff", ""))
	d.kill()
	d.start()
	require.Equal(t, want, awaitAnswer(d, "GET", "/lock/a", ""))
	require.Equal(t, "locks 2\n\"a\"\t\"\\x00\\xff\"\t1\n", string(exportSnapshot(d)))
}

func exportSnapshot(d *durableHost) []byte {
	type backup struct {
		State struct{ Snapshot struct{ V []byte } }
	}
	return mustCall[backup](d, "/probe/export/main").State.Snapshot.V
}

func TestGoWorkerReportsOutcomesAndFreesEvictedInstances(t *testing.T) {
	t.Parallel()
	dir := newGoTutorial(t)
	write(t, dir, "handler/calls.go", string(testenv.ReadFile(t, "testdata/go-calls.go")))
	registerMachine(t, dir, "V1")
	d := newDurableHost(t, buildGoTutorial(t, dir, "Go"), "LOCKS", "--expose-gc")
	answer := awaitAnswer(d, "POST", "/do/main", `lock "a" "\x00é"`)
	require.Equal(t, "held by \x00é with token 1\n", answer)
	answer = awaitAnswer(d, "POST", "/do/main", `lock "\xc3" "\xa9"`)
	require.Regexp(t, `^"held by \\xa9 with token \d+\\n"$`, fmt.Sprintf("%q", answer))
	require.Equal(t, "malformed command\n", awaitAnswer(d, "POST", "/do/main", "lock \xff"))
	awaitAnswer(d, "POST", "/later", "")
	d.waitUntil("the last command after the response", func() bool {
		return awaitAnswer(d, "GET", "/lock/later-2", "") != "free\n"
	})

	var err error
	unknown := durable.ErrUnknownOutcome.Error()
	for path, cause := range map[string]string{
		"/do/main":                        "does not know this command",
		"/do/" + strings.Repeat("g", 300): "at most 256 characters",
	} {
		// The outcome is rightly unknown if one replica's refusal arrives too late.
		d.waitUntil("a refusal", func() bool {
			_, err = d.request("POST", path, `pick "a" "bob"`)
			require.Error(t, err)
			return !strings.Contains(err.Error(), unknown)
		})
		require.ErrorContains(t, err, cause)
	}
	_, err = d.request("POST", "/do/main?cancel", `lock "b" "bob"`)
	require.ErrorContains(t, err, unknown)

	instances := func() int { return mustCall[map[string]int](d, "/probe/memory")["instances"] }
	mustCall[any](d, "/probe/lock/aborted/a")
	require.Greater(t, instances(), 1)
	// One group is aborted while it is awake, and workerd evicts the other when it is idle.
	callRepeatedly(d, 1, numberedPaths("/probe/evict/aborted/", 3)...)
	d.waitUntil("only the spare instance to remain", func() bool {
		time.Sleep(time.Second) // Each measurement collects the garbage.
		return instances() == 1
	})
}

func TestGoHandlersTakeTurnsAndHonorKeys(t *testing.T) {
	t.Parallel()
	dir := newLockExample(t)
	write(t, dir, "handler/calls.go", string(testenv.ReadFile(t, "testdata/go-calls.go")))
	d := newDurableHost(t, buildGoTutorial(t, dir, "Go"), "LOCKS")
	send := func(ctx context.Context, method, path, key string) (*http.Response, error) {
		address := fmt.Sprint("http://127.0.0.1:", d.port.Load(), path)
		request, err := http.NewRequestWithContext(ctx, method, address, nil)
		require.NoError(t, err)
		request.Header.Set("Idempotency-Key", key)
		return http.DefaultClient.Do(request)
	}
	withKey := func(path string) string {
		response, err := send(t.Context(), "POST", path, "k")
		require.NoError(t, err)
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		require.NoError(t, err)
		return string(body)
	}

	t.Log("A repeated key gets the first result.")
	awaitAnswer(d, "GET", "/lock/a", "")
	require.Equal(t, "held by alice with token 1\n", withKey("/lock/a/alice"))
	require.Equal(t, "free\n", awaitAnswer(d, "POST", "/unlock/a/alice", ""))
	require.Equal(t, "held by alice with token 1\n", withKey("/lock/a/alice"))
	require.Equal(t, "the key \"k\" was used for another command\n", withKey("/lock/b/bob"))

	t.Log("A repeated key whose result was given up gets ErrResultGone.")
	require.Equal(t, "gone, and also unknown: true\n", awaitAnswer(d, "POST", "/displace", ""))

	t.Log("Open streams, panics and canceled requests do not block the others.")
	for range 12 {
		stream, err := send(t.Context(), "GET", "/stream", "")
		require.NoError(t, err)
		defer stream.Body.Close()
		require.Equal(t, http.StatusOK, stream.StatusCode)
	}
	var clients sync.WaitGroup
	for i := range 12 {
		clients.Go(func() {
			_, err := d.request("POST", "/panic", "")
			assert.Error(t, err)
		})
		clients.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), time.Duration(i+1)*20*time.Millisecond)
			defer cancel()
			if response, err := send(ctx, "GET", "/lock/a", ""); err == nil {
				response.Body.Close()
			}
		})
	}
	clients.Wait()
	for range 30 {
		clients.Go(func() {
			answer, err := d.request("GET", "/lock/a", "")
			assert.NoError(t, err)
			assert.Equal(t, "free\n", answer)
		})
	}
	clients.Wait()
}
