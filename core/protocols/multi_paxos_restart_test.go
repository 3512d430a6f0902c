package protocols_test

import "testing"

// A node that restarts with a wiped disk may campaign while the cluster is still in its first
// round. The displayed proposal numbers must still be in the same order as the ballots.
func TestProposalNumbersKeepBallotOrderAfterAFirstRoundDiskWipe(t *testing.T) {
	requireMet(t, `protocol multi-paxos
servers S1..S3
clients C1
seed 6
network delay 1ms
at 0ms wipe S1
at 0ms restart S1
at 0ms join S1
at 107ms restart S1
at 107ms restart S2
at 107ms restart S3
until 155ms
expect promise
expect S2.promised = 4
expect leader S1
`)
}

// A crash may preserve a pending record but not the snapshot that was written after it. The vote in
// that record then counts, so it must appear in the trace.
func TestVoteThatSurvivesACrashAppearsInTheTrace(t *testing.T) {
	requireMet(t, `protocol multi-paxos snapshot=1
servers S1..S4
clients C3
machine kv
seed 4
network delay 2ms
link S1 -> S2 delay 5ms..10ms
disk sync 2ms
retry 200ms next
at 0ms crash S3
at 113ms C3 sends delete(k2)
at 121ms C3 sends get(k2)
at 129ms C3 sends delete(k4)
at 134ms crash S4 keeping 1 record
restart S4
at 135ms expect S4 accepted delete(k4)
until 183ms
expect S1 has executed delete(k4)
expect learn
`)
}

// The accepted slots have many gaps, so a promise has many parts, which the network reorders. The
// candidate must request the missing parts before the other servers time out.
func TestElectionFinishesInTimeDespiteReorderedPromiseFragments(t *testing.T) {
	requireMet(t, `protocol multi-paxos
servers S1..S7
clients C1
machine kv
seed 1
network delay 0ms..4ms loss 9% reorder
retry 200ms next
at 0ms C1 sends get(k2) to S7
at 0ms C1 sends put(k2,v2)
at 125ms members S2 S5 S6 S7
at 125ms members S2 S3
at 132ms C1 sends get(k2)
at 132ms C1 sends put(k2,v10) to S7
at 191ms S7 leads
at 1800ms calm
until 4s
expect S2 has executed put(k2,v10)
`)
}

// A node that restarts with a wiped disk may campaign in a lower round than those already
// displayed. The displayed proposal numbers must still be in the same order as the ballots.
func TestProposalNumbersKeepBallotOrderAfterALaterRoundDiskWipe(t *testing.T) {
	requireMet(t, `protocol multi-paxos window=4 snapshot=5
servers S1..S5
clients C1
machine kv
seed 2
network delay 0ms..1ms loss 6% duplicate 16%
disk sync 1ms
timeout 20ms..40ms
retry 200ms next
at 178ms C1 sends get(k4) to S3
at 181ms wipe S1
at 188ms C1 sends put(k5,v42) to S3
at 191ms restart S3
at 199ms C1 sends put(k3,v44) to S4
at 204ms restart S1
at 205ms C1 sends get(k6)
at 209ms C1 sends get(k6) put(k1,v47) get(k3) delete(k1) put(k1,v50) get(k5) get(k1) to S2
at 217ms C1 sends put(k1,v53)
at 218ms C1 sends get(k4)
at 222ms C1 sends delete(k6) get(k5) get(k6) get(k3) put(k3,v59)
at 244ms C1 sends put(k4,v68)
at 253ms join S1
at 259ms C1 sends get(k6) delete(k2)
at 267ms crash S1
at 267ms crash S4
at 267ms restart S5
at 288ms crash S3
at 288ms crash S5
at 288ms restart S4
at 288ms restart S1
until 319ms
expect promise
`)
}

// A repair must not erase the evidence of a lost vote. Otherwise S2 would call slot 2 empty after
// its second restart, and choose another value there with S3.
func TestRepairKeepsFetchedEntriesAndRemembersALostVote(t *testing.T) {
	requireMet(t, `protocol multi-paxos rules=2 damage=report repair=disk
servers S1..S3
clients C1 C2
network delay 1ms
S1 leads
at 10ms C1 sends m1 to S1
at 200ms crash S3
at 210ms C1 sends m2 to S1
at 212500us crash S1 S2
at 220ms disk S2 corrupts all
at 220ms restart S2 S3
at 1s crash S3
at 1s restart S2
at 1100ms expect S2 executed m1
at 1200ms restart S3
at 1300ms C2 sends m3 to S3
at 4s expect S3 executed m1
at 4s restart S1
until 8s
expect chosen-once
expect S2 executed m1 m2 m3
`)
}
