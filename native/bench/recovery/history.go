package main

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

const (
	noNode = -1
	// settleTime is how long after a fault clients are expected to have found working nodes.
	settleTime = 5 * time.Second
	// maxEventDelay is how long after the acknowledgement of a write a watch may deliver its event
	// without counting as silent.
	maxEventDelay = time.Second
)

// A change is one execution of a write. Every write has a value of its own.
type change struct {
	revision int64
	value    string
}

// A request is a put or a linearizable get. The value of a get is "" if the key does not exist.
type request struct {
	change
	write      bool
	key        string
	start, end time.Time
	node       int // the node that got the longest attempt, or noNode
	err        error
}

func (r request) isAckedWrite() bool { return r.write && r.err == nil }

// An event is a change that a watch delivered.
type event struct {
	change
	arrival time.Time
}

// A history is everything that the clients saw in one round.
type history struct {
	requests      []request // of etcd's Go client
	plainRequests []request
	watches       [][]event
	watchErr      error // the first error that ended a watch
	// These describe the read of all keys after the last request.
	finalValues          map[string]string
	finalStart, finalEnd time.Time
	lastRevision         int64
}

// longestPause returns the longest time without an acknowledged write between from and to, and when
// it began. A pause that has already begun at from counts in full.
func (h *history) longestPause(from, to time.Time) (pause time.Duration, began time.Time) {
	acks := []time.Time{to}
	for _, r := range h.requests {
		if r.isAckedWrite() && r.end.Before(to) {
			acks = append(acks, r.end)
		}
	}
	slices.SortFunc(acks, time.Time.Compare)
	last := from
	for _, t := range acks {
		if t.After(from) && t.Sub(last) > pause {
			pause = t.Sub(last)
			began = last
		}
		last = t
	}
	return pause, began
}

// countRequests adds the requests to t. The node victim failed at the time fault.
func (h *history) countRequests(t *tally, victim int, fault time.Time) {
	for _, r := range h.requests {
		t.requests++
		if r.err == nil {
			continue
		}
		t.failed++
		if r.node != victim {
			t.failedElsewhere++
		}
		if r.start.Sub(fault) > settleTime {
			t.failedLate++
		}
	}
}

// listErrors returns a line for each kind of failed request, with its count.
func listErrors(client string, requests []request) (list string) {
	counts := map[string]int{}
	for _, r := range requests {
		if r.err != nil {
			counts[fmt.Sprintf("write=%t node=%d: %v", r.write, r.node+1, r.err)]++
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		list += fmt.Sprintf("%6d %s client, %s\n", counts[kind], client, kind)
	}
	return list
}

// countEvents adds the silent watches, and the missed and repeated events, to t.
func (h *history) countEvents(t *tally, fault time.Time) {
	acks := map[change]time.Time{}
	// A failed write may have been executed. If one watch has seen it, all of them must.
	executed := map[change]bool{}
	for _, r := range h.requests {
		if r.isAckedWrite() {
			acks[r.change] = r.end
			executed[r.change] = true
		}
	}
	for _, e := range slices.Concat(h.watches...) {
		if e.revision <= h.lastRevision {
			executed[e.change] = true
		}
	}

	for _, events := range h.watches {
		delivered := map[change]bool{}
		values := map[string]bool{}
		silent := false
		last := int64(0)
		for _, e := range events {
			// A value appears at two revisions if its write was executed twice.
			if e.revision <= last || values[e.value] {
				t.repeatedEvents++
			}
			delivered[e.change] = true
			values[e.value] = true
			last = e.revision
			if ack, ok := acks[e.change]; ok {
				delay := e.arrival.Sub(ack)
				t.longestEventDelay = max(t.longestEventDelay, delay)
				silent = silent || (delay > maxEventDelay && e.arrival.Sub(fault) > settleTime)
			}
		}

		for c := range executed {
			if !delivered[c] {
				t.missedEvents++
			}
		}
		if silent || last < h.lastRevision {
			t.silentWatches++
		}
	}
}

// registerModel describes one key. The input of an operation is its request.
var registerModel = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, input, _ any) (bool, any) {
		r := input.(request)
		return r.write || r.value == state, r.value
	},
}

// checkLinearizable checks the requests for each key, followed by the final read.
func (h *history) checkLinearizable() error {
	byKey := map[string][]porcupine.Operation{}
	add := func(r request) {
		// Subtracting times uses the monotonic clock.
		op := porcupine.Operation{
			Input:  r,
			Call:   int64(r.start.Sub(h.finalEnd)),
			Return: int64(r.end.Sub(h.finalEnd)),
		}
		if r.err != nil {
			op.Return = math.MaxInt64 // The write may take effect at any later time, or never.
		}
		byKey[r.key] = append(byKey[r.key], op)
	}

	for _, r := range slices.Concat(h.requests, h.plainRequests) {
		if r.write || r.err == nil {
			add(r)
		}
	}

	for key := range byKey {
		add(request{
			key:    key,
			change: change{value: h.finalValues[key]},
			start:  h.finalStart,
			end:    h.finalEnd,
			node:   noNode,
		})
		if porcupine.CheckOperations(registerModel, byKey[key]) {
			continue
		}

		var list string
		for _, op := range byKey[key] {
			r := op.Input.(request)
			list += fmt.Sprintf("\n\t%s to %s: write=%t value=%q node=%d error=%v",
				r.start.Format(time.StampMicro), r.end.Format(time.StampMicro), r.write, r.value,
				r.node+1, r.err)
		}
		return fmt.Errorf("the history of %s is not linearizable:%s", key, list)
	}

	return nil
}
