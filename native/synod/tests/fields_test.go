package tests

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/synod/internal/app"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// fieldsFile lists the commands, flags and metrics of a release, and its JSON fields with their
// types.
const fieldsFile = "fields.txt"

// removedFields matches the lines of the previous release that the changelog lists as removed.
// There are none.
var removedFields = regexp.MustCompile(`^$`)

// searchScenario is a scenario whose result includes every kind of search outcome.
const searchScenario = `title a search
protocol textbook
proposers P0 P1 P2
acceptors a1 a2 a3
case unsafe
protocol textbook accept=any
explore numbers 0..1 values red blue
expect violation chosen-once
control textbook
expect safe
case runs
each seed in 1..2
P0 proposes red with 1
run
expect chosen red
`

// fieldSet is a set of JSON fields, each written as a path and a type. All elements of an array
// share one path.
type fieldSet map[string]bool

func (f fieldSet) add(path string, value any) {
	switch v := value.(type) {
	case map[string]any:
		for name, inner := range v {
			f.add(path+"."+name, inner)
		}
	case []any:
		for _, inner := range v {
			f.add(path+"[]", inner)
		}
	case nil: // null does not reveal the field's type
	default:
		f[fmt.Sprintf("%s %T", path, v)] = true
	}
}

// addJSON adds a text of one or more JSON values.
func (f fieldSet) addJSON(t *testing.T, output, text string) {
	t.Helper()
	for from := json.NewDecoder(strings.NewReader(text)); ; {
		var value any
		err := from.Decode(&value)
		if err == io.EOF {
			return
		}
		require.NoError(t, err, output)
		f.add(output+":", value)
	}
}

// outputOf runs a program, or the one under test if program is empty, and returns its output.
func outputOf(t *testing.T, program string, args ...string) string {
	t.Helper()
	c := synod(t.Context(), args...)
	if program != "" {
		c = exec.CommandContext(t.Context(), program, args...)
		c.Env = cli.WithoutSettings(os.Environ())
	}
	c.Stdin = strings.NewReader(searchScenario)
	out, err := c.Output()
	if err != nil {
		require.Equal(t, cli.ExitUnmet, c.ProcessState.ExitCode(), args)
	}
	return string(out)
}

// addFlags adds the flags of all commands below parent. Every command has at least --help. Hidden
// flags are either deprecated or internal, so they satisfy a pin but are not pinned themselves.
func (f fieldSet) addFlags(parent *cobra.Command, hidden bool) {
	for _, c := range parent.Commands() {
		_, path, _ := strings.Cut(c.CommandPath(), " ")
		path = strings.TrimSuffix(path, c.Name())
		note := func(flag *pflag.Flag) {
			for _, name := range append([]string{c.Name()}, c.Aliases...) {
				if hidden || !flag.Hidden {
					f[path+name+" --"+flag.Name] = true
				}
			}
		}
		c.InitDefaultHelpFlag()
		c.Flags().VisitAll(note)
		c.InheritedFlags().VisitAll(note)
		f.addFlags(c, hidden)
	}
}

// addOfflineCommands adds the fields of the commands that need no cluster.
func (f fieldSet) addOfflineCommands(t *testing.T) {
	t.Helper()
	for _, line := range []string{"run --json B-14", "run --json K-15", "run --json -",
		"explore --json -", "library --json", "protocols --json", "fuzz --json --seeds 2",
		"run --trace K-15", "run --trace B-14", "run --trace B-31", "run --trace M-55",
		"version --json"} {
		output := strings.Join(strings.Fields(line)[:2], " ")
		f.addJSON(t, output, outputOf(t, "", strings.Fields(line)...))
	}
}

var metricTypeLine = regexp.MustCompile(`(?m)^# TYPE ((?:synod|etcd|grpc)_.*)$`)

