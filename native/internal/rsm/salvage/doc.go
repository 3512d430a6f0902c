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
package salvage
