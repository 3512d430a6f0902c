// Package sim runs whole nodes under deterministic simulation. The real engine, the real package
// disk on a file system in memory, and a real state machine run in one thread on virtual time. A
// seed decides the cluster, the load and the faults, and the same seed gives the same run.
//
// Only base.Env is replaced. A job runs when an event says so, and a call that blocks, such as
// Node.Do, runs as a coroutine. Package wire is replaced by a model of its contract.
//
// # Fault model
//
// Processes are killed, also in the middle of a job or of a replay, stopped cleanly, and paused.
// The power fails on one machine or on all, which loses or tears every write that was not synced.
// Disks stall and fill up, machines apply slowly, and links are slow, narrow or cut in one or both
// directions. Clients overload a node. Members are added, removed and replaced.
//
// Bits flip anywhere in the files of a minority of the nodes, or in log records for different slots
// on any nodes. There is one exception: the last batch that a node has synced. Damage there looks
// exactly like a torn write, so the node cuts the batch off and forgets a vote that it has
// reported.
//
// # Checks
//
// Package invariant checks everything that leaves a replica. All nodes must execute the same
// entries and reach the same states, and no node may stop or refuse to start without a cause. The
// [Service] checks what its clients see. After the last fault, every node must serve again.
//
// Some faults are known to need an operator today. A run reports those by name as expected
// failures, does what the manual tells an operator to do, and goes on checking.
package sim
