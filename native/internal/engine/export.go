package engine

import (
	"context"
	"errors"
	"io"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/request"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
)

// Export writes a whole snapshot of everything that this node has applied to a temporary file, and
// passes the file's content to read. A slow reader therefore holds no view of the machine.
func (n *Node) Export(ctx context.Context, read func(slot paxos.Slot, file io.Reader) error) error {
	if n.loop.storage.Unwritable() != nil {
		return n.exportFromMemory(ctx, read)
	}
	var slot paxos.Slot
	// Only the loop uses these two. The file may become ready after the caller has left.
	var release func()
	var left bool
	settle := func() {
		if left && release != nil {
			release()
		}
	}
	defer n.inbox.queueCall(func() { left = true; settle() })

	s := n.loop.storage
	if err := n.callInLoop(ctx, func(c *request.Call) {
		s.Exports.Acquire(func(at paxos.Slot, done func(), err error) {
			slot = at
			release = done
			settle()
			c.Answer(nil, err)
		})
	}); err != nil {
		return err
	}
	file, err := s.Log.Exports().Open(uint64(slot))
	if err != nil {
		return err
	}
	return errors.Join(read(slot, file), file.Close())
}

// exportFromMemory is like Export, for a node that cannot write a file. The reader holds a view of
// the machine, but such a node executes no commands that would have to wait for it.
func (n *Node) exportFromMemory(ctx context.Context, read func(paxos.Slot, io.Reader) error) error {
	r, w := io.Pipe()
	defer r.Close()
	defer context.AfterFunc(n.stopped, func() { r.CloseWithError(base.ErrStopped) })()
	var slot paxos.Slot
	if err := n.callInLoop(ctx, func(c *request.Call) {
		if !n.loop.applyQueue.Export(0, func(s *snapshot.State) {
			slot = s.Slot()
			n.loop.currentTurn.Start(&base.Job{
				Kind: base.ExternalJob,
				Work: func() { w.CloseWithError(s.Encode(w, nil)) },
				Done: func() error { return nil },
			})
			c.Answer(nil, nil)
		}) {
			c.Answer(nil, errors.New("nothing has been applied yet"))
		}
	}); err != nil {
		return err
	}
	return read(slot, r)
}
