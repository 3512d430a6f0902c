package sim

import "github.com/synodlab/synod/core/trace"

// Ping is the name of the message that the failure detector sends. It travels like any other
// message but is never passed to a process, so a protocol may define its own message with the same
// name.
const Ping = "ping"

// applySuspicionInput passes a Suspect or Trust input to n and, unless n refuses it, updates the
// set of peers that n suspects.
func (w *World) applySuspicionInput(n Node, in *Input) (refusal string) {
	refusal = w.runEvent(n, *in, w.causingEvent)
	if refusal == "" {
		w.updateSuspects(n, in)
	}
	return refusal
}

// updateSuspects applies a Suspect or Trust input to the set of peers that n suspects.
func (w *World) updateSuspects(n Node, in *Input) {
	for _, p := range in.Peers {
		if in.Kind == Suspect {
			w.nodes[n].suspectedPeers |= 1 << p
		} else {
			w.nodes[n].suspectedPeers &^= 1 << p
		}
	}
}

// suspectOrTrustPeers notifies node n that it should suspect or trust the peers in in.Peers. Unless
// n refuses the input, it updates the node's set of suspected peers and adds a trace record for
// each peer.
func (w *World) suspectOrTrustPeers(n Node, in *Input) (refusal string) {
	// The trace must show a suspicion before the node's reaction to it, so add the records first
	// and remove them if the node refuses.
	before := len(w.Log.Records)
	for _, p := range in.Peers {
		w.traceSuspicion(n, in.Kind, p)
	}
	refusal = w.applySuspicionInput(n, in)
	if refusal != "" {
		w.Log.Records = w.Log.Records[:before]
	}
	return refusal
}

// suspectOrTrustPeer notifies n that its failure detector suspects or trusts a peer, and records
// that in the trace. The node's set of suspected peers is updated even if the process refuses the
// input, which protocols without a failure detector do.
func (w *World) suspectOrTrustPeer(n Node, kind InputKind, peer Node) {
	nd := &w.nodes[n]
	switch {
	case !nd.up || nd.suspectedPeers>>peer&1 == 1 == (kind == Suspect):
		// Report only changes. Otherwise every ping that arrives would cause a Trust input.
		return
	case nd.paused:
		nd.inbox = append(nd.inbox, queuedInput{kind: kind, peer: peer})
		return
	}
	at := w.traceSuspicion(n, kind, peer)
	w.causingEvent = uint32(at + 1)
	in := Input{Kind: kind, Now: w.Now, Peers: []Node{peer}}
	w.runEvent(n, in, w.causingEvent)
	w.updateSuspects(n, &in)
	w.causingEvent = 0
}

func (w *World) traceSuspicion(n Node, kind InputKind, peer Node) int {
	r := trace.New(trace.Note, n)
	r.To = peer
	r.Note = w.internAnnotation(traceNotePeerSuspected)
	if kind == Trust {
		r.Note = w.internAnnotation(traceNotePeerTrusted)
	}
	return w.addTraceRecord(r)
}

// Suspects reports whether n suspects peer.
func (w *World) Suspects(n, peer Node) bool { return w.nodes[n].suspectedPeers>>peer&1 == 1 }

// hasFailureDetector reports whether n takes part in failure detection.
func (w *World) hasFailureDetector(n Node) bool { return w.runConfig.Roles[n]&^(Client|Spare) != 0 }

// startFailureDetector starts the ping detector of a node that has just booted.
func (w *World) startFailureDetector(n Node) {
	if w.settings.Detector != DetectPings || !w.hasFailureDetector(n) {
		return
	}
	w.nodes[n].detectorEventGeneration[n]++ // cancel the pings of the previous incarnation
	w.scheduleFailureDetectorEvent(eventSendPings, n, n, 0)
	for p := range w.nodes {
		if Node(p) != n && w.hasFailureDetector(Node(p)) {
			w.resetSuspectTimer(n, Node(p))
		}
	}
}

