package sim

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/synodlab/synod/core/paxos"
)

// This file holds the scripts for pairs, in which a follower answers in one round trip.

// interRegionRTT is the round-trip time between two regions.
const interRegionRTT = 80 * time.Millisecond

// Latencies holds the mean latencies of the clients of three nodes, by node. Node 1 leads.
type Latencies struct{ Read, Write [4]time.Duration }

// A Layout describes the cluster and the load of MeasureLatencies.
type Layout struct {
	RoundTrip time.Duration
	DiskTime  time.Duration  // see Plan.DiskTime
	Clients   []paxos.NodeID // each of these nodes has four readers and four writers
}

// MeasureLatencies runs clients against a healthy cluster, and measures them in virtual time.
func MeasureLatencies(l Layout, newWriter func(*World) Writer) (mean Latencies, r *Result) {
	w := newWorld(0, Options{})
	w.Plan = faultFreePlan(3)
	w.Plan.Limits.Window = 256
	w.Plan.ScrubPause = 0
	w.Plan.LinkTime = 20 * time.Microsecond
	w.Plan.DiskTime = cmp.Or(l.DiskTime, w.Plan.DiskTime)
	w.Plan.noSchedulerJitter = true

	r = w.runScript(newWriter(w), func(s *scriptRunner) {
		s.makeLeader(1)
		s.setRoundTripTime(l.RoundTrip)

		const clients, calls = 4, 50
		running := 0
		measure := func(p *Process, mean *time.Duration, call func() error) {
			running++
			p.Call(func() {
				for range calls {
					_ = p.Engine.Wait(context.Background(), nil, s.Between(1, 10*time.Millisecond))
					began := s.now
					if err := call(); err != nil {
						s.Fail("availability", "a request fails without a fault: %v", err)
					}
					*mean += (s.now - began) / (clients * calls)
				}
			}, func() { running-- })
		}

		for _, id := range l.Clients {
			p := s.runningProcess(id)
			ctx := context.Background()
			for range clients {
				measure(p, &mean.Read[id], func() error { return p.Engine.Read(ctx, func() {}) })
				measure(p, &mean.Write[id], func() error { return s.valueWriter.Write(ctx, p, 16) })
			}
		}

		s.require(s.runUntil(scriptStepTimeout, func() bool { return running == 0 }),
			"availability", "the clients do not finish")
	})

	return mean, r
}

// setRoundTripTime adds a round-trip time to all links, and waits until the nodes have noticed it.
func (s *scriptRunner) setRoundTripTime(roundTrip time.Duration) {
	for from := range s.links {
		for to := range s.links[from] {
			s.links[from][to].extraDelay = roundTrip / 2
		}
	}
	s.sleep(5 * time.Second)
}

// readAtUnchosenIndex gives node 2 a read index in whose slot only the leader has voted, and then
// kills the leader. Its successor has no reason to fill that slot.
func readAtUnchosenIndex(s *scriptRunner) {
	s.setRoundTripTime(interRegionRTT)
	s.writeValues(2, 1, smallValueBytes) // from now on, the leader shares its votes with node 2
	s.sleep(interRegionRTT)

	var err error
	p := s.runningProcess(2)
	returned := false
	p.Call(func() { err = p.Engine.Read(context.Background(), func() {}) },
		func() { returned = true })
	s.links[1][2].isCut = true
	s.links[1][3].isCut = true
	for range 4 { // more slots than a new leader's own commands take
		s.startWrite(1)
	}
	s.sleep(interRegionRTT/2 - time.Millisecond)
	s.links[1][2].isCut = false // just in time for the reply
	s.sleep(3 * time.Millisecond)
	s.crash(s.runningProcess(1), foreverDuration)

	s.runUntil(scriptStepTimeout, func() bool { return returned })
	s.require(returned && err == nil, "availability", fmt.Sprint("a read fails with ", err))
}
