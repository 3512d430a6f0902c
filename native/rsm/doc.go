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
package rsm
