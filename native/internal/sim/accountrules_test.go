package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodlab/synod/core/paxos"
)

func TestLateMessageMayDateADeathUnlessARestartIsRecorded(t *testing.T) {
	recording := []byte("{}\n")
	killed := &processLife{id: 1, interval: interval{0, time.Second}, flightEvents: recording}
	next := &processLife{id: 1, interval: interval{2 * time.Second, 2 * time.Second}}
	peer := &processLife{id: 2, interval: interval{0, foreverDuration}, flightEvents: recording}

	w := new(World)
	w.machines[1] = new(Machine)
	c := claim{at: 3 * time.Second, accountView: accountView{
		groundTruth: &groundTruth{lives: []*processLife{killed, next, peer}},
		world:       w,
		nodes:       []paxos.NodeID{1},
		slack:       100 * time.Millisecond,
	}}
	assert.False(t, c.isKilled(killed), "no message has arrived late")

	peer.arrivedAt[1] = []time.Duration{c.at}
	assert.True(t, c.isKilled(killed), "the next start has failed without a recording")

	next.flightEvents = recording
	assert.False(t, c.isKilled(killed), "the next start is recorded")
}

func TestVotersReachNoQuorumOfAConfigurationThatTheyHaveNotLearned(t *testing.T) {
	members, err := paxos.NewMembers(2, 2,
		paxos.Member{Node: 1, Life: 1}, paxos.Member{Node: 2, Life: 1}, paxos.Member{Node: 3, Life: 1})
	assert.NoError(t, err)
	newest := []learnedConfig{{at: time.Second, Governed: paxos.Governed{Era: 2, Members: members}}}

	// Only the isolated node 2 knows that node 3 has become a voter.
	voter := &processLife{id: 1}
	isolated := &processLife{id: 2, configs: newest}
	learner := &processLife{id: 3}
	for at := time.Duration(0); at < 3*time.Second; at += 50 * time.Millisecond {
		voter.heardAt[3] = append(voter.heardAt[3], at)
		learner.heardAt[1] = append(learner.heardAt[1], at)
	}
	lives := []*processLife{voter, isolated, learner}
	v := &accountView{groundTruth: &groundTruth{lives: lives}, slack: 100 * time.Millisecond}
	assert.False(t, v.reachesQuorum(voter, lives, 2*time.Second))

	voter.configs = newest
	assert.True(t, v.reachesQuorum(voter, lives, 2*time.Second))
}
