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
	"github.com/synodlab/synod/native/internal/rsm/base"
)

const (
	// partBytes is the size of a part, and partsAtOnce is how many are in flight. A small write
	// waits behind no more than that of each large one.
	partBytes   = 256 << 10
	partsAtOnce = 4
	// partOverhead is more than the encoding of a part adds to its data.
	partOverhead = 32
	// abandonAfter is how long the leader lets an unfinished command go without another part. The
	// node that sends it gives up on a part sooner than that.
	abandonAfter = paxos.Time(30 * time.Second)
)

// doInParts is Do for a command that does not fit into one entry of the log. Only its last part has
// any effect on the keys, so an earlier failure is a definite one.
func (n *Node) doInParts(ctx context.Context, command []byte) ([]byte, error) {
	size, id := min(partBytes, n.cfg.Limits.EntryBytes-partOverhead), n.cfg.Env.Random()
	send := func(offset int) ([]byte, error) {
		end := min(offset+size, len(command))
		return n.engine.Do(ctx, kv.AppendRequest(nil, &kv.Request{Op: kv.OpPart, Part: &kv.Part{
			Command: id, Offset: offset, Data: command[offset:end], Last: end == len(command)}}))
	}
	last := (len(command) - 1) / size * size
	var senders [partsAtOnce]struct {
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
				if response, s.err = send(at); s.err == nil && codeOf(response) != kv.OK {
					s.refusal = response
				}
			}
		})
	}
	var refusal []byte
	var err error
	for i := range senders {
		s := &senders[i]
		// Each sender ends with ctx, and borrows the command until then.
		_ = n.cfg.Env.Wait(context.Background(), s.done, nil, 0)
		if err = cmp.Or(err, s.err); s.refusal != nil {
			refusal = s.refusal
		}
	}
	switch {
	case err == nil && refusal == nil:
		return send(last)
	case err == nil && codeOf(refusal) == kv.NoSpace:
		return refusal, nil
	case err != nil && !errors.Is(err, ErrUnknownOutcome):
		return nil, err
	}
	return kv.AppendResponse(nil, &kv.Response{Code: kv.PartsLost, Revision: n.Stats().Revision}),
		nil
}

func codeOf(response []byte) kv.Code {
	var r kv.Response
	if kv.DecodeResponse(response, &r) != nil {
		return kv.Malformed
	}
	return r.Code
}

// unfinished has the leader discard the parts of commands that were abandoned.
type unfinished map[uint64]progress

type progress struct {
	bytes int
	at    paxos.Time // since when there are so many
}

// tend returns the commands that are due.
func (u *unfinished) tend(v *base.View, store *kv.Store) (commands [][]byte) {
	held := store.Unfinished()
	if held == nil {
		*u = nil
		return nil
	}
	known := *u
	*u = unfinished{}
	for _, id := range slices.Sorted(maps.Keys(held)) {
		p := known[id]
		if p.bytes != held[id] {
			p = progress{held[id], v.Now}
		}
		if (*u)[id] = p; v.Leads && v.Idle && v.Now-p.at >= abandonAfter {
			commands = append(commands, kv.AppendRequest(nil, &kv.Request{Op: kv.OpPart,
				Part: &kv.Part{Command: id}}))
		}
	}
	return commands
}

// bytes returns the size of all parts, as of the last call of tend.
func (u unfinished) bytes() (sum int64) {
	for _, p := range u {
		sum += int64(p.bytes)
	}
	return sum
}