// announceCrash schedules the notifications that n has crashed, if the detector is DetectAccurate.
func (w *World) announceCrash(n Node) { w.notifyFailureDetectors(n, eventSuspectPeer) }

// announceRestart schedules the notifications that n has restarted, if the detector is
// DetectAccurate. It also schedules a notification to n for each node that is down.
func (w *World) announceRestart(n Node) {
	w.notifyFailureDetectors(n, eventTrustPeer)
	if w.settings.Detector != DetectAccurate || !w.hasFailureDetector(n) {
		return
	}
	// A node boots without suspicions, so it would otherwise trust already crashed nodes forever.
	for p := range w.nodes {
		if !w.nodes[p].up && w.hasFailureDetector(Node(p)) {
			w.nodes[n].detectorEventGeneration[p]++
			w.scheduleFailureDetectorEvent(eventSuspectPeer, n, Node(p), w.settings.Every)
		}
	}
}

func (w *World) notifyFailureDetectors(n Node, kind eventKind) {
	if w.settings.Detector != DetectAccurate || !w.hasFailureDetector(n) {
		return
	}
	for p := range w.nodes {
		if Node(p) != n && w.hasFailureDetector(Node(p)) {
			w.nodes[p].detectorEventGeneration[n]++
			w.scheduleFailureDetectorEvent(kind, Node(p), n, w.settings.Every)
		}
	}
}

// resetSuspectTimer restarts the timeout after which n suspects peer.
func (w *World) resetSuspectTimer(n, peer Node) {
	nd := &w.nodes[n]
	nd.detectorEventGeneration[peer]++
	// Offset the key by 128, so that the draws differ from those of the protocol's own timers.
	h := keyedRandom(w.runConfig.Seed, randomKeyTimerDuration, uint64(n), uint64(128+uint64(peer)),
		nd.detectorEventGeneration[peer])
	w.scheduleFailureDetectorEvent(eventSuspectPeer, n, peer, w.runConfig.Timeout.In(h))
}

func (w *World) scheduleFailureDetectorEvent(kind eventKind, n, peer Node, after Micros) {
	w.eventQueue.push(scheduledEvent{
		kind:        kind,
		dueTime:     w.Now + after,
		node:        n,
		targetIndex: uint32(peer),
		generation:  w.nodes[n].detectorEventGeneration[peer],
	})
}

func (w *World) isStaleFailureDetectorEvent(it *scheduledEvent) bool {
	nd := &w.nodes[it.node]
	if it.kind == eventSendPings {
		return !nd.up || nd.detectorEventGeneration[it.node] != it.generation
	}
	return nd.detectorEventGeneration[it.targetIndex] != it.generation
}

func (w *World) runFailureDetectorEvent(it *scheduledEvent) {
	peer := Node(it.targetIndex)
	switch it.kind {
	case eventSendPings:
		w.sendPings(it.node)
	case eventSuspectPeer:
		w.suspectOrTrustPeer(it.node, Suspect, peer)
	default:
		if w.nodes[peer].up {
			w.suspectOrTrustPeer(it.node, Trust, peer)
		}
	}
}

// sendPings sends a ping from n to every peer, and schedules the next round.
func (w *World) sendPings(n Node) {
	for p := range w.nodes {
		if w.nodes[n].paused || !w.nodes[n].up { // a hook may crash n at any send
			break
		}
		if Node(p) != n && w.hasFailureDetector(Node(p)) {
			w.pingMessage = NewMessage(w.pingMessageKind)
			w.pingMessage.To = Node(p)
			w.send(n, &w.pingMessage, nil)
		}
	}
	w.nodes[n].detectorEventGeneration[n]++
	w.scheduleFailureDetectorEvent(eventSendPings, n, n, w.settings.Every)
	w.countEvent()
}

// onPing handles the arrival of a ping at n.
func (w *World) onPing(n, from Node) {
	w.suspectOrTrustPeer(n, Trust, from)
	w.resetSuspectTimer(n, from)
}
