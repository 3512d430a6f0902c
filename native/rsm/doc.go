// Package rsm lets you replicate your own state machine across a few machines. You write
// [Machine]'s three methods. The package supplies the durable log, the transport with TLS,
// snapshots, membership changes, the witness, metrics and the flight recorder. It is the engine on
// which Synod's key-value store runs.
//
//	group, err := rsm.Open(rsm.Config{Dir: dir, Node: 1, Peers: peers}, machine)
//	result, err := group.Do(ctx, command)  // at any node
//	err = group.Read(ctx, func() { ... })  // linearizable, at any node
//
// With only a Dir, a group is a durable log inside your process, and opens no port. Package rsmtest
// runs your machine under simulated crashes, partitions and bad disks. The README in this folder is
// the guide.
//
// # Guarantees
//
// A command takes effect at most once, and exactly once if [Group.Do] returns a result. It then
// stays in effect for as long as a majority of the disks is left. An error means that the command
// did not take effect and never will, unless it is an [ErrUnknownOutcome].
//
// Commands and reads are linearizable: each sees every command that returned before it began, on
// any node. Commands that are in flight together may be applied in any order.
//
// A node with a slow machine or a stalled disk keeps sending heartbeats, reports the trouble, and
// ends requests at their deadlines. If it is the leader, it hands over to a node that is ahead.
//
// # Wrong states
//
// A node knows that its state is wrong if one of three checks fails. It then keeps voting, and
// hands the leadership to a sound node. The error of [Group.Read] names such a node.
//
//   - Replaying the log contradicts a digest of the results, which the node saves twice a second
//     and at [Group.Close].
//   - A value that had contents is empty after Restore, as described below.
//   - A majority has other results, or had them before a restart. A node that has failed one of the
//     first two checks casts no vote for its new state, so a faulty deploy cannot silence the last
//     sound node.
//
// A node that has failed the first check serves again if a majority of the voters has its new
// results. It does not count toward that majority itself, unless it has no earlier results or a
// majority had rejected them. This is how a node that was outvoted returns after a rollback.
//
// Nodes also report the first slot whose results differ, if both have applied it since they
// started, and within their last 65,536 slots.
//
// # Lost values
//
// If a snapshot is JSON, a node compares it with a new one after Restore. It refuses in two cases,
// at any depth:
//
//   - A property that had contents comes back empty: 0, "", false, null, the zero time, [] or {}.
//   - A property that had contents has vanished, no new one with contents has taken its position,
//     and the same object has a new one that is empty.
//
// Neither counts if the contents have moved to a property of that object that was missing or empty.
// No other difference counts.
package rsm
