// Package fuzz is a supporting package that simulates whole clusters of the production replica,
// with clients and random faults, and checks each run for safety and liveness failures.
//
// To test your own state machine, use [github.com/synodlab/synod/native/rsm/rsmtest].
//
// [Draw] turns a numeric seed into a [Plan]: the number of nodes, the behavior of the network and
// the disks, the clients' commands, and the faults, each with its time. Each seed enables only a
// few kinds of faults (swarm testing), because a cluster that suffers all faults at once chooses
// nothing, and so cannot choose anything wrongly. A plan is just a scenario: [Plan.Text] prints it,
// and that text is what runs. A failure can therefore be used directly as a file for `synod run`,
// as a link, and as a test.
//
// # What is checked
//
// A run begins with a period of faults. Every safety check of the protocol examines each event, and
// the store's responses are compared with those of a reference store that executes the same
// commands sequentially. Together with the order checks, this proves that the client histories are
// linearizable, without searching for a linearization. Then all faults end, and the cluster must
// recover: every command is answered, all running nodes have executed the same commands, and no
// message is in flight.
//
// The time allowed for recovery depends on the simulated hardware. Let R be the time for 4 disk
// writes and 4 network delays, plus the time for the slowest link to carry the undecided and the
// queued bytes, plus the time for a slow state machine to work off its backlog. A command must be
// decided within 10 election timeouts + 3 R of the last fault. In nine out of ten runs it must be
// decided within 3 timeouts + R, which [Report.Slow] checks.
//
// # The adversary
//
// Swarm testing picks its faults before the run and lets timers fire normally, so a deposed leader
// soon finds out that it was deposed. With [Shape.Adversary], a scheduler instead chooses each step
// after inspecting the run. It hides new ballots from old leaders, holds messages back, moves each
// clock separately and decides when a node drains its output. It also sets traps, which are longer
// sequences that target one rule, such as electing a leader just before a lease expires. Its moves
// are also scenario lines, so its failures shrink in the same way.
//
// Half of the adversary's seeds work with quorums instead of partitions. The adversary follows the
// configurations in the trace, and lets each leader talk to only as many servers as it needs. That
// keeps several leaders active, even in different configurations, and fills the replicas' buffers.
//
// # Progress
//
// A manually scheduled run ends by keeping some servers running. If the model says that they
// must make progress (see core/docs/testing.md), they must answer a write and a read. With
// [Shape.Progress], the run is repeated for every such set.
//
// # Limits
//
// Passing runs prove nothing about the runs that were not tried. [Matrix] counts which messages the
// faults affected, and an empty cell is a case that no seed has covered. The faults do not include
// disks that lie about durability or that revert to an old state, because no acceptor can be safe
// on such disks.
//
// # Determinism
//
// A seed produces the same trace on every machine and with any number of workers. Totals over
// several seeds do not depend on the order in which the seeds ran.
package fuzz
