// List is an example program that replicates a list of lines. It uses core/paxos directly, with its
// own log file and network. See ../README.md for a walkthrough.
//
//	disk.go      appends records durably, and distinguishes an interrupted write from damage
//	driver.go    replays the log, passes messages to the replica, and carries out its output
//	peers.go     carries peer messages over HTTP
//	clients.go   carries client commands over HTTP
//	main.go      creates a node's log file, or starts a node
//	snapshot.go  truncates the log, and installs snapshots from peers
//	members.go   changes the set of voters
//
// # What a production driver does differently
//
// Package rsm and `synod serve` share one driver, the engine. It differs in these ways:
//
//   - The example calls Drain after each input, and waits for the disk. The engine processes all
//     waiting inputs, calls Drain once, and syncs in the background (engine/loop.go).
//   - The example truncates its log by rewriting it. The engine splits the log into segments that
//     each begin with a Header, and deletes the segments that a snapshot fully covers
//     (storage/snapshots.go and storage/replay.go).
//   - The example answers every Supply request from a lagging peer with a snapshot. The engine
//     reads the missing entries from the log, and sends them with Supplied (storage/supply.go).
//   - The example trusts every message with its cluster's ID. The engine checks that the From and
//     Life fields of a message match the connected peer (engine/receive.go).
//   - The example's state is a list. The engine's is your state machine, or a kv.Store that is
//     driven with ApplyOnce, Snapshot and a Loader, as in the examples of package kv.
package main
