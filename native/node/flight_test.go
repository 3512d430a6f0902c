package node

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/flight"
)

func TestNoBudgetKeepsAnElectionOut(t *testing.T) {
	v := newEvents(&Config{})
	v.flight = new(flightRecorder)
	v.budget, v.part, v.filled = 0, maxPart, time.Now().Add(time.Hour)
	v.held = make([]heldEvent, maxHeld)
	for i := range v.held {
		v.held[i].slot = maxPart
	}
	for _, kind := range []paxos.Kind{paxos.Beat, paxos.Prepare, paxos.Promise, paxos.Nack} {
		v.message(sendEvent, 1, &paxos.Message{Kind: kind})
	}
	v.write(&paxos.Record{Kind: paxos.Promised, LSN: 1})
	v.durable(1)
	v.configured(new(paxos.Governed))
	v.installed()
	require.Regexp(t, `^.*prepare.*\n.*promise.*\n.*nack.*\n.*promise.*\n.*configure.*\n.*installs`,
		string(v.flight.lines))
}

func TestEachFileOfInputsReplaysByItself(t *testing.T) {
	size := int64(1 << 20)
	c := newCluster(t, 3, func(c *Config) { c.FlightBytes = size })
	c.startAll()
	leader := c.leader()
	n := c.nodes[leader]
	for i := range 400 {
		do(t, n, put(fmt.Sprint("secret", i), "secret"))
	}
	names, err := n.FlightFiles()
	require.NoError(t, err)
	c.stop(leader)
	files := 0
	for _, name := range names {
		b, err := n.ReadFlightFile(name)
		require.NoError(t, err)
		require.NotContains(t, string(b), "secret")
		if strings.HasSuffix(name, ".inputs") {
			p := paxos.NewPlayer(1 << 30)
			played, err := p.Play(b)
			require.NoError(t, err)
			require.Len(t, b, played)
			require.Zero(t, p.Comparison().Different, name)
			files++
		}
	}
	require.Greater(t, files, 1)

	size = -1
	c.start(leader)
	_, err = c.nodes[leader].FlightFiles()
	require.ErrorIs(t, err, ErrNoFlight)
	names, err = flight.List(c.dir(leader))
	require.NoError(t, err)
	require.Empty(t, names)
}
