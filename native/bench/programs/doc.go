// Package programs has only tests. They run programs that were written for etcd against three nodes
// with TLS, while the leader is killed and all nodes are restarted, and compare h2spec's verdicts
// on Synod and on etcd.
//
//	make programs
//
// It is in this module because that has etcd, and the code that starts both kinds of cluster.
package programs
