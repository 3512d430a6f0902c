package events

import (
	"cmp"
	"math"
	"slices"

	"github.com/synodlab/synod/core/trace"
)

// Clocks is the result of comparing the clocks of the nodes.
type Clocks struct {
	// Uncompared lists the nodes whose recordings share no message with the first node's, not even
	// through a third node.
	Uncompared []uint8
	// Steps lists the settings of a clock that Align has undone.
	Steps []Step
	// Changes lists the moments at which the difference between two clocks has changed otherwise.
	Changes []ClockChange
}

// A ClockChange says that until the time At, the clocks of two nodes differed by another amount
// than they do at the end. The times of earlier events can be wrong by about By.
type ClockChange struct {
	Nodes  [2]uint8
	At, By Time
}

// minClockChange is the smallest change that matters to a reader. Clocks always drift a little.
const minClockChange = 500 * Millisecond

// A crossing is a message that both ends have recorded. It has the receiver's event and its send
// time, each by the clock of the node that recorded it.
type crossing struct {
	delivery *Event
	sentAt   Time
}

// delay returns the time that the message seems to have taken.
func (c crossing) delay() Time { return c.delivery.At - c.sentAt }

// Align converts the times of all streams to the clock of the first one, and sets their Ahead.
//
// A clock is trusted unless a message seems to arrive before it was sent. Its offset is then half
// the difference between the shortest apparent delays in the two directions. Package trace merges
// live nodes by the same rule, but sees only the period of the trace. A node that died while it was
// idle may have recorded its last message hours before that.
func Align(streams []*Stream) Clocks {
	var steps []Step
	for _, s := range streams {
		steps = append(steps, s.undoBackwardSteps()...)
	}

	crossings := findCrossings(streams)
	clocks := estimateOffsets(streams, crossings)
	// Only the peers can tell a step forward from a pause. Allow for one at each node.
	for range streams {
		step, found := undoForwardStep(streams, clocks.Changes)
		if !found {
			break
		}
		steps = append(steps, step)
		crossings = findCrossings(streams)
		clocks = estimateOffsets(streams, crossings)
	}

	for _, s := range streams {
		for i := range s.Events {
			s.Events[i].At -= s.Ahead
		}
		for _, step := range steps {
			if step.Node == s.Node {
				clocks.Steps = append(clocks.Steps, Step{s.Node, step.At - s.Ahead, step.By})
			}
		}
	}

	for from, sender := range streams {
		for _, c := range slices.Concat(crossings[from]...) {
			delay := c.delivery.At - (c.sentAt - sender.Ahead)
			c.delivery.Delay = uint32(min(max(delay/Millisecond, 0), math.MaxUint32-1)) + 1
		}
	}
	return clocks
}

func undoForwardStep(streams []*Stream, changes []ClockChange) (step Step, found bool) {
	for _, c := range changes {
		for _, s := range streams {
			if !found && slices.Contains(c.Nodes[:], s.Node) {
				step, found = s.undoForwardStep(c.By)
			}
		}
	}
	return step, found
}

// estimateOffsets sets the Ahead of each stream. It starts at the first, and visits every node that
// has exchanged a message with one that it has visited.
func estimateOffsets(streams []*Stream, crossings [][][]crossing) (clocks Clocks) {
	placed := make([]bool, len(streams))
	for first := range streams {
		if placed[first] {
			continue
		}

		placed[first] = true
		for group := []int{first}; len(group) > 0; group = group[1:] {
			a := group[0]
			if first != 0 {
				clocks.Uncompared = append(clocks.Uncompared, streams[a].Node)
			}
			for b := range streams {
				if placed[b] || len(crossings[a][b])+len(crossings[b][a]) == 0 {
					continue
				}

				ahead, change := compare(crossings[a][b], crossings[b][a])
				streams[b].Ahead = streams[a].Ahead + ahead
				placed[b] = true
				group = append(group, b)
				if change.By >= minClockChange {
					change.Nodes = [2]uint8{streams[a].Node, streams[b].Node}
					change.At -= streams[a].Ahead
					clocks.Changes = append(clocks.Changes, change)
				}
			}
		}
	}
	return clocks
}

// findCrossings returns the crossings by the indexes of their sender and their receiver, in the
// order of their delivery.
func findCrossings(streams []*Stream) [][][]crossing {
	all := make([][][]crossing, len(streams))
	sends := map[uint32]*Event{}
	for from, sender := range streams {
		clear(sends)
		for i := range sender.Events {
			e := &sender.Events[i]
			if e.Kind != trace.Send {
				continue
			}
			// Two processes of a node can use the same ID, which then identifies neither message.
			if _, isTaken := sends[e.ID]; isTaken {
				sends[e.ID] = nil
			} else {
				sends[e.ID] = e
			}
		}

		all[from] = make([][]crossing, len(streams))
		for to, receiver := range streams {
			for i := range receiver.Events {
				e := &receiver.Events[i]
				if e.Kind != trace.Deliver || e.Peer != sender.Node {
					continue
				}
				send := sends[e.ID]
				isSame := send != nil && send.Peer == receiver.Node &&
					send.Ballot == e.Ballot && send.IsBeat == e.IsBeat
				if isSame {
					all[from][to] = append(all[from][to], crossing{e, send.At})
				}
			}
		}
	}
	return all
}

// compare returns how far the second of two clocks is ahead of the first, from the messages that
// went there and back. If the difference has changed, the result is the newest one.
func compare(there, back []crossing) (ahead Time, change ClockChange) {
	const unknown = math.MaxInt64 / 4

	// Visit the messages from the newest to the oldest, by the first clock.
	type sample struct {
		at, delay Time
		direction int
	}
	samples := make([]sample, 0, len(there)+len(back))
	for _, c := range there {
		samples = append(samples, sample{c.sentAt, c.delay(), 0})
	}
	for _, c := range back {
		samples = append(samples, sample{c.delivery.At, c.delay(), 1})
	}
	slices.SortFunc(samples, func(a, b sample) int { return cmp.Compare(b.at, a.at) })

	shortest := [2]Time{unknown, unknown}
	recent := shortest
	for _, s := range samples {
		shortest[s.direction] = min(shortest[s.direction], s.delay)
		// No round trip takes a negative time, unless a clock has drifted or has been set since.
		roundTrip := shortest[0] + shortest[1]
		if roundTrip >= 0 {
			recent = shortest
			continue
		}
		if change.By < minClockChange {
			change.At = s.at
		}
		change.By = -roundTrip
	}

	// With messages in only one direction, assume that the quickest of them took no time.
	switch {
	case recent[1] == unknown:
		return recent[0], change
	case recent[0] == unknown:
		return -recent[1], change
	case recent[0] >= 0 && recent[1] >= 0:
		return 0, change
	}
	return (recent[0] - recent[1]) / 2, change
}
