package status

import (
	"slices"
	"strconv"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/rsm/recording"
	"github.com/synodlab/synod/native/wire"
)

// faults is what the flight recorder was told to be wrong. The feed is not told: who watches it
// has the lines of the status, and sees by the connection when a node ends.
type faults struct {
	met       paxos.NodeSet // were heard by this process
	suspected paxos.NodeSet
	troubles  []string
}

// fault records an event whatever the budget is. Of a note, the text is a verb.
func (v *Events) fault(kind trace.Kind, text string, about paxos.NodeID) {
	if v.flight == nil {
		return
	}
	v.begin(kind)
	if about != paxos.NoNode {
		v.text(`,"to":`, strconv.Itoa(int(about)))
	}
	v.text(`,"note":`, text)
	v.finish()
	v.record()
	v.flight.notable = true
}

func (v *Events) started(again bool) {
	if again {
		v.fault(trace.Restart, "", paxos.NoNode)
	} else {
		v.fault(trace.Note, "starts", paxos.NoNode)
	}
}

// Note records what the node does, as a verb phrase.
func (v *Events) Note(text string) { v.fault(trace.Note, text, paxos.NoNode) }

// Stopped is the last event; err is why, nil if the node was told to.
func (v *Events) Stopped(err error) {
	text := "stops"
	if err != nil {
		text += ": " + err.Error()
	}
	v.fault(trace.Note, text, paxos.NoNode)
	v.fault(trace.Crash, trace.Vanishes, paxos.NoNode)
}

// Health records which peers have fallen silent or are back, and troubles that are new.
func (v *Events) Health(r *recording.Replica, all []wire.PeerStatus, troubles []string) {
	if !r.IsOpen() {
		return
	}
	f, members := &v.faults, r.Members()
	for i := range all {
		id := paxos.NodeID(all[i].Node)
		// A link that drops packets stays connected for long, so voters go by heartbeats, too.
		_, lately := r.Heard(id)
		heard := all[i].Up && (lately || !r.Votes() || !members.Voters().Has(id))
		switch {
		case heard && f.suspected.Has(id):
			f.suspected = f.suspected.Without(id)
			v.fault(trace.Note, trace.Trusts, id)
		case !heard && f.met.Has(id) && !f.suspected.Has(id):
			f.suspected = f.suspected.With(id)
			v.fault(trace.Note, trace.Suspects, id)
		}
	}
	for _, text := range troubles {
		if !slices.Contains(f.troubles, text) {
			v.fault(trace.Note, "says: "+text, paxos.NoNode)
		}
	}
	f.troubles = troubles
}
