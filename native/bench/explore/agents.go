package main

import (
	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/explore"
	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// singleDecreeModel returns a search model that runs the single-decree proposers and acceptors of
// core/paxos. The model has two proposers, three acceptors and one value. numbers is how many
// different proposal numbers the proposers may use. Each node has its own state.
func singleDecreeModel(numbers int) explore.Real {
	paxos := protocols.Find("paxos")
	options := paxos.Given(func(string) []string { return nil })

	place := &sim.Place{
		Log:     &trace.Log{},
		Timeout: sim.Range{Lo: 1000, Hi: 2000},
		Nodes:   []string{"P1", "P2", "A1", "A2", "A3"},
		Roles: []sim.Role{
			sim.Proposer, sim.Proposer,
			sim.Acceptor, sim.Acceptor, sim.Acceptor,
		},
		Command: func(sim.Value) (sim.Node, int64) { return sim.NoNode, 0 },
	}

	judged := paxos.Judged(place, options)
	goals := []string{"chosen-once"}
	return explore.NewActors(&explore.Scene{
		Place: place,
		Goals: goals,
		Begin: simWorldFactory(paxos, place, options),
		Judge: check.Config{
			Log:            place.Log,
			Checks:         goals,
			Quorum:         judged.Quorum,
			Acceptors:      check.SetOf(judged.Acceptors...),
			AcceptKind:     judged.Accept,
			AcceptPromises: judged.AcceptPromises,
		},
		Bounds: explore.Bounds{
			Numbers: integersBelow(numbers),
			Values:  []sim.Value{place.Log.Names.Of("red")},
		},
	})
}

func simWorldFactory(
	paxos *protocols.Protocol, place *sim.Place, options protocols.Options,
) func(*sim.World) *sim.World {
	return func(w *sim.World) *sim.World {
		if w == nil {
			w = &sim.World{}
		}
		place.Log.Records = place.Log.Records[:0]
		boot, err := paxos.Open(place, options)
		must(err)
		w.Renew(place, paxos.Schema(&place.Machine), sim.Settings{ByHand: true}, boot)
		w.Start()
		return w
	}
}

func integersBelow(numbers int) (all []int64) {
	for n := range numbers {
		all = append(all, int64(n))
	}
	return all
}
