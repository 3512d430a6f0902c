package snapshot

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/frame"
)

// Any is the slot in a request for any whole snapshot. No file has it, so every release answers
// with an offer.
const Any paxos.Slot = 0

// Supplier offers snapshots to peers, and sends the pieces that they request. It is not safe for
// concurrent use.
type Supplier struct {
	files    *Files
	send     Send
	buf      []byte // holds one piece
	frameBuf []byte
}

// NewSupplier returns a supplier of these files.
func NewSupplier(files *Files, send Send) *Supplier { return &Supplier{files: files, send: send} }

// Piece sends a peer the piece of a snapshot that begins at offset, after checking it. If that
// snapshot has been removed, it offers the newest one instead. It returns an error if the file is
// damaged or cannot be read.
func (s *Supplier) Piece(to paxos.NodeID, t frame.Tag, slot paxos.Slot, offset int64) error {
	if s.buf == nil {
		s.buf = make([]byte, transferPieceBytes)
	}
	// A foreign snapshot that has taken the place of this file must not reach the peer.
	if offset == 0 {
		if err := s.files.checkNotReplaced(slot); err != nil {
			return err
		}
	}
	n, size, err := s.files.dir.Piece(uint64(slot), offset, s.buf)
	if disk.Missing(err) {
		return s.Offer(to, t, 0, 1)
	}
	if err != nil || n == 0 {
		return err // n is 0 past the end of the file
	}
	s.frameBuf = frame.AppendSnapshotPiece(s.frameBuf[:0], t, slot, size, offset, s.buf[:n])
	s.send(to, s.frameBuf)
	return nil
}

// Offer offers a snapshot to a peer. The argument lacks is a slot that the peer is missing, and
// begun is the slot of the snapshot that the peer is already fetching. Offer prefers that snapshot
// if it still exists and includes the missing slot, and otherwise offers the newest one. It returns
// an error if the file is damaged or cannot be read.
func (s *Supplier) Offer(to paxos.NodeID, t frame.Tag, begun, lacks paxos.Slot) error {
	slot := begun
	if begun < lacks || s.files.dir.Size(uint64(begun)) == 0 {
		slot = s.files.Inventory().Newest
	}
	if slot == 0 {
		return nil
	}
	var b [1]byte
	_, size, err := s.files.dir.Piece(uint64(slot), 0, b[:])
	if disk.Missing(err) && slot != s.files.Inventory().Newest {
		return nil // a newer snapshot has just replaced it; the peer will ask again
	}
	if err != nil {
		return MissingAsDamage(slot, err)
	}
	s.frameBuf = frame.AppendSnapshotPiece(s.frameBuf[:0], t, slot, size, 0, nil)
	s.send(to, s.frameBuf)
	return nil
}
