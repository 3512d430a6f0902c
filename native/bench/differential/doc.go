// Package differential contains only tests. They send the same requests, one at a time, to a
// one-node cluster of etcd 3.7 and to one of Synod, and compare the answers.
//
//	make soak PART=differential
//	make soak PART=differential SEED=123   # replay one seed
//
// The table "Differences in responses" in etcd-differences.md is the list of accepted
// differences, and allowances_test.go has the rule that recognizes each row. The test fails if the
// answers differ in any other way, or if a listed difference no longer occurs.
//
// The environment variables SYNOD_COMMAND and ETCD_COMMAND name the programs. By default the test
// uses bin/synod, and builds etcd from node/etcd.mod.
package differential
