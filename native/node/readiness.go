package node

import (
	"context"
	"errors"
	"io/fs"
	"math"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
)

// incompleteFile is in a data directory that has never held the whole state of its cluster: to say
// "no such key" from such a disk would be a lie. Directories of older versions have none.
const incompleteFile = "INCOMPLETE"

// incompleteText is for people: that the file is there says all, even if it is empty.
const incompleteText = "synod incomplete 1\n" +
	"This directory has not held the whole state of its cluster yet.\n"

// readiness knows whether the disk has held the state of the cluster once. Then it answers local
// reads for ever, however old what it has. It also knows whether this process has caught up since
// it started, which a watch needs and a local read does not.
type readiness struct {
	reached chan struct{} // closed when it has
	read    *readRequest  // by which the loop finds out; nil if it does not wait for one
	durable paxos.LSN     // the record that must be durable before the file may go; 0: it is gone
	astray  atomic.Bool   // most voters have another store

	caughtUp atomic.Bool // a leader has confirmed a read of this process
}

// CaughtUp reports whether this node has caught up with its cluster at least once since it was
// opened. Until then its store is as old as its disk, and may lack any number of acknowledged
// writes, including changes to users and permissions. A node can still fall behind afterwards:
// only Read and Confirm guarantee a current state.
func (n *Node) CaughtUp() bool { return n.ready.caughtUp.Load() }

// obstacle returns why clients are not answered from the store; nil if they are.
func (r *readiness) obstacle() error {
	switch {
	case r.astray.Load():
		return ErrAstray
	case !r.is():
		return ErrNotReady
	}
	return nil
}

func newReadiness() *readiness { return &readiness{reached: make(chan struct{})} }

func (r *readiness) is() bool {
	select {
	case <-r.reached:
		return true
	default:
		return false
	}
}

// await waits for the node to be ready as long as a command waits for a leader.
func (n *Node) await(ctx context.Context) error {
	if err := n.ready.obstacle(); err != ErrNotReady {
		return err
	}
	late := time.NewTimer(leaderWait)
	defer late.Stop()
	select {
	case <-n.ready.reached:
		return nil
	case <-n.stopped.Done():
		return ErrStopped
	case <-ctx.Done():
		return ctx.Err()
	case <-late.C:
		return ErrNotReady
	}
}

// recall reads whether the disk was complete. A new one is marked as incomplete before its first
// record, so that no crash makes a part of the state look like all of it.
func (r *readiness) recall(log *disk.Log, files *sideFiles, isNew bool) error {
	if isNew {
		files.found(incompleteFile, []byte(incompleteText))
		return log.WriteFile(incompleteFile, []byte(incompleteText))
	}
	b, err := log.ReadFile(incompleteFile)
	if errors.Is(err, fs.ErrNotExist) { // it was complete once, or is of a version without the file
		close(r.reached)
		return nil
	}
	files.found(incompleteFile, b)
	return err
}

// check has one read confirmed after each start, as if a client had asked. Once it is, this node
// has executed everything that was chosen before it started. check reports whether that has just
// made a new disk ready.
func (r *readiness) check(k *reads, files *sideFiles) (reached bool) {
	switch {
	case r.caughtUp.Load():
		if r.durable != 0 && k.replica.Durable() >= r.durable {
			r.durable = 0
			files.keep(incompleteFile, nil)
		}
	case r.read != nil:
		select {
		case err := <-r.read.answer:
			r.read = nil
			r.caughtUp.Store(err == nil)
			if err == nil && !r.is() {
				// A crash takes back what is not durable yet: the file stays until it is.
				r.durable = k.replica.Written()
				close(r.reached)
				return true
			}
		default:
		}
	case k.peers.leader() != paxos.NoNode:
		r.read = newRead(math.MaxInt64) // no client waits for it
		k.add([]*readRequest{r.read})
	}
	return false
}
