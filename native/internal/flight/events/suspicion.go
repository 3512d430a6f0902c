package events

// ConnectionClosed is the value of a trace.Suspects note if the suspect is the node's leader, and
// has closed its connection and refused a new one. It is stored in files, so it must not change.
const ConnectionClosed = "connection closed"

// LeaderSilent is the value of a trace.Suspects note if the suspect is the node's leader, and has
// been silent for longer than the node's patience while a request waited. It must not change either.
const LeaderSilent = "leader silent"
