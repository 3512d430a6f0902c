package peer

import (
	"fmt"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/wire"
)

// A disk that has lost durable records, or a data directory restored from an old copy, could vote
// against its own promises (B-11). Each node therefore remembers the last record that every voting
// disk reported as durable, and refuses the disk if that record is gone. The record's number is not
// enough, because the log may have grown past it since. So a log also lists the processes that
// wrote it, each with its first record, and nodes exchange these lists in the handshake.

// logEnd identifies the last log record that a peer's disk has reported as durable.
type logEnd struct {
	disk   paxos.DiskID
	writer uint64 // the process that wrote it
	record uint64 // 0: nothing is known
}

// logEndOf returns the logEnd for a peer whose log is durable up to record. It returns the zero
// value if the handshake does not show which process wrote the record.
func logEndOf(h *wire.Hello, record uint64) (end logEnd) {
	for _, w := range h.Writers {
		if w.Incarnation != 0 && w.After < record {
			end = logEnd{paxos.DiskID(h.Disk), w.Incarnation, record}
		}
	}
	return end
}

// isIn reports whether the record is still in the log of the peer that sent h. It also reports true
// if the handshake has too little information to decide.
func (e *logEnd) isIn(h *wire.Hello) bool {
	if e.record == 0 || e.disk != paxos.DiskID(h.Disk) || h.Writers[0].Incarnation == 0 {
		return true
	}
	for i, w := range h.Writers {
		if w.Incarnation != e.writer {
			continue
		}
		last := i+1 == len(h.Writers) || h.Writers[i+1].Incarnation == 0
		return last || e.record <= h.Writers[i+1].After
	}
	return e.record <= h.Writers[0].After // a writer that is not listed may predate all listed ones
}

// Admit refuses a disk that has lost records.
func (r *Roster) Admit(h wire.Hello) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	id := paxos.NodeID(h.Node)
	if r.peerLogEnds[id].isIn(&h) {
		r.lostRecords = r.lostRecords.Without(id)
		return nil
	}
	r.lostRecords = r.lostRecords.With(id)
	// Only the first 123 bytes of this text reach the peer.
	return fmt.Errorf("node %d has lost log records (old copy or bad disk): empty its data "+
		"directory, then run `synod member replace %d`", h.Node, h.Node)
}

// LacksMajority reports whether so many voters have lost records that the rest are not a majority.
func (r *Roster) LacksMajority() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	voters := r.members.Voters()
	return voters&r.lostRecords != 0 && 2*(voters&^r.lostRecords).Len() <= voters.Len()
}

// OnHello saves the handshake of a peer that was allowed to connect.
func (r *Roster) OnHello(h *wire.Hello) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.peerHellos[h.Node] = *h
}

// NoteRecord records the last durable record that a peer has reported. It ignores disks that do not
// vote, because they have no promises to break.
func (r *Roster) NoteRecord(from paxos.NodeID, process, record uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	h := &r.peerHellos[from]
	if h.Incarnation != process || r.members.Disk(from) != paxos.DiskID(h.Disk) {
		return
	}
	if end := logEndOf(h, record); end.record != 0 {
		r.peerLogEnds[from] = end
	}
}

// LastRecord returns the last record that a node's disk is known to have had.
func (r *Roster) LastRecord(id paxos.NodeID) uint64 { return r.logEnds()[id].record }

// logEnds returns the last record that each peer has reported as durable.
func (r *Roster) logEnds() [paxos.MaxNodes]logEnd {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.peerLogEnds
}

// restoreLogEnd restores the end of a peer's log that was saved before this node restarted.
func (r *Roster) restoreLogEnd(id paxos.NodeID, end logEnd) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.peerLogEnds[id] = end
}
