package protocols_test

import "testing"

func TestServerThatMissedManyLargeCommandsCatchesUp(t *testing.T) {
	requirePassed(t, "protocol multi-paxos window=16\nservers S1 S2 S3\nclients C1\n"+
		"at 5ms S1 leads\nat 300ms cut S1 S2 -> S3\nat 310ms C1 sends a1..a40 of 16KiB\n"+
		"at 2s mend S1 S2 -> S3\nuntil 5s\nexpect C1 has heard a40\nexpect S3 has executed a40\n")
}

func TestClientRetriesDoNotSaturateLinks(t *testing.T) {
	requirePassed(t, "protocol multi-paxos\nservers S1 S2 S3\nclients C1 C2 C3\n"+
		"timeout 100ms..200ms\nnetwork bandwidth 1310kbit\n"+
		"link C1 C2 C3 <-> S1..S3 bandwidth 100gbit\nretry 200ms next\nat 5ms S1 leads\n"+
		"at 300ms C1 sends a1..a6 of 16KiB\nat 300ms C2 sends b1..b6 of 16KiB to S2\n"+
		"at 300ms C3 sends c1..c6 of 16KiB to S3\nat 2s crash S1\nuntil 20s\n"+
		"expect C1 has heard a6\nexpect C2 has heard b6\nexpect C3 has heard c6\n")
}
