package serve

import (
	"net"

	"github.com/synodlab/synod/native/internal/socket"
)

const (
	// ownFiles are the open files that a node keeps for itself: its log and snapshots, and the
	// connections that it dials.
	ownFiles = 128
	// maxClients and maxPages bound the connections to two listeners, and so their memory.
	maxClients, maxPages = 10_000, 1024
	// minConnections is what each listener may have, however few files the system allows.
	minConnections = 16
)

// limitConnections bounds how many connections each listener has at a time. Otherwise clients could
// take all files that the system allows this process: the log could not open its next segment,
// which stops the node, and other nodes could not connect. Further connections wait until others
// end.
func limitConnections(files int, listen *[3]net.Listener) {
	room := files - ownFiles
	most := [...]int{clientListener: min(room/2, maxClients), peerListener: room / 4,
		pageListener: min(room/4, maxPages)}
	for i, l := range listen {
		listen[i] = socket.Limit(l, max(most[i], minConnections))
	}
}
