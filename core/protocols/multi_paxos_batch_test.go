package protocols_test

import "testing"

func TestBatchingLeaderSendsFewerAcceptMessages(t *testing.T) {
	const text = "\nservers S1 S2 S3\nclients C1\nat 5ms S1 leads\nat 500ms C1 sends a1..a9\n" +
		"until 2s\nexpect C1 has heard a9\nexpect order\n"
	requirePassed(t, "protocol multi-paxos batch=2ms"+text+"expect sent accept S1 -> S2 < 3\n")
	requirePassed(t, "protocol multi-paxos"+text+"expect sent accept S1 -> S2 = 9\n")
}

func TestBatchingServersRecoverFromCrashes(t *testing.T) {
	requirePassed(t, "protocol multi-paxos batch=20ms snapshot=3\nservers S1 S2 S3\nclients C1\n"+
		"disk sync 5ms\nretry 300ms next\nat 5ms S1 leads\nat 300ms C1 sends a1..a9\n"+
		"at 330ms crash S1\nat 600ms restart S1\nat 700ms C1 sends b1..b9\nuntil 5s\n"+
		"expect C1 has heard a9\nexpect C1 has heard b9\nexpect order\nexpect same-state S1 S2\n")
}

func TestBatchingServerGoesIdleAfterTheLastCommand(t *testing.T) {
	requirePassed(t, "protocol multi-paxos batch=2ms\nservers S1\nclients C1\n"+
		"at 100ms C1 sends a\nuntil 2s\nexpect C1 has heard a\nexpect quiet\n")
}
