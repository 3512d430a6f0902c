package sim

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
)

// This file models a cluster that spans sites. The nodes of a site are near each other, and share
// one uplink to all others. Unlike the backlog of a connection, its queue also delays pings.

// nearLinkTime is the maximum latency within a site.
const nearLinkTime = 200 * time.Microsecond

// sitesOf returns the value of Plan.Sites that fills one site after another.
func sitesOf(nodesPerSite int) (sites [paxos.MaxNodes]int) {
	for i := range MaxNodes {
		sites[i+1] = 1 + i/nodesPerSite
	}
	return sites
}

func (w *World) areNeighbors(a, b paxos.NodeID) bool {
	return w.Plan.Sites[a] != 0 && w.Plan.Sites[a] == w.Plan.Sites[b]
}

// linkTime returns the maximum latency of a link while it is healthy.
func (w *World) linkTime(a, b paxos.NodeID) time.Duration {
	if w.areNeighbors(a, b) {
		return nearLinkTime
	}
	return w.Plan.LinkTime
}

// queueAtUplink adds a frame to the queue of its sender's site, if it leaves that site.
func (w *World) queueAtUplink(from, to paxos.NodeID, bytes int) {
	if w.Plan.uplinkRate == 0 || w.areNeighbors(from, to) {
		return
	}
	site := w.Plan.Sites[from]
	takes := time.Duration(bytes) * time.Second / time.Duration(w.Plan.uplinkRate)
	w.uplinks[site] = max(w.uplinks[site], w.now) + takes
}

// uplinkDelay returns how long a message waits in that queue.
func (w *World) uplinkDelay(from, to paxos.NodeID) time.Duration {
	if w.areNeighbors(from, to) {
		return 0
	}
	return max(w.uplinks[w.Plan.Sites[from]]-w.now, 0)
}

// slowSite is like slowLinks, for all links that leave the site of a node.
func (w *World) slowSite(id paxos.NodeID, peak, growth, lasts time.Duration) {
	site := paxos.NodeSet(0).With(id)
	for _, m := range w.nonRetiredMachines() {
		if w.areNeighbors(id, m.ID) {
			site = site.With(m.ID)
		}
	}
	for node := site.Next(0); node != paxos.NoNode; node = site.Next(node + 1) {
		w.slowLinks(node, ^site, peak, growth, lasts)
	}
}
