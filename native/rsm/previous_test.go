package rsm

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// buildWithBothReleases builds a program in testdata with the previous release and with this one.
func buildWithBothReleases(t *testing.T, name string) (previous, current string) {
	testenv.DisableCache()
	dir := t.TempDir()
	commit := testenv.Previous(t).Commit
	archive := filepath.Join(dir, "source.tar.gz")
	export := exec.Command("git", "-C", "../..", "archive", "-o", archive, commit)
	if out, err := export.CombinedOutput(); err != nil {
		testenv.Missing(t, "the history lacks commit %s: %s", commit, out)
	}
	testenv.Unpack(t, archive, dir)
	source := filepath.Join("testdata", name)
	require.NoError(t, os.CopyFS(filepath.Join(dir, "native", source), os.DirFS(source)))

	previous = filepath.Join(dir, "previous.exe")
	current = filepath.Join(dir, "current.exe")
	runProgram(t, "go", "-C", dir, "build", "-trimpath", "-o", previous, "./native/"+source)
	runProgram(t, "go", "build", "-trimpath", "-o", current, "./"+source)
	return previous, current
}

// A sequenceGroup is three processes of the program in testdata/sequence.
type sequenceGroup struct {
	t              *testing.T
	dir            string
	version        int
	peers, clients [3]string
	stop           [3]func() // ends a process, and checks its log

	mu    sync.Mutex
	words map[string]wordHistory
}

// A wordHistory is the clients' record of one word.
type wordHistory struct {
	number       int
	sent         int
	acknowledged int
}

func newSequenceGroup(t *testing.T, version int) *sequenceGroup {
	g := &sequenceGroup{t: t, dir: t.TempDir(), version: version, words: map[string]wordHistory{}}
	for i := range g.peers {
		g.peers[i] = testenv.FreeAddress(t)
		g.clients[i] = testenv.FreeAddress(t)
		g.stop[i] = func() {}
	}
	return g
}

// deploy starts or restarts the node with index i.
func (g *sequenceGroup) deploy(i int, program string) {
	g.stop[i]()
	node := fmt.Sprint(i + 1)
	flags := []string{"-node", node, "-dir", filepath.Join(g.dir, node), "-listen", g.clients[i],
		"-version", fmt.Sprint(g.version)}
	process := exec.Command(program, append(flags, g.peers[:]...)...)
	var log bytes.Buffer
	process.Stderr = &log
	input, err := process.StdinPipe()
	require.NoError(g.t, err)
	require.NoError(g.t, process.Start())

	g.stop[i] = sync.OnceFunc(func() {
		assert.NoError(g.t, input.Close())
		assert.NoError(g.t, process.Wait(), &log)
		assert.NotContains(g.t, log.String(), "differ")
	})
	g.t.Cleanup(g.stop[i])
}

func (g *sequenceGroup) get(ctx context.Context, i int, path string, answer any) error {
	request, err := http.NewRequestWithContext(ctx, "GET", "http://"+g.clients[i]+path, nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s: %w", response.Status, body, err)
	}
	return json.Unmarshal(body, answer)
}

// add sends a word to the node with index i, and checks that a repeated word keeps its number.
func (g *sequenceGroup) add(ctx context.Context, i int, word string) error {
	var number int
	err := g.get(ctx, i, "/add?"+word, &number)

	g.mu.Lock()
	defer g.mu.Unlock()
	history := g.words[word]
	history.sent++
	if err == nil {
		if history.acknowledged > 0 {
			assert.Equal(g.t, history.number, number, "repeating word %s", word)
		}
		history.number = number
		history.acknowledged++
	}
	g.words[word] = history
	return err
}

// startLoad sends new and repeated words to every node until the returned function is called.
func (g *sequenceGroup) startLoad() (stop func()) {
	ctx, cancel := context.WithCancel(g.t.Context())
	var clients sync.WaitGroup
	for i := range g.clients {
		clients.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				// These fail while their nodes restart.
				_ = g.add(ctx, i, fmt.Sprintf("%d-%d", i, n))
				_ = g.add(ctx, (i+1)%len(g.clients), fmt.Sprintf("%d-%d", i, n/2))
				time.Sleep(20 * time.Millisecond)
			}
		})
	}
	return func() {
		cancel()
		clients.Wait()
	}
}

// awaitHealthy waits until every node takes a command and reports no trouble, and then gives them
// time to compare their results.
func (g *sequenceGroup) awaitHealthy() {
	for i := range g.clients {
		require.EventuallyWithT(g.t, func(t *assert.CollectT) {
			require.NoError(t, g.add(g.t.Context(), i, fmt.Sprint(time.Now().UnixNano())))
			var troubles []string
			require.NoError(t, g.get(g.t.Context(), i, "/troubles", &troubles))
			require.Empty(t, troubles)
		}, timeout, 50*time.Millisecond)
	}
	time.Sleep(1200 * time.Millisecond)
}

// requireStateIsAccepted checks that the node with index i gives its state to the group. It needs a
// moment to learn that its peers can take one.
func (g *sequenceGroup) requireStateIsAccepted(i int) {
	require.EventuallyWithT(g.t, func(t *assert.CollectT) {
		answer, err := testenv.Fetch(g.t.Context(), http.DefaultClient, "POST",
			"http://"+g.peers[i]+"/accept-state", "")
		require.NoError(t, err)
		require.Less(t, answer.Status, http.StatusMultipleChoices, answer.Body)
	}, timeout, 50*time.Millisecond)
}

func TestRollingUpgradeFromThePreviousReleaseAndRollbackLoseNothing(t *testing.T) {
	testenv.Slow(t)
	previous, current := buildWithBothReleases(t, "sequence")
	atEachVersion(t, func(t *testing.T, version int) {
		g := newSequenceGroup(t, version)
		for i := range g.peers {
			g.deploy(i, previous)
		}
		stopLoad := g.startLoad()
		defer stopLoad()
		g.awaitHealthy()

		for _, program := range []string{current, previous} {
			for i := range g.peers {
				g.deploy(i, program)
				g.awaitHealthy()
			}
		}
		stopLoad()

		// Either release can make the other accept its state.
		g.deploy(0, current)
		for i := range 2 {
			g.awaitHealthy()
			g.requireStateIsAccepted(i)
		}

		for i := range g.clients {
			var applied map[string]struct{ Number, Commands int }
			require.EventuallyWithT(t, func(t *assert.CollectT) {
				require.NoError(t, g.get(g.t.Context(), i, "/all", &applied))
			}, timeout, 50*time.Millisecond)
			for word, history := range g.words {
				where := fmt.Sprintf("word %s at node %d", word, i+1)
				require.GreaterOrEqual(t, applied[word].Commands, history.acknowledged, where)
				require.LessOrEqual(t, applied[word].Commands, history.sent, where)
				if history.acknowledged > 0 {
					require.Equal(t, history.number, applied[word].Number, where)
				}
			}
		}
	})
}
