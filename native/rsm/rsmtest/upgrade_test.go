package rsmtest_test

import (
	"io"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/rsm/rsmtest"
)

// upgradedTally is version 1 of the tally. It adds the command "!", which drops all words.
type upgradedTally struct {
	*tally
	version int
}

func (m *upgradedTally) Version() int           { return 1 }
func (m *upgradedTally) UseVersion(version int) { m.version = version }

func (m *upgradedTally) VersionOf(command []byte) (int, bool) {
	return strings.Count(string(command), "!"), command[0] != '?'
}

func (m *upgradedTally) Apply(slot uint64, command []byte) []byte {
	if command[0] != '!' || (m.version == 0 && m.bug != "version is ignored") {
		return m.tally.Apply(slot, command)
	}
	clear(m.Counts)
	if m.bug == "new command panics" {
		panic("new command")
	}
	return nil
}

func (m *upgradedTally) Snapshot() io.WriterTo {
	if m.bug == "new format" {
		return strings.NewReader("version 1")
	}
	return m.tally.Snapshot()
}

// Restore also clears the version, as a machine does that begins with *m = *New().
func (m *upgradedTally) Restore(r io.Reader) error {
	m.version = 0
	return m.tally.Restore(r)
}

func openTally(string) (*tally, error) { return tallyWithBug("")(), nil }

func randomUpgradedCommand(r *rand.Rand) []byte {
	if r.IntN(8) == 0 {
		return []byte{"!?"[r.IntN(2)]}
	}
	return randomCommand(r)
}

func TestUpgradeSimulationAcceptsCorrectCodeAndDiagnosesEachBug(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for bug, want := range map[string]string{
		"":                   `^$`,
		"version is ignored": `old and the new code disagree`,
		"new format":         `(?s)Restore fails.*as the old code does`,
		"new command panics": `panic: new command`,
	} {
		t.Run(bug, func(t *testing.T) {
			require.Regexp(t, want, failureMessage(t, func(t testing.TB) {
				rsmtest.RunUpgrade(t, openTally, func(string) (*upgradedTally, error) {
					return &upgradedTally{tally: tallyWithBug(bug)()}, nil
				}, randomUpgradedCommand)
			}))
		})
	}
}

func TestUpgradeMayMoveTheStateToDisk(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	rsmtest.RunUpgrade(t, openTally, diskTallyWithBug(""), randomCommand, (*diskTally).state)
}
