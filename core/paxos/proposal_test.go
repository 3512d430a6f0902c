package paxos

import (
	"math/rand"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// randomCommands returns random commands, some of which are duplicates, too large or malformed.
func randomCommands(rng *rand.Rand, seq *uint64) (all []Entry) {
	for range rng.Intn(12) {
		*seq++
		e := value(1, *seq, strings.Repeat("x", rng.Intn(60)))
		switch rng.Intn(12) {
		case 0:
			e.Seq -= uint64(rng.Intn(4))
		case 1:
			e.Data = make([]byte, 161)
		case 2:
			e.Client = 0
		}
		all = append(all, e)
	}
	return all
}

// proposeEach is a reference implementation of ProposeAll that calls Propose for each command.
func proposeEach(r *Replica, all []Entry) (taken int, ref Refusal) {
	for ; taken < len(all); taken++ {
		_, ref = r.Propose(&all[taken])
		if ref != Taken {
			break
		}
	}
	return taken, ref
}

// Two leaders get the same commands, one through ProposeAll and one through Propose. Their results,
// states and outputs must be identical, even with full windows, full records and membership
// changes.
func TestBatchProposalEqualsProposingOneByOne(t *testing.T) {
	refused, eras := map[Refusal]int{}, 0
	for seed := range int64(150) {
		rng := rand.New(rand.NewSource(seed))
		together, each := newLargeSolo(t), newLargeSolo(t)
		both := [2]*soloReplica{together, each}
		seq := uint64(0)
		for range 60 {
			if rng.Intn(12) == 0 {
				m := majorityOf(t, 0, 1, NodeID(2+rng.Intn(2)))
				for _, s := range both {
					s.r.Reconfigure(s.r.Era().Era, &m)
				}
			}
			all := randomCommands(rng, &seq)
			first := together.r.proposer.nextSlot
			slot, n, ref := together.r.ProposeAll(all)
			taken, why := proposeEach(each.r, all)
			require.Equal(t, taken, n, "seed %d", seed)
			require.Equal(t, why, ref, "seed %d", seed)
			require.Equal(t, first, slot)
			refused[ref]++
			require.Equal(t, each.r.AppendState(nil), together.r.AppendState(nil), "seed %d", seed)
			chosen, execute := together.r.Prefix()+1+Slot(rng.Intn(9)), rng.Intn(4) > 0
			for _, s := range both {
				s.persist()
				s.step(s.accepted(1, s.r.Prefix()+1, min(chosen, s.r.proposer.nextSlot)))
				s.promise(1, s.emptyPromise())
				s.drain()
				if execute {
					s.execute()
				}
			}
			require.Equal(t, each.out.AppendTo(nil), together.out.AppendTo(nil), "seed %d", seed)
			require.Equal(t, each.r.counters, together.r.counters, "seed %d", seed)
		}
		eras = max(eras, int(together.r.Era().Era))
	}
	for _, ref := range []Refusal{Taken, Full, TooLarge, Duplicate, Malformed} {
		require.Positive(t, refused[ref], ref.String())
	}
	require.Greater(t, eras, 2)
}

func TestFollowerRefusesABatchOfProposals(t *testing.T) {
	s := newSolo(t, 3, 0)
	_, n, ref := s.r.ProposeAll([]Entry{value(1, 1, "x")})
	require.Zero(t, n)
	require.Equal(t, Electing, ref)
}
