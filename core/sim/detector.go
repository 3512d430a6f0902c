package sim

import "github.com/synodlab/synod/core/trace"

// Ping is the name of the message that the failure detector sends. It travels like any other
// message but is never passed to a process, so a protocol may define its own message with the same
// name.
const Ping = "ping"

// stepSuspicion passes a Suspect or Trust input to n and, unless n refuses it, updates the set of
// peers that n suspects.
func (w *World) stepSuspicion(n Node, in *Input) (refusal string) {
	if refusal = w.runEvent(n, *in, w.cause); refusal == "" {
		w.updateSuspects(n, in)
	}
	return refusal
}

// updateSuspects applies a Suspect or Trust input to the set of peers that n suspects.
func (w *World) updateSuspects(n Node, in *Input) {
	for _, p := range in.Peers {
		if in.Kind == Suspect {
			w.nodes[n].suspected |= 1 << p
		} else {
			w.nodes[n].suspected &^= 1 << p
		}
	}
}

// notifySuspicions notifies node n that it should suspect or trust the peers in in.Peers. Unless n
// refuses the input, verdicts updates the node's set of suspected peers and adds a trace record for
// each peer.
func (w *World) notifySuspicions(n Node, in *Input) (refusal string) {
	// The trace must show a suspicion before the node's reaction to it, so add the records first
	// and remove them if the node refuses.
	before := len(w.Log.Records)
	for _, p := range in.Peers {
		w.recordSuspicion(n, in.Kind, p)
	}
	if refusal = w.stepSuspicion(n, in); refusal != "" {
		w.Log.Records = w.Log.Records[:before]
	}
	return refusal
}

// notifySuspicion notifies n that its failure detector suspects or trusts a peer, and records that
// in the trace. The node's set of suspected peers is updated even if the process refuses the input,
// which protocols without a failure detector do.
func (w *World) notifySuspicion(n Node, kind InputKind, peer Node) {
	nd := &w.nodes[n]
	switch {
	case !nd.up || nd.suspected>>peer&1 == 1 == (kind == Suspect):
		// Report only changes. Otherwise every ping that arrives would cause a Trust input.
		return
	case nd.paused:
		nd.inbox = append(nd.inbox, queuedInput{kind: kind, peer: peer})
		return
	}
	at := w.recordSuspicion(n, kind, peer)
	w.cause = uint32(at + 1)
	in := Input{Kind: kind, Now: w.Now, Peers: []Node{peer}}
	w.runEvent(n, in, w.cause)
	w.updateSuspects(n, &in)
	w.cause = 0
}

func (w *World) recordSuspicion(n Node, kind InputKind, peer Node) int {
	r := trace.New(trace.Note, n)
	r.To, r.Note = peer, w.note(noteSuspects)
	if kind == Trust {
		r.Note = w.note(noteTrusts)
	}
	return w.record(r)
}

// Suspects reports whether n suspects peer.
func (w *World) Suspects(n, peer Node) bool { return w.nodes[n].suspected>>peer&1 == 1 }

// hasDetector reports whether n takes part in failure detection.
func (w *World) hasDetector(n Node) bool { return w.place.Roles[n]&^(Client|Spare) != 0 }

// startDetector starts the ping detector of a node that has just booted.
func (w *World) startDetector(n Node) {
	if w.settings.Detector != DetectPings || !w.hasDetector(n) {
		return
	}
	w.nodes[n].detectorGen[n]++ // cancel the pings of the previous incarnation
	w.queueDetection(itemPing, n, n, 0)
	for p := range w.nodes {
		if Node(p) != n && w.hasDetector(Node(p)) {
			w.resetSuspectTimer(n, Node(p))
		}
	}
}

// announceCrash schedules the notifications that n has crashed, if the detector is DetectAccurate.
func (w *World) announceCrash(n Node) { w.scheduleNotice(n, itemDetect) }

// announceRestart schedules the notifications that n has restarted, if the detector is
// DetectAccurate. It also schedules a notification to n for each node that is down.
func (w *World) announceRestart(n Node) {
	w.scheduleNotice(n, itemTrust)
	if w.settings.Detector != DetectAccurate || !w.hasDetector(n) {
		return
	}
	// A node boots without suspicions, so it would otherwise trust already crashed nodes forever.
	for p := range w.nodes {
		if !w.nodes[p].up && w.hasDetector(Node(p)) {
			w.nodes[n].detectorGen[p]++
			w.queueDetection(itemDetect, n, Node(p), w.settings.Every)
		}
	}
}

func (w *World) scheduleNotice(n Node, kind itemKind) {
	if w.settings.Detector != DetectAccurate || !w.hasDetector(n) {
		return
	}
	for p := range w.nodes {
		if Node(p) != n && w.hasDetector(Node(p)) {
			w.nodes[p].detectorGen[n]++
			w.queueDetection(kind, Node(p), n, w.settings.Every)
		}
	}
}

// resetSuspectTimer restarts the timeout after which n suspects peer.
func (w *World) resetSuspectTimer(n, peer Node) {
	nd := &w.nodes[n]
	nd.detectorGen[peer]++
	// Offset the key by 128, so that the draws differ from those of the protocol's own timers.
	h := keyedRandom(w.place.Seed, purposeTimer, uint64(n), uint64(128+uint64(peer)),
		nd.detectorGen[peer])
	w.queueDetection(itemDetect, n, peer, w.place.Timeout.In(h))
}

func (w *World) queueDetection(kind itemKind, n, peer Node, after Micros) {
	w.queue.push(queueItem{kind: kind, at: w.Now + after, node: n, arg: uint32(peer),
		gen: w.nodes[n].detectorGen[peer]})
}

func (w *World) staleDetection(it *queueItem) bool {
	nd := &w.nodes[it.node]
	if it.kind == itemPing {
		return !nd.up || nd.detectorGen[it.node] != it.gen
	}
	return nd.detectorGen[it.arg] != it.gen
}

func (w *World) runDetection(it *queueItem) {
	peer := Node(it.arg)
	switch it.kind {
	case itemPing:
		w.sendPings(it.node)
	case itemDetect:
		w.notifySuspicion(it.node, Suspect, peer)
	default:
		if w.nodes[peer].up {
			w.notifySuspicion(it.node, Trust, peer)
		}
	}
}

// sendPings sends a ping from n to every peer, and schedules the next round.
func (w *World) sendPings(n Node) {
	for p := range w.nodes {
		if w.nodes[n].paused || !w.nodes[n].up { // a hook may crash n at any send
			break
		}
		if Node(p) != n && w.hasDetector(Node(p)) {
			w.pingMessage = NewMessage(w.pingKind)
			w.pingMessage.To = Node(p)
			w.send(n, &w.pingMessage, nil)
		}
	}
	w.nodes[n].detectorGen[n]++
	w.queueDetection(itemPing, n, n, w.settings.Every)
	w.countEvent()
}

// onPing handles the arrival of a ping at n.
func (w *World) onPing(n, from Node) {
	w.notifySuspicion(n, Trust, from)
	w.resetSuspectTimer(n, from)
}
