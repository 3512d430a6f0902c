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

// durableLogEnd identifies the last log record that a peer's disk has reported as durable.
type durableLogEnd struct {
	diskID        paxos.DiskID
	writerProcess uint64 // the process that wrote it
	lsn           uint64 // 0: nothing is known
	// reverted is true if the same process has since reported an earlier record. Only a virtual
	// machine that was reverted together with its memory does that.
	reverted bool
}

// logEndFromHello returns the durableLogEnd for a peer whose log is durable up to record. It
// returns the zero value if the handshake does not show which process wrote the record.
func logEndFromHello(h *wire.Hello, record uint64) (end durableLogEnd) {
	for _, w := range h.Writers {
		if w.Incarnation != 0 && w.After < record {
			end = durableLogEnd{
				diskID:        paxos.DiskID(h.Disk),
				writerProcess: w.Incarnation,
				lsn:           record,
			}
		}
	}
	return end
}

// isStillInLog reports whether the record is still in the log of the peer that sent h. It also
// reports true if the handshake has too little information to decide.
func (e *durableLogEnd) isStillInLog(h *wire.Hello) bool {
	if e.lsn == 0 || e.diskID != paxos.DiskID(h.Disk) || h.Writers[0].Incarnation == 0 {
		return true
	}
	for i, w := range h.Writers {
		if w.Incarnation != e.writerProcess {
			continue
		}
		last := i+1 == len(h.Writers) || h.Writers[i+1].Incarnation == 0
		return !e.reverted && (last || e.lsn <= h.Writers[i+1].After)
	}
	return e.lsn <= h.Writers[0].After // a writer that is not listed may predate all listed ones
}

// Admit refuses a disk that has lost records.
func (r *Roster) Admit(h wire.Hello) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	id := paxos.NodeID(h.Node)
	if r.peerLogEnds[id].isStillInLog(&h) {
		r.peersWithLostRecords = r.peersWithLostRecords.Without(id)
		return nil
	}
	r.peersWithLostRecords = r.peersWithLostRecords.With(id)
	// Only the first 123 bytes of this text reach the peer.
	return fmt.Errorf(
		"node %d has lost log records (old copy or bad disk): run `synod status` before you empty its directory",
		h.Node)
}

// LacksMajority reports whether so many voters have lost records that the rest are not a majority.
func (r *Roster) LacksMajority() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	voters := r.members.Voters()
	return voters&r.peersWithLostRecords != 0 &&
		2*(voters&^r.peersWithLostRecords).Len() <= voters.Len()
}

// OnHello saves the handshake of a peer that was allowed to connect.
func (r *Roster) OnHello(h *wire.Hello) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.peerHellos[h.Node] = *h
	r.awaitedReports = r.awaitedReports.With(paxos.NodeID(h.Node))
}

// NoteRecord records the last durable record that a peer has reported. It ignores disks that do not
// vote, because they have no promises to break. It returns true if the report shows that the peer
// has lost records. The caller must then close the connection, and Admit refuses the next one.
func (r *Roster) NoteRecord(from paxos.NodeID, process, record uint64) (lost bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	h := &r.peerHellos[from]
	known := &r.peerLogEnds[from]
	if h.Incarnation != process || r.members.Disk(from) != paxos.DiskID(h.Disk) {
		return false
	}
	first := r.awaitedReports.Has(from)
	end := logEndFromHello(h, record)
	r.awaitedReports = r.awaitedReports.Without(from)
	switch sameDisk := known.diskID == paxos.DiskID(h.Disk); {
	case end.lsn == 0, sameDisk && known.reverted:
	case sameDisk && known.writerProcess == process && record < known.lsn:
		// A reverted machine has to reconnect, so only its first report can prove the loss.
		known.reverted = first
		return first
	default:
		*known = end
	}
	return false
}

// LastRecord returns the last record that a node's disk is known to have had.
func (r *Roster) LastRecord(id paxos.NodeID) uint64 { return r.logEndsByPeer()[id].lsn }

// logEndsByPeer returns the last record that each peer has reported as durable.
func (r *Roster) logEndsByPeer() [paxos.MaxNodes]durableLogEnd {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.peerLogEnds
}

// restorePeerLogEnd restores the end of a peer's log that was saved before this node restarted.
func (r *Roster) restorePeerLogEnd(id paxos.NodeID, end durableLogEnd) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.peerLogEnds[id] = end
}
