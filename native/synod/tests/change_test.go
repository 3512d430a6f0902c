package tests

import (
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// TestAcknowledgedWritesSurviveMembershipChanges replaces the disk of each node in turn, or
// removes the node and adds it again. The leader may be killed in the middle of each change. The
// clients' history must stay linearizable.
func TestAcknowledgedWritesSurviveMembershipChanges(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t, "--election", "400ms")
	changes := soakRepeats(clusterSize)
	checkUnderFaults(t, c, func(*history) {
		for round := range changes {
			victim := round%clusterSize + 1
			by := victim%clusterSize + 1
			if round%2 == 0 {
				c.kill(victim)
				require.NoError(t, os.RemoveAll(c.dataDir(victim)))
				c.start(victim)
				c.changeMember(by, "replace", victim)
			} else {
				c.changeMember(by, "remove", victim)
				c.changeMember(by, "add", victim)
			}
		}
	})
	require.GreaterOrEqual(t, c.membershipVersion(), 1+changes*3/2)
}

// changeMember runs `synod member op` for the node with the given number, using node by as the
// endpoint. It may kill the leader meanwhile, and retries until the change has been made.
func (c *processCluster) changeMember(by int, op string, number int) {
	before := c.membershipVersion()
	asked := make(chan struct{})
	go func() {
		defer close(asked)
		run(c.t, "member", op, strconv.Itoa(number), "--wait", "5s", "--endpoint",
			c.addrs[by-1].client)
	}()
	if op != "add" { // if one of the two voters were killed, the new node could not catch up
		time.Sleep(50 * time.Millisecond)
		leader := c.leader()
		c.kill(leader)
		c.start(leader)
	}
	<-asked
	c.eventually(op+" of node "+strconv.Itoa(number), func() bool {
		if c.membershipVersion() > before {
			return true
		}
		run(c.t, "member", op, strconv.Itoa(number), "--wait", "5s", "--endpoint",
			c.addrs[by-1].client)
		return false
	})
}

// membershipVersion returns the highest version of the membership configuration that any node
// reports.
func (c *processCluster) membershipVersion() (version int) {
	c.eventually("an era", func() bool {
		for i := range c.addrs {
			_, behind, _ := strings.Cut(c.httpGet(i+1, "/metrics"), "\nsynod_era ")
			line, _, _ := strings.Cut(behind, "\n")
			if known, err := strconv.Atoi(line); err == nil {
				version = max(version, known)
			}
		}
		return version > 0
	})
	return version
}
