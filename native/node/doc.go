// Package node is one node of Synod's key-value store: the store of package kv, replicated by the
// same engine as the machines of package rsm. Clients mostly need one call, [Node.Do].
//
// The engine keeps the log, the snapshots, the peers and the members, and its documentation, in
// native/internal/rsm/engine, explains commands, reads and failures. This package adds what is
// specific to the store: leases, the quota and alarms, compaction, subscriptions for watches, and
// the tools that read a stopped node's directory.
//
// A command that Do has answered is executed exactly once, by every node, in the same order, for as
// long as any accept quorum of disks is left. If a command times out, or the node stops, while a
// leader has it, the answer is [ErrUnknownOutcome], never a guess.
//
// # Where to look
//
//	a command is admitted                                requests.go    Do
//	... and answered without a goroutine that waits      waiter.go      Start
//	the engine executes it in the store                  store.go       Apply
//	the engine learns about the store's commands         dialect.go     dialect
//	a full node refuses, and raises an alarm             space.go       refuseForSpace
//	old history is compacted, and its memory is freed    compaction.go  tend
//	a large command is sent in parts                     parts.go       doInParts
//	a new lease gets its id                              grant.go       grant
//	leases are kept alive together                       keepalive.go   renew
//	a lease ends                                         lease.go       tend
//	watches see what is compacted at once                follow.go      keep
//	a cluster begins with a state                        restore.go     Restore
//	the one disk that is left is read                    survivor.go    ReadSurvivor
//	a data directory is examined and verified            examine.go     Examine
//
// # Leases
//
// A lease ends by a command that names its last renewal, and the log decides whether that really
// was the last (B-36). Every node notes by its own monotonic clock when it executed which renewals.
// So each can tell how long a lease has to live, and a new leader goes on measuring where the last
// one stopped. Only the leader proposes an end, and only at its own ballot. When nobody led, or the
// process or the store stood still, clients may have been unable to renew. Every lease is then
// extended by that time, and gets a short grace. So a lease ends late, but never early (B-43).
// After a restart a node asks its peers how long ago the renewals were.
//
// Leases that clients of one node keep alive at the same time are renewed by one command, which
// goes before all waiting writes.
//
// # Space
//
// A node whose quota is used up answers puts and lease grants itself, with kv.NoSpace, and raises
// an alarm. That is an entry of the log, which makes all nodes refuse such commands whatever their
// own quotas are. It stays on until an operator clears it. If an older node keeps the alarm from
// being raised, only this node refuses, and all do at 2 GiB, which is the store's own limit.
//
// The versions that a compaction leaves behind are freed by the commands that follow, in the same
// way on every replica. While nobody writes, the leader proposes some. It also compacts by itself
// if Config says so.
//
// # Stores that differ
//
// A node whose store differs from that of most voters answers its clients with [ErrAstray], and the
// cluster goes on writing. In etcd one such member ends all writes. Here that happens only if all
// voters were compared and no majority has the same store. Then nobody's answers can be trusted,
// and the alarm CORRUPT makes all nodes refuse writes until an operator has decided.
//
// # New clusters with old data
//
// [Restore] makes the data directory of a cluster that begins with a given state. The state is a
// snapshot after slot 1, which the log never holds, so every node that joins gets the snapshot. The
// cluster has a genesis of its own with one founder, and so an id that no cluster had before.
// Otherwise it is a directory like any other, and older versions open it. [ReadSurvivor] finds the
// state on the disk of a node that does not run.
//
// # Versions
//
// A command that older nodes could not execute waits for the cluster's feature level, and fails
// with [ErrOlderNode] while such a node is a member. Once the level is raised, an older program is
// refused with a [LevelError]. Package kv explains how a new feature gets a level.
package node
