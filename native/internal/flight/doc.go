// Package flight implements the flight recorder, which keeps the last few minutes of a node's
// activity in files. It also merges the recordings of several nodes into one trace.
//
// There are two tracks. Each is a series of numbered files in the data directory, from which old
// files are deleted. Each file can be read on its own:
//
//	flight-0000000007.events   the node's events, as JSON lines that package trace can read
//	flight-0000000008.inputs   the inputs to the node's replica, as a paxos.Excerpt
//
// Up to half of the space keeps older inputs from around elections, faults and the end of the
// previous process. Sampling never omits an election, a membership change, a start or stop, a lost
// or restored peer connection, a snapshot from a peer, or the beginning or end of a health condition.
// A node writes its recording every 0.25 s, or within 0.5 s if it has no peers, and at once after an
// election. In a sample, each command appears with its events on all nodes, and no peer is hidden
// for more than three heartbeat intervals.
//
// Ten seconds after the last command or fault, a node writes only one mark a minute. When something
// happens, it first writes the last five to ten seconds from memory. It checks its health
// conditions twice a second. Package events lists the notes with which a node marks its idle time,
// its pauses and its configuration.
//
// Nothing depends on these files, so only the marks are synced. The files survive a killed process,
// but a power failure loses whatever the kernel had not written yet. An incomplete last entry is
// dropped when a file is read.
//
// [Merge] also stores an account and a timeline in the trace; see [Line], [TimelineOf] and package
// account.
package flight
