// Package status tells others how a node is doing: its status and troubles, its metrics, the events
// of its live trace, and its flight recorder. Nothing here affects what the node does.
package status
