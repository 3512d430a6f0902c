// Package programs contains only tests. They run programs that were written for etcd against a
// three-node Synod cluster, while the leader is killed, all nodes are restarted, and a
// backup is restored. One test sends writes through proxies while a node catches up, and another
// compares the h2spec results of Synod and etcd.
//
//	make soak PART=programs
//
// The package is in the benchmark module because this module already depends on etcd and can start
// both kinds of cluster.
package programs
