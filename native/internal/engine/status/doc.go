// Package status reports a node's state through its status and conditions, its metrics,
// the events of its live trace, and its flight recorder. Nothing in this package affects the node's
// part in the protocol.
package status
