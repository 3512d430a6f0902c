package protocols_test

import "testing"

func TestCrashedLeaderIsReplacedAtOnceByDefault(t *testing.T) {
	requireMet(t, `protocol multi-paxos
servers S1..S5
clients C1
timeout 5s
detector accurate 20ms
S3 leads
at 100ms crash S3
at 300ms C1 sends m1 to S1
until 500ms
expect C1 has heard m1
`)
}

func TestDamagedServerRepairsItsDiskByDefault(t *testing.T) {
	requireMet(t, `protocol multi-paxos
servers S1..S3
clients C1
retry 300ms next
S1 leads
C1 sends m1 m2 m3
at 500ms disk S3 corrupts accepted #1
restart S3
at 2s crash S1 S2
restart S3
until 3s
expect S3 alarmed
expect S3 is up
expect S3.executed = 3
`)
}
