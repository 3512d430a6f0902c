package frame

import "github.com/synodlab/synod/core/paxos"

// This file has the frames with which a node fetches a peer's snapshot, piece by piece.

const (
	fetchSnapshotSize       = headerSize + 8 + 8
	snapshotPieceHeaderSize = headerSize + 8 + 8 + 8
)

// AppendFetchSnapshot appends a request for the piece of a snapshot file that begins at offset.
func AppendFetchSnapshot(dst []byte, t Tag, slot paxos.Slot, offset int64) []byte {
	dst = le.AppendUint64(appendHeader(dst, FetchSnapshot, t), uint64(slot))
	return le.AppendUint64(dst, uint64(offset))
}

// AppendSnapshotPiece appends a piece of a snapshot file. A piece without data is an offer of that
// snapshot.
func AppendSnapshotPiece(dst []byte, t Tag, slot paxos.Slot, size, offset int64,
	data []byte) []byte {
	dst = le.AppendUint64(appendHeader(dst, SnapshotPiece, t), uint64(slot))
	dst = le.AppendUint64(le.AppendUint64(dst, uint64(size)), uint64(offset))
	return append(dst, data...)
}

func (f *Frame) decodeSnapshot(b []byte) error {
	f.Snapshot = paxos.Slot(le.Uint64(b))
	if f.Kind == FetchSnapshot {
		f.Offset = int64(le.Uint64(b[8:]))
		return nil
	}
	f.Size = int64(le.Uint64(b[8:]))
	f.Offset = int64(le.Uint64(b[16:]))
	f.Body = b[24:]
	if f.Size < 0 || f.Offset < 0 || f.Offset > f.Size {
		return errWrongLength
	}
	return nil
}
