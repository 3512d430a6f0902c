package salvage

import (
	"bytes"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/internal/rsm/snapshot"
)

// exchange is the state of the communication with peers while lost data is being recovered. It uses
// the messages of an ordinary catch-up, so healthy peers of any release can answer.
type exchange struct {
	tag frame.Tag

	fetched   map[paxos.Slot]paxos.Entry // entries that peers have sent
	snapshots []*snapshot.State

	source      paxos.NodeID // the peer that was asked last, or that has answered
	progressed  bool         // source has sent new entries since the last request
	requestedAt paxos.Time
	retryAt     paxos.Time // when to retry the snapshot after the disk was full
	exportAt    paxos.Time // no export is tried before then

	arena []paxos.Entry
}

// entry returns the chosen entry of a slot, if this node knows it. Unless chosenVote is 0, a peer
// has said that the entry accepted at that ballot is the chosen one. The entry's data is valid only
// until the next call.
func (k *Salvage) entry(s paxos.Slot, chosenVote paxos.Ballot) (e paxos.Entry, known bool) {
	v := k.survey
	if e, known = k.fetched[s]; known || !v.HasChosen(s) && !v.HasVote(s, chosenVote) {
		return e, known
	}
	e, err := v.Entry(s)
	return e, err == nil // if the record was damaged after the survey, it is fetched too
}

// requestEntries requests the next lost entries from one peer, and tries another peer if that one
// stays silent.
func (k *Salvage) requestEntries() {
	v, up := k.survey, k.peers.Up
	silent := k.requestedAt == 0 || k.turn.Now-k.requestedAt >= paxos.Time(k.node.Config.Election)/4
	if up == 0 || !k.progressed && !silent {
		return
	}
	if !k.progressed {
		if k.source = up.Next(k.source + 1); k.source == paxos.NoNode {
			k.source = up.Next(0)
		}
	}
	k.progressed, k.requestedAt = false, k.turn.Now
	if k.needsSnapshot() {
		k.node.Send(k.source, frame.AppendFetchSnapshot(nil, k.tag, snapshot.Any, 0))
		return
	}
	// Name the ballot of the entries, because a peer may have them without knowing that they are
	// chosen.
	first := k.state.prefix() + 1
	end, ballot := first+1, v.ChosenVote(first)
	for end <= k.target && end < first+maxRequestSlots && !v.HasChosen(end) &&
		v.ChosenVote(end) == ballot {
		end++
	}
	m := k.state.replica.FetchMessage(k.source, end, ballot)
	k.send(&m)
}

func (k *Salvage) send(m *paxos.Message) {
	k.node.Send(m.To, frame.AppendMessage(nil, k.tag, frame.MessageNumber(m.From, 0), m))
}

func (k *Salvage) receive(p *packet) {
	switch f := &p.frame; f.Kind {
	case frame.FetchSnapshot:
		if f.Snapshot == snapshot.Any && k.state.queue.Disk != nil {
			k.export(1)
		}
		_ = k.supplier.Piece(p.from, k.tag, f.Snapshot, f.Offset) // the peer will ask elsewhere
	case frame.SnapshotPiece:
		if k.needsSnapshot() && len(f.Body) > 0 {
			k.requestedAt = k.turn.Now // do not make other peers export their state too
		}
		k.fetcher.Enqueue(p.from, f, k.peers.Current.Has(p.from))
	default:
		var m paxos.Message
		if _, err := paxos.DecodeMessage(f.Body, &m, k.arena); err != nil || m.From != p.from {
			return
		}
		if m.Kind == paxos.Fetch {
			k.supply(&m)
		} else if m.Kind == paxos.Chosen && m.Span.Len() == uint64(len(m.Entries)) {
			k.storeEntries(&m)
		}
	}
}

// storeEntries stores the chosen entries that a peer has sent.
func (k *Salvage) storeEntries(m *paxos.Message) {
	for i, e := range m.Entries {
		s := m.Span.Lo + paxos.Slot(i)
		if _, had := k.fetched[s]; s > k.state.prefix() && !had {
			k.fetched[s], k.source, k.progressed = e, m.From, true
		}
	}
}

// supply answers a peer's request with one batch of entries, or with the offer of a snapshot.
func (k *Salvage) supply(ask *paxos.Message) {
	limits, lo := &k.node.Config.Limits, ask.Span.Lo
	var entries []paxos.Entry
	for s, size := lo, 0; s < ask.Span.Hi && len(entries) < limits.BatchEntries; s++ {
		e, known := k.entry(s, ask.VBallot)
		if size += len(e.Data); !known || s > lo && size > limits.BatchBytes {
			break
		}
		e.Data = bytes.Clone(e.Data)
		entries = append(entries, e)
	}
	var m paxos.Message
	want := paxos.Supply{To: ask.From, Life: ask.Life, Span: ask.Span}
	if k.state.replica.Supplied(&want, entries, &m) {
		k.send(&m)
	} else if lo <= k.node.Storage.Files.Inventory().Newest {
		k.export(lo)
		_ = k.supplier.Offer(ask.From, k.tag, 0, lo) // the peer will ask elsewhere
	}
}

// export writes a whole snapshot for a peer that lacks a slot, if only a checkpoint covers it.
func (k *Salvage) export(lacks paxos.Slot) {
	files := k.node.Storage.Offered()
	if lacks <= files.Inventory().Newest || k.turn.Now < k.exportAt {
		return
	}
	if err := k.state.write(k.state.queue.Export, files, k.node.Stopped); err != nil {
		k.exportAt = k.node.Config.Now() + paxos.Time(snapshot.RetryPause)
		k.node.Config.Logger.Error("a snapshot for a peer could not be written", "err", err)
	}
}
