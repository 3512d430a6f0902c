package rsmtest_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"regexp"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/rsm/rsmtest"
)

// tally is a test machine that counts how often each word was added since it was last dropped. A
// test can enable one deliberate bug in it.
type tally struct {
	Counts map[string]int
	Total  int
	Stamp  int64

	bug      string
	mu       sync.Mutex
	onChange func()
	lookups  int // not part of the state
	hits     int `synod:"cache"`
}

func (m *tally) Apply(_ uint64, command []byte) []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	defer m.onChange()
	word := string(command[1:])
	m.Total++
	m.hits++
	if command[0] == '-' {
		delete(m.Counts, word)
	} else {
		m.Counts[word]++
	}
	switch m.bug {
	case "clock in the state":
		m.Stamp = time.Now().UnixNano()
	case "seconds in the state":
		m.Stamp = time.Now().Unix()
	case "map order in the result":
		for first := range m.Counts {
			return []byte(first)
		}
	case "future deadline":
		return fmt.Append(nil, time.Now().After(testStart.Add(24*time.Hour)))
	case "past deadline":
		return fmt.Append(nil, time.Since(testStart) > 0)
	case "panic":
		_ = command[m.Total]
	case "cache":
		m.lookups++
	}
	return fmt.Append(nil, m.Counts[word])
}

var testStart = time.Now().Round(0)

type writerFunc func(io.Writer) (int64, error)

func (f writerFunc) WriteTo(w io.Writer) (int64, error) { return f(w) }

func (m *tally) Snapshot() io.WriterTo {
	encode := func() *bytes.Reader {
		b, _ := json.Marshal(m)
		return bytes.NewReader(b)
	}
	if m.bug == "view is not frozen" {
		return writerFunc(func(w io.Writer) (int64, error) { return encode().WriteTo(w) })
	}
	return encode()
}

func (m *tally) Restore(r io.Reader) error {
	if m.bug != "old state is kept" {
		m.Counts = map[string]int{}
	}
	err := json.NewDecoder(r).Decode(m)
	switch m.bug {
	case "field is forgotten":
		m.Total = 0
	case "initial map is lost":
		if m.Total == 0 {
			m.Counts = nil
		}
	case "Restore fails":
		err = errors.New("unexpected token")
	}
	return err
}

func tallyWithBug(bug string) func() *tally {
	return func() *tally { return &tally{Counts: map[string]int{}, bug: bug, onChange: func() {}} }
}

func randomCommand(r *rand.Rand) []byte {
	return fmt.Appendf(nil, "%cw%d", "++-"[r.IntN(3)], r.IntN(20))
}

// fatalRecorder catches the message with which a test fails.
type fatalRecorder struct {
	testing.TB
	message string
}

func (f *fatalRecorder) Fatalf(format string, args ...any) {
	f.message = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

func failureWithBug(t *testing.T, bug string) string {
	return failureMessage(t, func(t testing.TB) {
		rsmtest.Run(t, tallyWithBug(bug), randomCommand)
	})
}

// failureMessage returns the message with which a test fails, or "".
func failureMessage(t *testing.T, test func(testing.TB)) string {
	f := &fatalRecorder{TB: t}
	var wg sync.WaitGroup
	wg.Go(func() { test(f) })
	wg.Wait()
	return f.message
}

func TestCorrectStateMachinePassesTheSimulation(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	rsmtest.Run(t, tallyWithBug(""), randomCommand)
}

func TestCommandsMayExceedTheSimulatedLogEntryLimit(t *testing.T) {
	t.Setenv("RSMTEST_SEEDS", "2")
	rsmtest.Run(t, tallyWithBug(""), func(r *rand.Rand) []byte {
		return append(randomCommand(r), bytes.Repeat([]byte("x"), 10_000)...)
	})
}

func TestEachKindOfStateMachineBugIsDiagnosed(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for bug, want := range map[string]string{
		"clock in the state":      `(?s)not deterministic.*Stamp`,
		"seconds in the state":    `not deterministic`,
		"future deadline":         `not deterministic.*year 2200`,
		"past deadline":           `not deterministic.*year 2000`,
		"map order in the result": `not deterministic`,
		"field is forgotten":      `(?s)does not bring the state back.*Total`,
		"old state is kept":       `does not bring the state back`,
		"view is not frozen":      `does not bring the state back`,
		"Restore fails":           `does not bring the state back.*unexpected token`,
		"initial map is lost":     `nil map`,
		"panic":                   `(?s)panic.*index out of range.*\(\*tally\).Apply`,
	} {
		t.Run(bug, func(t *testing.T) {
			t.Parallel()
			require.Regexp(t, want, failureWithBug(t, bug))
		})
	}
}

func TestReportedSeedReproducesTheFailure(t *testing.T) {
	testenv.Slow(t)
	message := failureWithBug(t, "old state is kept")
	match := regexp.MustCompile(`RSMTEST_SEED=(\d+)`).FindStringSubmatch(message)
	require.NotNil(t, match, "no seed was reported: %q", message)
	t.Setenv("RSMTEST_SEED", match[1])
	require.Equal(t, message, failureWithBug(t, "old state is kept"))
}

func TestStateComparisonCanBeLimitedToSelectedFields(t *testing.T) {
	testenv.Slow(t)
	t.Setenv("RSMTEST_SEEDS", "8")
	message := failureWithBug(t, "cache")
	require.Regexp(t, `(?s)tally.lookups\n.*synod:"cache"`, message)
	require.NotContains(t, message, "hits")
	rsmtest.Run(t, tallyWithBug("cache"), randomCommand, func(m *tally) any { return m.Counts },
		func(m *tally) any { return m.Total })
}

func TestBadNumberOfSeedsIsReported(t *testing.T) {
	for _, name := range []string{"RSMTEST_SEEDS", "RSMTEST_SEED"} {
		t.Setenv(name, "many")
		require.Contains(t, failureWithBug(t, ""), name+` is "many"`)
	}
}
