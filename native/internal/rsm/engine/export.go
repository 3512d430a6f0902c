package engine

import (
	"context"
	"errors"
	"io"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/request"
)

// Export writes a whole snapshot of everything that this node has applied to a temporary file, and
// passes the file's content to read. A slow reader therefore holds no view of the machine.
func (n *Node) Export(ctx context.Context, read func(slot paxos.Slot, file io.Reader) error) error {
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
			slot, release = at, done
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
