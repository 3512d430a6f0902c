package events

// ConnectionClosed is the value of a trace.Suspects note if the suspect is the node's leader, and
// has closed its connection and refused a new one. It is stored in files, so it must not change.
const ConnectionClosed = "connection closed"