// addCluster adds the JSON fields and metrics of a running cluster to f. Some appear only by
// chance, so it keeps looking until it has seen all that are wanted.
func (f fieldSet) addCluster(t *testing.T, wanted fieldSet) {
	t.Helper()
	c := newProcessCluster(t)
	c.startAll()
	client := c.client()
	put(t, client, "a", "1")
	ask := func(command string, args ...string) {
		args = append(append(strings.Fields(command), args...), "--json")
		f.addJSON(t, command+" --json", outputOf(t, "", args...))
	}
	endpoint := "--endpoint=" + c.addrs[0].client
	ask("member lead", "2", endpoint)
	healthy := regexp.MustCompile(`^ok: node \d leads\n$`)
	c.eventually("node 1 to be healthy", func() bool {
		return healthy.MatchString(c.httpGet(1, "/healthz"))
	})
	// Read the feed early, while it still holds the node's start and the election.
	f.addJSON(t, "/trace", c.traceFrames(2))
	ask("disk inspect", c.dataDir(3)) // while the node is still running
	ask("status", endpoint)
	ask("member list", endpoint)
	// A node is fresh only just after its start, which a slow machine may have missed.
	askUntilFresh := func(report, command string, args ...string) {
		field := command + " --json:" + report + ".links.fresh bool"
		end := time.Now().Add(waitLimit)
		for wanted[field] && !f[field] && time.Now().Before(end) {
			require.NoError(t, c.stop(3))
			c.start(3)
			ask(command, args...)
		}
	}
	restarted := "--endpoint=" + c.addrs[2].client
	askUntilFresh(".self.health", "member lead", "2", restarted)
	askUntilFresh(".self.peer_health[]", "member lead", "2", endpoint)
	askUntilFresh(".self.health", "member list", restarted)
	askUntilFresh(".self.peer_health[]", "member list", endpoint)
	askUntilFresh(".nodes[].self.health", "status", endpoint)
	askUntilFresh(".nodes[].self.peer_health[]", "status", endpoint)
	// The conditions of a node or its peer appear only while it has some.
	require.NoError(t, os.Rename(c.dataDir(3), c.dataDir(3)+".moved"))
	c.eventually("a peer's condition", func() bool {
		return strings.Contains(c.member(1, "list", "--json"), "disk_unwritable")
	})
	ask("member lead", "2", restarted)
	ask("member list", restarted)
	ask("member lead", "2", endpoint)
	ask("member list", endpoint)
	ask("status", endpoint)
	require.NoError(t, os.Rename(c.dataDir(3)+".moved", c.dataDir(3)))
	c.awaitReady(3) // a node that still misses its directory exits with 1
	require.NoError(t, c.stop(3))

	// A node that the command cannot reach gets a note.
	c.start(3, "--advertise-client=http://"+testenv.FreeAddress(t))
	c.awaitReady(3)
	c.eventually("a note about a node", func() bool {
		ask("status", endpoint)
		return f["status --json:.notes[].node float64"]
	})
	require.NoError(t, c.stop(3))
	ask("disk inspect", c.dataDir(3))
	ask("disk verify", c.dataDir(3))
	for end := time.Now().Add(waitLimit); time.Now().Before(end) && !f.has(wanted); {
		var writers sync.WaitGroup
		for range 50 { // enough concurrent writes that the node traces only a sample of them
			writers.Go(func() { _, _ = client.Put(t.Context(), "a", "2") })
		}
		writers.Wait()
		f.addJSON(t, "/trace", c.traceFrames(2))
		ask("bench", "--total=10", endpoint)
		ask("status", endpoint)
		ask("member lead", "2", endpoint)
		ask("member list", endpoint)
		ask("trace", "--out", filepath.Join(c.dir, "trace.jsonl"), endpoint)
		for _, path := range []string{"/cluster.json", "/health", "/version"} {
			f.addJSON(t, path, c.httpGet(1, path))
		}
		for _, m := range metricTypeLine.FindAllStringSubmatch(c.httpGet(1, "/metrics"), -1) {
			f["/metrics "+m[1]] = true
		}
	}
}

func (f fieldSet) has(wanted fieldSet) bool {
	for name := range wanted {
		if !f[name] {
			return false
		}
	}
	return true
}

// traceFrames returns the first four frames of a node's /trace feed: its recent and its next
// events.
func (c *processCluster) traceFrames(number int) (lines string) {
	r, err := http.NewRequestWithContext(c.t.Context(), http.MethodGet,
		"http://"+c.addrs[number-1].http+"/trace", nil)
	require.NoError(c.t, err)
	for name, value := range map[string]string{"Connection": "Upgrade", "Upgrade": "websocket",
		"Sec-WebSocket-Version": "13", "Sec-WebSocket-Key": "AAAAAAAAAAAAAAAAAAAAAA=="} {
		r.Header.Set(name, value)
	}
	answer, err := http.DefaultClient.Do(r)
	require.NoError(c.t, err)
	defer answer.Body.Close()
	require.Equal(c.t, http.StatusSwitchingProtocols, answer.StatusCode)
	in := bufio.NewReader(answer.Body)
	for range 4 {
		lines += readWebSocketFrame(c.t, in)
	}
	return lines
}

// readWebSocketFrame reads one WebSocket text frame from a server (RFC 6455).
func readWebSocketFrame(t *testing.T, in io.Reader) string {
	t.Helper()
	head := make([]byte, 2, 10)
	_, err := io.ReadFull(in, head)
	require.NoError(t, err)
	size := uint64(head[1])
	if long := map[uint64]int{126: 2, 127: 8}[size]; long > 0 {
		wide := make([]byte, 8)
		_, err = io.ReadFull(in, wide[8-long:])
		require.NoError(t, err)
		size = binary.BigEndian.Uint64(wide)
	}
	text := make([]byte, size)
	_, err = io.ReadFull(in, text)
	require.NoError(t, err)
	return string(text)
}

func TestFlagsAndOutputFieldsOfThePreviousReleaseStillExist(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	wanted, current := fieldSet{}, fieldSet{}
	for line := range strings.Lines(readDocument(t,
		releasedFile(testenv.Previous(t).Commit, fieldsFile))) {
		line = strings.TrimSpace(line)
		if !removedFields.MatchString(line) {
			wanted[line] = true
		}
	}
	current.addFlags(app.Command(), true)
	current.addOfflineCommands(t)
	current.addCluster(t, wanted)
	for name := range wanted {
		if !current[name] {
			t.Errorf("%s is gone", name)
		}
	}
}

func TestPinReleaseWritesItsFlagAndOutputFieldNames(t *testing.T) {
	commit, all := testenv.Pinning(t), fieldSet{}
	all.addFlags(app.Command(), false)
	all.addOfflineCommands(t)
	all.addCluster(t, fieldSet{"/trace:.note string": true, "/version:.etcdserver string": true})
	lines := strings.Join(slices.Sorted(maps.Keys(all)), "\n") + "\n"
	testenv.WriteFile(t, releasedFile(commit, fieldsFile), []byte(lines))
}
