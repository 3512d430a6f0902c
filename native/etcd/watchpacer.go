package etcd

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/rpc/budget"
)

// watchPacer makes a watch stream wait for its share of the server's memory and processors.
type watchPacer struct {
	ctx    context.Context
	limits *responseLimits
	memory budget.Reservation // for the batch of messages that is being built or sent
}

// An eventReader reads a batch of events from a copy of the store.
type eventReader func() ([]kv.Event, error)

// readInTurn calls read in the client's turn.
func (p *watchPacer) readInTurn(user string, read eventReader) ([]kv.Event, error) {
	if err := p.limits.shortReads.enter(p.ctx, user); err != nil {
		return nil, err
	}
	defer p.limits.shortReads.leave()
	return read()
}

// readHistory calls read in the client's turn, and returns its events once there is memory to send
// them. If it has to wait for that, it discards the events and reads them again. A nil pacer just
// calls read.
func (p *watchPacer) readHistory(user string, read eventReader) ([]kv.Event, error) {
	if p == nil {
		return read()
	}
	for {
		events, err := p.readInTurn(user, read)
		var size responseSize
		size.addEvents(events)
		if err != nil || p.limits.memory.TryReserve(p.ctx, &p.memory, int(size.memory())) {
			return events, err
		}
		if err := p.reserve(size.memory()); err != nil {
			return nil, err
		}
	}
}

func (s *responseSize) addEvents(events []kv.Event) {
	for i := range events {
		e := &events[i]
		s.addPair(e.KV.Key, e.KV.Value)
		if e.Prev != nil {
			s.addPair(e.Prev.Key, e.Prev.Value)
		}
	}
}

// reserveToEncode waits until there is memory to encode a message. Until then, its events are
// shared with the other watchers and the store.
func (p *watchPacer) reserveToEncode(m *pb.WatchResponse) error {
	var size responseSize
	for _, e := range m.Events {
		size.addPair(e.Kv.Key, e.Kv.Value)
		if e.PrevKv != nil {
			size.addPair(e.PrevKv.Key, e.PrevKv.Value)
		}
	}
	needed := size.memory()
	if size.copied+size.shared < largeResponseBytes {
		needed += size.shared // the codec copies the values of a moderate message
	}
	if needed < minZeroCopyResponseBytes || needed <= int64(p.memory.Bytes()) ||
		p.limits.memory.TryReserve(p.ctx, &p.memory, int(needed)) {
		return nil
	}
	return p.reserve(needed)
}

// reserve waits for memory. If it is refused, the error lets the client resume its watches.
func (p *watchPacer) reserve(bytes int64) error {
	return makeCatchUpErrorRetryable(p.limits.reserve(p.ctx, &p.memory, bytes))
}
