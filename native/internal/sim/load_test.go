package sim

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/node"
)

// A bottleneck limits a cluster to a known number of puts per second.
type bottleneck struct {
	name       string
	capacity   int
	valueBytes int // of each value
	impose     func(*Plan)
	linkDelay  time.Duration // added to each link
}

var (
	slowLink = bottleneck{name: "link", capacity: 100, valueBytes: 10_000,
		impose: func(p *Plan) { p.Bandwidth = 1_000_000 }}
	slowDisk = bottleneck{name: "disk", capacity: 100, valueBytes: 10_000,
		impose: func(p *Plan) { p.DiskRate = 1_000_000 }}
	slowApply = bottleneck{name: "apply", capacity: 200, valueBytes: 16,
		impose: func(p *Plan) { p.ApplyTime = 5 * time.Millisecond }}

	bottlenecks = []bottleneck{slowLink, slowDisk, slowApply}
)

// A loadTest sends puts to three nodes of the key-value store, without waiting for the answers.
type loadTest struct {
	*scriptRunner
	bottleneck
	puts          []*trackedPut
	defaultClient *loadClient
}

// A loadClient is one connection to a node.
type loadClient struct {
	valueBytes int
	work       time.Duration // the estimate for each put
	onAnswer   func()
}

func (l *loadTest) newClient(valueBytes int) *loadClient {
	return &loadClient{valueBytes: valueBytes, onAnswer: func() {}}
}

// A trackedPut is a request.Waiter that records what happens to one command.
type trackedPut struct {
	world                          *World
	client                         *loadClient
	timeout                        time.Duration // 0 for none
	sentAt, executedAt, answeredAt time.Duration
	err                            error
}

func (c *trackedPut) Answer(_ []byte, err error) {
	if !c.Gone() {
		c.answeredAt, c.err = c.world.now, err
	}
	c.client.onAnswer()
}

func (c *trackedPut) Sender() base.Sender {
	return base.Sender{Connection: c.client, Work: c.client.work}
}

func (c *trackedPut) Flush()     {}
func (c *trackedPut) Gone() bool { return c.timeout != 0 && c.world.now >= c.sentAt+c.timeout }
func (c *trackedPut) Deadline() (time.Time, bool) {
	return simulationStartTime.Add(c.sentAt + c.timeout), c.timeout != 0
}

// loadService implements the part of Writer that a loadTest needs.
type loadService struct {
	Writer
	test *loadTest
}

func (loadService) Open(p *Process, c *base.Config, adjust func(*base.Config)) error {
	config := node.Config{Dir: c.Dir, Cluster: c.Cluster,
		Node: c.Node, Peers: c.Peers, Join: c.Join, Election: c.Election, Limits: c.Limits,
		SegmentBytes: c.SegmentBytes, Logger: c.Logger}
	base.SetOverride(&config, adjust)
	n, err := node.Open(config)
	if err == nil {
		p.Node, p.Engine = n, engine.Of(n)
	}
	return err
}

func (s loadService) Chosen(_ paxos.Slot, e *paxos.Entry) (hash uint64, known bool) {
	var r kv.Request
	if e.Kind == paxos.Value && kv.DecodeRequest(e.Data, &r) == nil && r.Op == kv.OpPut {
		s.test.puts[binary.BigEndian.Uint32(r.Put.Key)].executedAt = s.test.now
	}
	return 0, false
}

// runLoad calls steps on a new cluster that node 1 leads, and then checks that no refused put was
// executed.
func runLoad(t *testing.T, b bottleneck, steps func(*loadTest)) {
	w := newWorld(1, Options{})
	w.Plan = faultFreePlan(3)
	w.Plan.Limits, w.Plan.Election, w.Plan.ScrubPause = base.DefaultLimits(), time.Second, 0
	w.Plan.Limits.EntryBytes, w.Plan.Limits.BatchBytes = 128<<10, 256<<10
	w.Plan.LinkTime = 5 * time.Millisecond
	b.impose(&w.Plan)
	l := &loadTest{bottleneck: b}
	l.defaultClient = l.newClient(b.valueBytes)
	r := w.runScript(loadService{test: l}, func(s *scriptRunner) {
		l.scriptRunner = s
		s.makeLeader(1)
		l.delayLinks(b.linkDelay)
		s.sleep(time.Second)
		steps(l)
	})
	require.Nil(t, r.Failure)
	for _, c := range l.puts {
		if c.err != nil && !errors.Is(c.err, base.ErrUnknownOutcome) {
			require.ErrorIs(t, c.err, base.ErrBusy)
			require.Zero(t, c.executedAt, "a refused put was executed")
		}
	}
}

func (l *loadTest) delayLinks(delay time.Duration) {
	for from := range l.links {
		for to := range l.links {
			l.links[from][to].extraDelay = delay
		}
	}
}

var zeros [64 << 10]byte

// send starts the given number of puts at once.
func (l *loadTest) send(to paxos.NodeID, count int, timeout time.Duration) {
	l.sendFrom(l.defaultClient, to, count, timeout)
}

// sendFrom is like send, for the given client.
func (l *loadTest) sendFrom(from *loadClient, to paxos.NodeID, count int, timeout time.Duration) {
	n := l.runningProcess(to).Engine
	for range count {
		c := &trackedPut{world: l.World, client: from, timeout: timeout, sentAt: l.now}
		key := binary.BigEndian.AppendUint32(nil, uint32(len(l.puts)))
		l.puts = append(l.puts, c)
		r := kv.Request{Op: kv.OpPut, Put: kv.Put{Key: key, Value: zeros[:from.valueBytes]}}
		if !n.Start(kv.AppendRequest(make([]byte, 0, from.valueBytes+64), &r), c) {
			c.Answer(nil, base.ErrBusy)
		}
	}
	n.Work()
}

// offerLoad schedules puts at random times, at a multiple of the capacity.
func (l *loadTest) offerLoad(factor float64, lasts time.Duration, nodes []paxos.NodeID,
	timeouts ...time.Duration) {
	mean := float64(time.Second) / factor / float64(l.capacity)
	if pause := time.Duration(l.Random.ExpFloat64() * mean); pause < lasts {
		l.After(pause, func() {
			l.send(Pick(l.Random, nodes...), 1, Pick(l.Random, timeouts...))
			l.offerLoad(factor, lasts-pause, nodes, timeouts...)
		})
	}
}

// callWithin makes one call on a node, and fails the run unless it succeeds within the
// limit.
func (l *loadTest) callWithin(what string, id paxos.NodeID, limit time.Duration,
	call func(context.Context, *node.Node) error) {
	p, returned := l.runningProcess(id), false
	p.Call(func() {
		ctx, cancel := p.WithTimeout(context.Background(), limit)
		defer cancel()
		l.operator.lastErr = call(ctx, p.Node.(*node.Node))
	}, func() { returned = true })
	l.runUntil(2*limit, func() bool { return returned })
	l.require(returned && l.operator.lastErr == nil, "overload",
		fmt.Sprintf("%s fails at node %d", what, id))
}

// A loadStats holds shares from 0 to 1.
type loadStats struct {
	goodput    float64 // acknowledged puts, of the capacity
	unanswered float64 // of the executed puts
}

// measure evaluates a span of time.
func (l *loadTest) measure(from, to time.Duration) loadStats {
	var executed, good float64
	for _, c := range l.puts {
		ok := c.answeredAt != 0 && c.err == nil
		if from <= c.executedAt && c.executedAt < to {
			executed++
			if ok {
				good++
			}
		}
	}
	return loadStats{good / (to - from).Seconds() / float64(l.capacity), 1 - good/executed}
}
