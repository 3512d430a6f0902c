package sim

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/wire"
)

const (
	witnessID  paxos.NodeID = 3
	witnessURL              = "wss://witness.test/one"
)

// inMemoryWitness is a paxos.Witness whose storage is in memory and never fails.
type inMemoryWitness struct {
	votesAwaitingModelCheck [][]byte // the rows that the model has not seen yet

	acceptor      *paxos.Witness // nil before the first request
	diskID        paxos.DiskID
	sortedSlots   []paxos.Slot // the keys of recordsBySlot
	recordsBySlot map[paxos.Slot][]byte
}

func (w *inMemoryWitness) Next(s paxos.Slot) (paxos.Slot, []byte) {
	if i, _ := slices.BinarySearch(w.sortedSlots, s); i < len(w.sortedSlots) {
		return w.sortedSlots[i], w.recordsBySlot[w.sortedSlots[i]]
	}
	return 0, nil
}

func (w *inMemoryWitness) Put(s paxos.Slot, row []byte) {
	i, found := slices.BinarySearch(w.sortedSlots, s)
	w.recordsBySlot[s] = bytes.Clone(row)
	switch {
	case row != nil && !found:
		w.sortedSlots = slices.Insert(w.sortedSlots, i, s)
	case row == nil && found:
		w.sortedSlots = slices.Delete(w.sortedSlots, i, i+1)
	}
	if s != 0 && row != nil {
		w.votesAwaitingModelCheck = append(w.votesAwaitingModelCheck, w.recordsBySlot[s])
	}
}

// witnessLink implements base.WitnessLink.
type witnessLink struct {
	process       *Process
	cfg           wire.WitnessConfig
	connected     bool
	lastArrivalAt [2][2]time.Duration // when the latest request and response arrive, by priority
}

// NewWitness implements base.Env.
func (p *Process) NewWitness(c wire.WitnessConfig) base.WitnessLink {
	return &witnessLink{process: p, cfg: c}
}

func (l *witnessLink) Probe(context.Context) ([16]byte, error) { return l.Status() }

func (l *witnessLink) Connect() (stop func()) {
	l.connected = true
	return func() { l.connected = false }
}

func (l *witnessLink) Status() ([16]byte, error) {
	if w := l.process.world; !w.partitioned(l.process.ID(), witnessID) {
		return w.witness.diskID, nil
	}
	return [16]byte{}, errors.New("the link is cut")
}

// nextLatency returns the latency of the next request (direction 0) or response (direction 1).
// Messages with the same priority (lane) stay in order.
func (l *witnessLink) nextLatency(lane wire.Lane, direction int) time.Duration {
	w := l.process.world
	at := &l.lastArrivalAt[lane][direction]
	*at = max(*at, w.now+w.messageDelay(l.process.ID(), witnessID))
	return *at - w.now
}

func (l *witnessLink) Backlog() wire.Backlog { return wire.Backlog{} }
func (l *witnessLink) Send(msg []byte)       { l.send(wire.Bulk, msg) }
func (l *witnessLink) SendUrgent(msg []byte) { l.send(wire.Urgent, msg) }

func (l *witnessLink) send(lane wire.Lane, msg []byte) {
	w := l.process.world
	x := l.process.world.witness
	if !l.connected || w.partitioned(l.process.ID(), witnessID) {
		return
	}

	msg = bytes.Clone(msg)
	w.After(l.nextLatency(lane, 0), func() {
		limits := w.Plan.Limits
		var m paxos.Message
		_, err := paxos.DecodeMessage(msg, &m, make([]paxos.Entry, limits.BatchEntries))
		if x.acceptor == nil && err == nil {
			x.acceptor, err = paxos.OpenWitness(limits, 64*limits.WindowBytes, x)
		}
		if err != nil {
			w.Fail("witness", "%v", err)
			return
		}

		election := paxos.Time(binary.LittleEndian.Uint64(l.cfg.Head))
		x.acceptor.Step(paxos.Time(w.now), election, &m, func(answer *paxos.Message) {
			b := paxos.AppendMessage(nil, answer)
			w.chosenLog.conformanceMonitor.Witnessed(x.diskID, x.votesAwaitingModelCheck,
				x.acceptor.Promised(), b)
			x.votesAwaitingModelCheck = nil
			w.schedule(l.process, l.nextLatency(lane, 1), func() {
				if l.connected {
					l.cfg.Receive(x.diskID, b)
				}
			})
		})
	})
}
