package node

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/audit"
	"github.com/synodlab/synod/native/internal/engine/base"
)

const (
	// A command that is too large for one log entry is split into parts. commandPartBytes is the
	// size of one part, and maxCommandPartsInFlight is the number of parts in flight. Together they
	// limit how long a large write can delay a small one.
	commandPartBytes        = 256 << 10
	maxCommandPartsInFlight = 4
	// commandPartOverhead is an upper bound for the bytes that encoding adds to a part.
	commandPartOverhead = 32
	// multipartCommandTimeout is how long the leader waits for the next part of a command before it
	// discards the earlier parts. If the rest arrives later, the command fails without effect.
	multipartCommandTimeout = paxos.Time(30 * time.Second)
)

// proposeInParts implements Do for a command that does not fit into one log entry. Only the last
// part changes any keys, so a failure before it means that the command definitely had no effect.
// All of the command's work also falls on the last part.
func (n *Node) proposeInParts(ctx context.Context, command []byte, work int64) ([]byte, error) {
	size := min(commandPartBytes, n.cfg.Limits.EntryBytes-commandPartOverhead)
	id := n.cfg.Env.Random()
	send := func(ctx context.Context, offset int) ([]byte, error) {
		end := min(offset+size, len(command))
		return n.engine.Do(ctx, kv.AppendRequest(nil, &kv.Request{
			Op: kv.OpPart,
			Part: &kv.Part{
				Command: id,
				Offset:  offset,
				Data:    command[offset:end],
				Last:    end == len(command),
			},
		}))
	}

	last := (len(command) - 1) / size * size
	var senders [maxCommandPartsInFlight]struct {
		refusal []byte
		err     error
		done    chan struct{}
	}
	for i := range senders {
		s := &senders[i]
		s.done = make(chan struct{})
		n.cfg.Env.Go(func() {
			defer close(s.done)
			for at := i * size; at < last && s.err == nil &&
				s.refusal == nil; at += len(senders) * size {
				var response []byte
				response, s.err = send(ctx, at)
				if s.err == nil && responseCode(response) != kv.OK {
					s.refusal = response
				}
			}
		})
	}

	var refusal []byte
	var err error
	for i := range senders {
		s := &senders[i]
		// Wait unconditionally, because the senders still read command. They stop when ctx is done.
		_ = n.cfg.Env.Wait(context.Background(), s.done, nil, 0)
		err = cmp.Or(err, s.err)
		if s.refusal != nil {
			refusal = s.refusal
		}
	}

	switch {
	case err == nil && refusal == nil:
		if n.cfg.AuditLog != nil { // the last part does not show what the command writes
			sender := base.SenderOf(ctx)
			sender.Outline = audit.Outline(command)
			ctx = base.WithSender(ctx, sender)
		}
		return send(withWork(ctx, work), last)
	case err == nil && responseCode(refusal) == kv.NoSpace:
		return refusal, nil
	case err != nil && !errors.Is(err, ErrUnknownOutcome):
		return nil, err
	}
	return kv.AppendResponse(nil, &kv.Response{Code: kv.PartsLost, Revision: n.Stats().Revision}),
		nil
}

func responseCode(response []byte) kv.Code {
	var r kv.Response
	if kv.DecodeResponse(response, &r) != nil {
		return kv.Malformed
	}
	return r.Code
}

// multipartCommandTracker tracks the large commands whose parts have not all arrived, by command
// ID, so that the leader can discard abandoned ones.
type multipartCommandTracker map[uint64]multipartCommandProgress

type multipartCommandProgress struct {
	receivedBytes int
	changedAt     paxos.Time // when receivedBytes last changed
}

// discardAbandoned returns commands that discard the parts of each large command that has made no
// progress for multipartCommandTimeout.
func (t *multipartCommandTracker) discardAbandoned(
	v *base.View, store *kv.Store,
) (commands [][]byte) {
	held := store.Unfinished()
	if held == nil {
		*t = nil
		return nil
	}
	known := *t
	*t = multipartCommandTracker{}
	for _, id := range slices.Sorted(maps.Keys(held)) {
		p := known[id]
		if p.receivedBytes != held[id] {
			p = multipartCommandProgress{held[id], v.Now}
		}
		(*t)[id] = p
		if v.Leads && v.Idle && v.Now-p.changedAt >= multipartCommandTimeout {
			commands = append(commands, kv.AppendRequest(nil, &kv.Request{
				Op:   kv.OpPart,
				Part: &kv.Part{Command: id},
			}))
		}
	}
	return commands
}

// totalBytes returns the total size of the incomplete large commands, as of the last call of
// discardAbandoned.
func (t multipartCommandTracker) totalBytes() (sum int64) {
	for _, p := range t {
		sum += int64(p.receivedBytes)
	}
	return sum
}
