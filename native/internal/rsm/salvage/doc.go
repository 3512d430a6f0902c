// Package salvage recovers a node that finds, at its start, that it cannot read a snapshot or a
// record that it needs. The approach follows "Protocol-Aware Recovery for Consensus-Based Storage"
// (Alagappan and others, FAST 2018), without the second copy of each record's identity.
//
// The node does not vote meanwhile. It finds out which slots the lost data may have named, fetches
// their chosen entries from its peers, and writes a snapshot that includes them. Then it starts as
// usual, passes over the gaps in its log, and replaces the damaged files.
//
// # Why that is safe
//
// A vote matters only until the node knows that its slot is chosen. A record names no slot more
// than one window above the chosen prefix, so the prefix that the next readable record states
// bounds all lost votes. The node waits until all of those slots are chosen. In an idle cluster it
// asks the leader to fill them with commands that have no effect.
//
// Ballots only rise within a log. So any later vote, promise or segment header restates a lost
// promise. If there is none, the node cannot be salvaged, and refuses to start.
//
// # Damage on most nodes
//
// No leader can fill slots while most nodes are being salvaged. Such nodes supply each other with
// the entries that they are sure of, and try to prove that the lost records held nothing else.
//
// The log had a record for each chosen slot. A slot without one, a hole, was therefore in a lost
// record, and the sizes of the lost records are known from their neighbours. If the entries of the
// holes add up to that size, there was no space for any other vote. If a single record is lost, its
// slots are consecutive, so one hole shows roughly where they were.
package salvage
