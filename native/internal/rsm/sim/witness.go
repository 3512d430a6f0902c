package sim

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/wire"
)

const (
	witnessID  paxos.NodeID = 3
	witnessURL              = "wss://witness.test/one"
)

// witness is a paxos.Witness whose storage is in memory and never fails.
type witness struct {
	newVotes [][]byte // the rows that the model has not seen yet

	core  *paxos.Witness // nil before the first request
	disk  paxos.DiskID
	slots []paxos.Slot // the keys of rows, sorted
	rows  map[paxos.Slot][]byte
}

func (x *witness) Next(s paxos.Slot) (paxos.Slot, []byte) {
	if i, _ := slices.BinarySearch(x.slots, s); i < len(x.slots) {
		return x.slots[i], x.rows[x.slots[i]]
	}
	return 0, nil
}

func (x *witness) Put(s paxos.Slot, row []byte) {
	i, found := slices.BinarySearch(x.slots, s)
	switch x.rows[s] = bytes.Clone(row); {
	case row != nil && !found:
		x.slots = slices.Insert(x.slots, i, s)
	case row == nil && found:
		x.slots = slices.Delete(x.slots, i, i+1)
	}
	if s != 0 && row != nil {
		x.newVotes = append(x.newVotes, x.rows[s])
	}
}

// witnessLink implements base.WitnessLink.
type witnessLink struct {
	p         *Process
	cfg       wire.WitnessConfig
	connected bool
	arrival   [2][2]time.Duration // when the latest request and response arrive, by priority
}

// NewWitness implements base.Env.
func (p *Process) NewWitness(c wire.WitnessConfig) base.WitnessLink {
	return &witnessLink{p: p, cfg: c}
}

func (l *witnessLink) Probe(context.Context) ([16]byte, error) { return l.Status() }

func (l *witnessLink) Connect() (stop func()) {
	l.connected = true
	return func() { l.connected = false }
}

func (l *witnessLink) Status() ([16]byte, error) {
	if w := l.p.w; !w.partitioned(l.p.ID(), witnessID) {
		return w.witness.disk, nil
	}
	return [16]byte{}, errors.New("the link is cut")
}

// nextLatency returns the latency of the next request (direction 0) or response (direction 1).
// Messages with the same priority (lane) stay in order.
func (l *witnessLink) nextLatency(lane wire.Lane, direction int) time.Duration {
	w := l.p.w
	at := &l.arrival[lane][direction]
	*at = max(*at, w.now+w.messageDelay(l.p.ID(), witnessID))
	return *at - w.now
}

func (l *witnessLink) Backlog() wire.Backlog { return wire.Backlog{} }
func (l *witnessLink) Send(msg []byte)       { l.send(wire.Bulk, msg) }
func (l *witnessLink) SendUrgent(msg []byte) { l.send(wire.Urgent, msg) }

func (l *witnessLink) send(lane wire.Lane, msg []byte) {
	w, x := l.p.w, l.p.w.witness
	if !l.connected || w.partitioned(l.p.ID(), witnessID) {
		return
	}
	msg = bytes.Clone(msg)
	w.After(l.nextLatency(lane, 0), func() {
		limits := w.Plan.Limits
		var m paxos.Message
		_, err := paxos.DecodeMessage(msg, &m, make([]paxos.Entry, limits.BatchEntries))
		if x.core == nil && err == nil {
			x.core, err = paxos.OpenWitness(limits, 64*limits.WindowBytes, x)
		}
		if err != nil {
			w.Fail("witness", "%v", err)
			return
		}
		election := paxos.Time(binary.LittleEndian.Uint64(l.cfg.Head))
		x.core.Step(paxos.Time(w.now), election, &m, func(answer *paxos.Message) {
			b := paxos.AppendMessage(nil, answer)
			w.history.model.Witnessed(x.disk, x.newVotes, x.core.Promised(), b)
			x.newVotes = nil
			w.schedule(l.p, l.nextLatency(lane, 1), func() {
				if l.connected {
					l.cfg.Receive(x.disk, b)
				}
			})
		})
	})
}
