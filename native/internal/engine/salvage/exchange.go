package salvage

import (
	"bytes"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/frame"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
)

// peerCatchUpState is the state of the communication with peers while lost data is being recovered.
// It uses the messages of an ordinary catch-up, so healthy peers of any release can answer.
type peerCatchUpState struct {
	clusterTag frame.Tag

	fetchedEntries   map[paxos.Slot]paxos.Entry // entries that peers have sent
	fetchedSnapshots []*snapshot.State

	sourcePeer      paxos.NodeID // the peer that was asked last, or that has answered
	gotNewEntries   bool         // sourcePeer has sent new entries since the last request
	requestedAt     paxos.Time
	snapshotRetryAt paxos.Time // when to retry the snapshot after the disk was full
	exportRetryAt   paxos.Time // no export is tried before then

	entryBuf []paxos.Entry
}

// chosenEntry returns the chosen entry of a slot, if this node knows it. Unless chosenVote is 0, a
// peer has said that the entry accepted at that ballot is the chosen one. The entry's data is valid
// only until the next call.
func (k *Salvage) chosenEntry(s paxos.Slot, chosenVote paxos.Ballot) (e paxos.Entry, known bool) {
	v := k.logSurvey
	e, known = k.fetchedEntries[s]
	if known || (!v.HasChosen(s) && !v.HasVote(s, chosenVote)) {
		return e, known
	}
	e, err := v.Entry(s)
	return e, err == nil // if the record was damaged after the survey, it is fetched too
}

// requestEntries requests the next lost entries from one peer, and tries another peer if that one
// stays silent.
func (k *Salvage) requestEntries() {
	v, up := k.logSurvey, k.peers.Up
	silent := k.requestedAt == 0 ||
		k.nestedLoopTurn.Now-k.requestedAt >= paxos.Time(k.node.Config.Election)/4
	if up == 0 || (!k.gotNewEntries && !silent) {
		return
	}
	if !k.gotNewEntries {
		k.sourcePeer = up.Next(k.sourcePeer + 1)
		if k.sourcePeer == paxos.NoNode {
			k.sourcePeer = up.Next(0)
		}
	}
	k.gotNewEntries, k.requestedAt = false, k.nestedLoopTurn.Now
	if k.needsSnapshot() {
		k.node.Send(k.sourcePeer, frame.AppendFetchSnapshot(nil, k.clusterTag, snapshot.Any, 0))
		return
	}
	// Name the ballot of the entries, because a peer may have them without knowing that they are
	// chosen.
	first := k.replayer.appliedSlot() + 1
	end, ballot := first+1, v.ChosenVote(first)
	for end <= k.targetSlot && end < first+maxSlotsPerFetch && !v.HasChosen(end) &&
		v.ChosenVote(end) == ballot {
		end++
	}
	m := k.replayer.replica.FetchMessage(k.sourcePeer, end, ballot)
	k.sendMessage(&m)
}

func (k *Salvage) sendMessage(m *paxos.Message) {
	k.node.Send(m.To, frame.AppendMessage(nil, k.clusterTag, frame.MessageNumber(m.From, 0), m))
}

func (k *Salvage) handlePeerFrame(p *receivedFrame) {
	switch f := &p.frame; f.Kind {
	case frame.FetchSnapshot:
		if f.Snapshot == snapshot.Any && k.replayer.applyQueue.Disk != nil {
			k.writeSnapshotForPeer(1)
		}
		// After an error, the peer will ask elsewhere.
		_ = k.snapshotSupplier.Piece(p.from, k.clusterTag, f.Snapshot, f.Offset)
	case frame.SnapshotPiece:
		if k.needsSnapshot() && len(f.Body) > 0 {
			k.requestedAt = k.nestedLoopTurn.Now // do not make other peers export their state too
		}
		k.snapshotFetcher.Enqueue(p.from, f, k.peers.Current.Has(p.from))
	default:
		var m paxos.Message
		if _, err := paxos.DecodeMessage(f.Body, &m, k.entryBuf); err != nil || m.From != p.from {
			return
		}
		if m.Kind == paxos.Fetch {
			k.serveCatchUpRequest(&m)
		} else if m.Kind == paxos.Chosen && m.Span.Len() == uint64(len(m.Entries)) {
			k.storeEntries(&m)
		}
	}
}

// storeEntries stores the chosen entries that a peer has sent.
func (k *Salvage) storeEntries(m *paxos.Message) {
	for i, e := range m.Entries {
		s := m.Span.Lo + paxos.Slot(i)
		if _, had := k.fetchedEntries[s]; s > k.replayer.appliedSlot() && !had {
			k.fetchedEntries[s], k.sourcePeer, k.gotNewEntries = e, m.From, true
		}
	}
}

// serveCatchUpRequest answers a peer's request with one batch of entries, or with the offer of a
// snapshot.
func (k *Salvage) serveCatchUpRequest(ask *paxos.Message) {
	limits, lo := &k.node.Config.Limits, ask.Span.Lo
	var entries []paxos.Entry
	for s, size := lo, 0; s < ask.Span.Hi && len(entries) < limits.BatchEntries; s++ {
		e, known := k.chosenEntry(s, ask.VBallot)
		size += len(e.Data)
		if !known || (s > lo && size > limits.BatchBytes) {
			break
		}
		e.Data = bytes.Clone(e.Data)
		entries = append(entries, e)
	}
	var m paxos.Message
	want := paxos.Supply{To: ask.From, Life: ask.Life, Span: ask.Span}
	if k.replayer.replica.Supplied(&want, entries, &m) {
		k.sendMessage(&m)
	} else if lo <= k.node.Storage.Files.Inventory().Newest {
		k.writeSnapshotForPeer(lo)
		_ = k.snapshotSupplier.Offer(ask.From, k.clusterTag, 0, lo) // the peer will ask elsewhere
	}
}

// writeSnapshotForPeer writes a whole snapshot for a peer that lacks a slot, if only a checkpoint
// covers it.
func (k *Salvage) writeSnapshotForPeer(lacks paxos.Slot) {
	files := k.node.Storage.Offered()
	if lacks <= files.Inventory().Newest || k.nestedLoopTurn.Now < k.exportRetryAt {
		return
	}
	err := k.replayer.writeSnapshot(k.replayer.applyQueue.Export, files, k.node.Stopped)
	if err != nil {
		k.exportRetryAt = k.node.Config.Now() + paxos.Time(snapshot.RetryPause)
		k.node.Config.Logger.Error("a snapshot for a peer could not be written", "err", err)
	}
}
