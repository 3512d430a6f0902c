package etcd

import (
	"bytes"
	"context"
	"errors"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/snapfile"
)

// snapshotBlobBytes is how much of a snapshot one message brings.
const snapshotBlobBytes = 64 << 10

// stateNode is a Node that lends a copy of its store.
type stateNode interface {
	State() (store *kv.Store, changed <-chan struct{}, err error)
}

// confirm returns when the node has executed all that was answered anywhere before.
func (e endpoint) confirm(ctx context.Context) error {
	_, err := e.run(ctx, readNothing(trusted), false)
	return err
}

// caughtUp reports whether the node has caught up at least once since it started. A Node that
// cannot tell is assumed to have.
func (e endpoint) caughtUp() bool {
	node, ok := e.node.(interface{ CaughtUp() bool })
	return !ok || node.CaughtUp()
}

// confirmAfterStart is confirm at a node that has not caught up since it started, and returns at
// once at any other.
func (e endpoint) confirmAfterStart(ctx context.Context) error {
	if e.caughtUp() {
		return nil
	}
	return e.confirm(ctx)
}

func readNothing(c kv.Caller) *kv.Request {
	return &kv.Request{Op: kv.OpRange, Range: kv.Range{Key: []byte{0}, CountOnly: true}, Caller: c}
}

// Snapshot sends the snapshot file of this member's state, as etcd would: etcdctl saves it, and
// etcdutl makes an etcd of it. It is made while it is sent, so it takes no room on the disk, and no
// more memory than a few pages and what is written meanwhile.
//
// It holds all that was acknowledged before it was asked for. Only if no leader can confirm that,
// it is what this member has: that may be all that is left.
func (s *maintenanceServer) Snapshot(_ *pb.SnapshotRequest,
	stream pb.Maintenance_SnapshotServer) error {
	node, ok := s.node.(stateNode)
	if !ok {
		return notServed("Maintenance.Snapshot", "`etcdctl make-mirror` copies all keys")
	}
	ctx := stream.Context()
	// A member that has a leader but is still catching up must not pass its state off as a backup.
	if err := s.confirm(ctx); err != nil && !errors.Is(err, rpctypes.ErrGRPCNoLeader) {
		return err
	}
	store, _, err := node.State()
	if err != nil {
		return nodeError(err)
	}
	// The guard has judged by an older state, which may have had no users yet.
	if _, err := s.judge(ctx, (*kv.Auth).IsRoot); err != nil {
		return err
	}
	file, err := snapfile.New(store)
	if err != nil {
		return unreadable(err.Error())
	}
	w := blobWriter{stream: stream, left: file.Bytes()}
	if _, err := file.WriteTo(&w); err != nil {
		return err
	}
	return w.flush()
}

// blobWriter sends what is written to it.
type blobWriter struct {
	stream pb.Maintenance_SnapshotServer
	buf    bytes.Buffer
	left   int64 // bytes of the file that were not sent
}

func (w *blobWriter) Write(b []byte) (int, error) {
	w.buf.Write(b)
	if w.buf.Len() < snapshotBlobBytes {
		return len(b), nil
	}
	return len(b), w.flush()
}

func (w *blobWriter) flush() error {
	if w.buf.Len() == 0 {
		return nil
	}
	w.left -= int64(w.buf.Len())
	// A message may still be read when Send has returned.
	blob := bytes.Clone(w.buf.Bytes())
	w.buf.Reset()
	return w.stream.Send(&pb.SnapshotResponse{RemainingBytes: uint64(w.left), Blob: blob,
		Version: snapfile.Version})
}
