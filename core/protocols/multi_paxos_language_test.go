package protocols_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/scenario"
)

func TestMultiPaxosSupportsLeasesTransfersAndFlexibleQuorums(t *testing.T) {
	const cluster = "servers S1..S4\nclients C1\nmachine kv\nnetwork delay 1ms\n" +
		"run 200ms\ntry S1 leads\nrun 50ms\n"
	for name, text := range map[string]string{
		"a read at a follower takes no slot": "protocol multi-paxos reads=index\n" + cluster +
			"C1 sends put(k,v)\nrun 20ms\nC1 sends get(k) to S3\nrun 20ms\n" +
			"expect sent reply = 2\nexpect S3 executed put(k,v)\nexpect linearizable",
		"a lease answers without a quorum": "protocol multi-paxos reads=index lease=80ms\n" +
			cluster + "cut leader <-> S1..S4\nC1 sends get(k) to leader\nrun 3ms\n" +
			"expect sent reply = 1\nuntil 260ms",
		"a leader hands over": "protocol multi-paxos\n" + cluster +
			"C1 sends put(k,v)\nrun 20ms\ntransfer leader to S3\nrun 20ms\nexpect leader S3\n" +
			"expect invariants",
		"two of four are an accept quorum": "protocol multi-paxos accept-quorum=2\n" + cluster +
			"crash S3 S4\nC1 sends put(k,v) to leader\nrun 10ms\nexpect chosen put(k,v)\n" +
			"until 270ms",
		"small commands fit the queue of a fast link": "protocol multi-paxos\n" +
			"network bandwidth 100gbit\n" + cluster +
			"C1 sends get(a) get(b) get(c) get(d) get(e)\nrun 20ms\nexpect lost request = 0",
		"new words may still name nodes": "protocol multi-paxos\nservers transfer invariants\n" +
			"transfer leads\nrun 90ms\nexpect transfer leads\nexpect invariants is up",
	} {
		file, err := scenario.Parse(name, text, scenario.Known())
		require.NoError(t, err, name)
		v, err := scenario.RunFile(file, scenario.Choice{})
		require.NoError(t, err, name)
		require.True(t, v.Passed, "%s: %+v", name, v.First.Expectations)
	}
}

func TestOnlyMultiPaxosSupportsLeadershipTransfer(t *testing.T) {
	for _, p := range protocols.All {
		text := "protocol " + p.Name + "\nservers S1 S2 S3\ntransfer S1 to S2"
		file, err := scenario.Parse(p.Name, text, scenario.Known())
		if err == nil {
			_, err = scenario.RunFile(file, scenario.Choice{})
		}
		require.Error(t, err, p.Name)
	}
}
