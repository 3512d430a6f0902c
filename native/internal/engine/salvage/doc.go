// Package salvage recovers a node that finds at startup that it has lost chosen entries, because a
// log record or a snapshot is unreadable. The approach follows "Protocol-Aware Recovery for
// Consensus-Based Storage" (Alagappan and others, FAST 2018).
//
// The survey of package storage says exactly which entries are lost. The node fetches those from
// its peers, executes them together with the entries that it still has, and writes a snapshot. It
// then starts from that snapshot as usual. Chosen entries never change, so it does not matter which
// peer supplies them, or whether the peer sends a snapshot instead.
//
// The node does not vote in the meantime. That costs little, because without those entries it could
// not execute any later command, and any running peer that has them supplies them at once. It does
// answer its peers' requests, so nodes that are damaged in different places repair each other.
//
// # When a repair succeeds
//
// A repair succeeds if the running voters that have lost nothing are a majority, or if each lost
// entry is readable on a running voter: in a snapshot, as a chosen entry, or as a vote at the
// ballot of the lost one. An idle cluster commits no-op commands to finish a repair. Otherwise the
// node waits for the missing peers. It can also need them in these cases:
//
//   - A power cut interrupted a write, and the damage is in the records of the last second.
//   - The node died between starting a log segment and writing to it, and the damage is in the
//     last batch, which no trailer describes yet.
//   - Several nodes have lost votes for entries that are not known to be chosen. An election needs
//     a report on each slot from at least half of the voters, and only the candidate can count
//     itself in a slot whose vote it has lost.
package salvage
