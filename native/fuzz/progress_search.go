package fuzz

import (
	"hash/maphash"
	"slices"
	"sync"

	"github.com/synodlab/synod/core/sim"
)

// This file enumerates the states of a cluster of three servers breadth first, so that progress can
// be checked from each of them. Seed n stands for the nth state. Two states count as equal if they
// have the same promises, votes, lost votes, chosen prefixes, leaders and messages in flight.

// A searchMove is one transition of the search.
type searchMove struct {
	kind     searchMoveKind
	from, to uint8
}

type searchMoveKind uint8

const (
	moveCampaign searchMoveKind = iota
	movePropose
	moveDeliver // all messages on one link
	moveLoseMessages
	moveRestart
	moveLoseVotes // those in the newest record of votes
)

const (
	searchServers  = 3
	searchProtocol = Shipping + " window=2 reads=index"
)

// possibleMoves returns the moves that can change the current state.
func (a *adversary) possibleMoves() (all []searchMove) {
	var links [searchServers]nodeSet
	for _, f := range a.inFlightByKindAndSender() {
		links[f.sender] |= f.receivers
	}

	for n := range searchServers {
		add := func(kind searchMoveKind, to int) {
			all = append(all, searchMove{kind, uint8(n), uint8(to)})
		}

		if a.observedNodeState(n).role == Leader {
			add(movePropose, 0)
		} else {
			add(moveCampaign, 0)
		}
		for to := range links[n].all {
			add(moveDeliver, to)
		}
		if links[n] != 0 {
			add(moveLoseMessages, 0)
		}
		add(moveRestart, 0)
		if a.countRecords(n, "accepted") > 0 {
			add(moveLoseVotes, 0)
		}
	}

	return all
}

// makeSearchMoves elects the first server, and makes the moves. No timer expires meanwhile.
func (a *adversary) makeSearchMoves(moves []searchMove) {
	a.takeStep("deliver every request")
	a.takeStep("deliver every reply")
	a.takeStep("S1 leads")
	a.exchangeMessagesAmong(a.allServers(), 4)

	for _, m := range moves {
		n := int(m.from)
		name := serverNameByIndex(int(m.from))
		switch m.kind {
		case moveCampaign:
			a.takeStep(name, "leads")
		case movePropose:
			a.sendPuts(n, 1, "")
		case moveRestart:
			a.takeStep("restart", name)
		case moveLoseVotes:
			a.corruptRecord(n, "accepted", 0)
			a.takeStep("restart", name)
		}

		for _, f := range a.inFlightByKindAndSender() {
			switch {
			case f.sender != n:
			case m.kind == moveLoseMessages:
				a.takeStep("lose all", f.kind, name, "-> *")
			case m.kind == moveDeliver && f.receivers.has(int(m.to)):
				a.takeStep("deliver all", f.kind, name, "->", serverNameByIndex(int(m.to)))
			}
		}
		a.exchangeMessagesAmong(a.allServers(), 0)
	}
}

// stateHash identifies the current state.
func (a *adversary) stateHash(seed maphash.Seed) uint64 {
	var h maphash.Hash
	h.SetSeed(seed)
	a.runner.checker.modelMonitor.Hash(&h)
	sum := h.Sum64()
	a.simulation.World.Flights(func(_ int, f *sim.Flight) bool {
		if a.simulation.Log.Kinds[f.Message.Kind] != "beat" {
			sum += maphash.Bytes(seed, f.Message.Body) // a sum does not depend on the order
		}
		return true
	})
	return sum
}

// A stateSpace holds the states that the search has found so far. The zero value is ready to use,
// and is safe for concurrent use.
type stateSpace struct {
	mu       sync.Mutex
	states   []searchState
	expanded int // the number of states whose successors have been added
	seen     map[uint64]bool
	hashSeed maphash.Seed
	runner   *Runner
}

type searchState struct {
	parent int
	move   searchMove
}

func searchPlan(seed uint64) *Plan {
	return &Plan{
		Seed:     seed,
		ByHand:   true,
		Protocol: searchProtocol,
		Servers:  searchServers,
		Clients:  []int{1},
	}
}

// movesTo returns the moves that lead to the nth state, counted from 0.
func (s *stateSpace) movesTo(n int) []searchMove {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.runner == nil {
		s.runner = NewRunner()
		s.states = []searchState{{}}
		s.seen = map[uint64]bool{}
		s.hashSeed = maphash.MakeSeed()
	}
	// Ballots can always grow, so the search runs out of states only if the replica is broken.
	for ; len(s.states) <= n && s.expanded < len(s.states); s.expanded++ {
		s.expand(s.expanded)
	}
	return s.path(min(n, len(s.states)-1))
}

func (s *stateSpace) path(n int) (moves []searchMove) {
	for ; n > 0; n = s.states[n].parent {
		moves = append(moves, s.states[n].move)
	}
	slices.Reverse(moves)
	return moves
}

// expand adds the new successors of the nth state.
func (s *stateSpace) expand(n int) {
	var next []searchMove
	path := s.path(n)
	s.runner.runMoves(searchPlan(0), false, func(a *adversary) {
		a.makeSearchMoves(path)
		next, s.seen[a.stateHash(s.hashSeed)] = a.possibleMoves(), true
	})
	for _, m := range next {
		var hash uint64
		o := s.runner.runMoves(searchPlan(0), false, func(a *adversary) {
			a.makeSearchMoves(append(path, m))
			hash = a.stateHash(s.hashSeed)
		})
		// Keep a move that fails, so that its seed reports the failure.
		if !s.seen[hash] || o.Failure != nil {
			s.seen[hash] = true
			s.states = append(s.states, searchState{n, m})
		}
	}
}

// runSearchState checks progress from the state that seed stands for, with driver settings that it
// draws from the seed.
func (r *Runner) runSearchState(seed uint64, whole bool) (*Plan, *Outcome) {
	p := searchPlan(seed)
	random := &prng{state: splitMix64(seed)}
	p.Protocol += randomBeatOption(random, false) +
		randomDriverOptions(random, searchServers, adversaryElectionTimeout) +
		pick(random, "", " batch=1ms")
	moves := r.searchStates.movesTo(int(max(seed, 1) - 1))
	return r.runEveryEnding(p, whole, func(a *adversary) { a.makeSearchMoves(moves) })
}
