// Package etcd serves the etcd v3 gRPC API over a replicated key-value store, so that etcdctl and
// etcd's client libraries work as they are.
//
// # What is served
//
//	KV           Range, RangeStream, Put, DeleteRange, Txn, Compact
//	Lease        LeaseGrant, LeaseRevoke, LeaseKeepAlive, LeaseTimeToLive, LeaseLeases
//	Watch        all of it, if the Node is a [Follower]
//	Lock         etcd's own service, over these three
//	Election     likewise
//	Maintenance  Status, Alarm, Defragment, Hash, HashKV, MoveLeader, Snapshot
//	Cluster      MemberList, MemberAdd, MemberUpdate, MemberPromote, MemberRemove
//	Auth         all of it, if the Node is an [Authority]
//	health       Check, of the gRPC health protocol
//
// Everything else answers Unimplemented, and says what to use instead where there is something.
// [Frontend.Gateway] serves the same methods as JSON over HTTP.
//
// # Over a node
//
// [FromNode] gives a node of package node to [NewServer], in any program: the errors of both
// packages are the same values, and what the node's status says is told in etcd's terms here and
// nowhere else. A server takes further options of gRPC, credentials for TLS and interceptors for
// authentication among them. [NewFrontend] takes none, and serves the same for less: writes and
// reads of one key need no goroutine there (fastpath.go). It has the handler of /kv, too.
//
// # What is assumed
//
// A [Node] executes commands of package kv. Each request becomes one command; a read that is not
// marked serializable is confirmed by the leader before it is answered, so it is linearizable at
// any endpoint.
//
// If the Node lends its store, as one of [FromNode] does, a range is answered from that, and large
// values are sent from where they lie. What large answers take besides is bounded: more of them
// wait for each other.
//
// Leases are served over a Node that is a [Lessor], too. What is left of one is told by the clock
// of the node that was asked. A request to renew a lease waits a few milliseconds for others, of
// any client: all are renewed by one command.
//
// # Watches
//
// One goroutine, the hub, reads what is new in the store, once for all watchers of a server, finds
// those that want it by key and range, and gives each stream its messages to send. A watcher that
// begins in the past, or whose client reads too slowly, reads the history for itself, in batches
// and no faster than its client, until it has reached the hub. It is with the hub or by itself, and
// changes sides at one revision, so it misses nothing and hears nothing twice. What waits for one
// client is bounded, and so is what waits for all.
//
// A node that has just started serves no watch before it has caught up, and a watch without a start
// revision has the leader confirm the node's state first. A running watch ends when its caller
// loses the permission to read its keys (watchaccess.go).
//
// The messages are etcd's, in its order and with its texts: testdata/watch.txt is what an etcd
// answered, and a test compares.
//
// # Who asks
//
// While authentication is enabled a call is that of its token's user, or without a token of the
// common name in a client certificate that TLS has verified. The name goes into the command, and
// the store judges it. All else is judged here, by a table of methods: one that is not in it is for
// root, also if it belongs to a service that a program adds to a Frontend or to NewServer's server.
//
// # What an error means
//
// An error is definite, the request was refused and never takes effect, unless its text says
// otherwise (B-22): "unknown outcome" leaves that open, and so does a deadline or cancellation of
// the caller, which gRPC reports as such; "took effect, once" answers a retried write whose answer
// was not kept.
package etcd
