package main

import (
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestAcknowledgedWritesSurviveMembershipChanges replaces the disk of each node in turn, or
// removes the node and adds it again. The leader may be killed in the middle of each change. The
// clients' history must stay linearizable.
func TestAcknowledgedWritesSurviveMembershipChanges(t *testing.T) {
	t.Parallel()
	c := newProcesses(t, "--election", "400ms")
	changes := soakRepeats(clusterSize)
	checkUnderFaults(t, c, func(*history) {
		for round := range changes {
			victim := round%clusterSize + 1
			by := victim%clusterSize + 1
			if round%2 == 0 {
				c.kill(victim)
				require.NoError(t, os.RemoveAll(c.data(victim)))
				c.start(victim)
				c.change(by, "replace", victim)
			} else {
				c.change(by, "remove", victim)
				c.change(by, "add", victim)
			}
		}
	})
	require.GreaterOrEqual(t, c.era(), 1+changes*3/2)
}

// change runs `synod member op` for the node with the given number, using node by as the endpoint.
// It may kill the leader meanwhile, and retries until the change has been made.
func (c *processes) change(by int, op string, number int) {
	before := c.era()
	asked := make(chan struct{})
	go func() {
		defer close(asked)
		run(c.t, "member", op, strconv.Itoa(number), "--wait", "5s", "--endpoint",
			c.places[by-1].client)
	}()
	if op != "add" { // if one of the two voters were killed, the new node could not catch up
		time.Sleep(50 * time.Millisecond)
		leader := c.leader()
		c.kill(leader)
		c.start(leader)
	}
	<-asked
	c.eventually(op+" of node "+strconv.Itoa(number), func() bool {
		if c.era() > before {
			return true
		}
		run(c.t, "member", op, strconv.Itoa(number), "--wait", "5s", "--endpoint",
			c.places[by-1].client)
		return false
	})
}

// era returns the highest version of the membership configuration that any node reports.
func (c *processes) era() (era int) {
	c.eventually("an era", func() bool {
		for i := range c.places {
			_, behind, _ := strings.Cut(c.page(i+1, "/metrics"), "\nsynod_era ")
			line, _, _ := strings.Cut(behind, "\n")
			if known, err := strconv.Atoi(line); err == nil {
				era = max(era, known)
			}
		}
		return era > 0
	})
	return era
}
