// Package fuzz runs whole clusters of the replica that ships, with clients and every kind of fault,
// one for each seed, and looks for one that does what it must not.
//
// A seed is a number. [Draw] makes a [Plan] of it: how many nodes, how the network and the disks
// are, what the clients ask and when, and what fails when. Each seed draws which kinds of faults it
// has at all (swarm testing): in a cluster that suffers everything at once nothing is chosen, and
// so nothing can be chosen wrongly. A plan is a scenario and nothing else: [Plan.Text] prints it,
// and what runs is that text. So a failure is at once a file for `synod run`, a link, and a test.
//
// # What is judged
//
// First come the faults. Every safety check of the protocol judges each event, and the answers of
// the store are compared with those of a store that executes the same commands one after the other.
// Together with the checks of order this proves the histories of the clients linearizable, without
// a search for another order. Then everything heals, and the cluster must recover: every command is
// answered, every node that is up has executed the same, and no message is under way.
//
// How long that may take depends on the world. Let R be the time for 4 writes and 4 delays, for the
// slowest link to carry the open and the queued bytes, and for a slow state machine to work off its
// backlog. Something must be decided within 10 election timeouts and 3 R of the last fault, and
// within 3 timeouts and R in nine of ten runs, which [Report.Slow] checks.
//
// # The adversary
//
// The swarm draws its faults before the run and uses real timers, so a deposed leader soon finds
// out. With [Shape.Adversary] a scheduler chooses each step after looking at the run. It hides new
// ballots from old leaders, holds messages back, moves each clock separately and decides when a
// node drains. It also sets traps: longer sequences that aim at one rule, such as electing a leader
// just before a lease ends. Its moves are lines of a scenario too, so its failures shrink in the
// same way.
//
// # Limits
//
// A run that breaks nothing proves nothing about the runs that were not made. [Matrix] counts which
// messages the faults hit: an empty cell is a case that no seed has brought about. Disks that lie,
// and old disks that come back, are not among the faults: no acceptor can be safe on them.
//
// # Determinism
//
// The same seed gives the same trace on every machine, whatever the number of workers; a sum over
// seeds does not depend on the order in which they ran.
package fuzz
