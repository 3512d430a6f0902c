package diagram

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/synodlab/synod/core/trace"
)

// layOutArrow lays out s. It returns the diagram, and the arrow for the Send record with index
// sent.
func layOutArrow(s *traceBuilder, sent int) (*Diagram, Arrow) {
	d := new(Diagram)
	d.Layout(s.Log, nil)
	for _, a := range d.Arrows {
		if int(a.Send) == sent {
			return d, a
		}
	}
	return d, Arrow{Send: 1 << 31}
}

func TestZeroDelayMessageHasAVisibleArrow(t *testing.T) {
	s := newTrace("S1", "S2", "S3")
	m := s.send(0, 2, accept)
	s.deliver(m)
	d, a := layOutArrow(s, m)
	require.EqualValues(t, 1, a.End)
	require.Equal(t, minArrowLength(0, 2), a.X2-a.X1)
	require.Equal(t, a.X2, d.X[1])
	require.EqualValues(t, arrowReachFull, a.Reach)
}

func TestBroadcastLeavesFromOnePointWithOneLabel(t *testing.T) {
	s := newTrace("S1", "S2", "S3", "S4")
	sent := s.sendAll(0, nodes(1, 2, 3), accept, s.ballot(1))
	other := s.send(0, 1, chosen, s.ballot(1))
	d, first := layOutArrow(s, sent[0])
	require.NotEqual(t, NoPlace, first.LabelX)
	for _, m := range sent[1:] {
		_, a := layOutArrow(s, m)
		require.Equal(t, first.X1, a.X1)
		require.Equal(t, NoPlace, a.LabelX)
		require.Equal(t, Fan, a.Flags)
	}
	_, a := layOutArrow(s, other)
	require.Zero(t, a.Flags&Fan)
	require.GreaterOrEqual(t, a.LabelX, first.LabelX+d.labelExtent(trace.Value(first.Label)))
}

func TestLabelIsPlacedClearOfItsArrows(t *testing.T) {
	s := newTrace("S1", "S2", "S3")
	down := s.send(1, 2, accept)
	s.now = 50_000
	up := s.send(1, 0, promise)
	s.now = 100_000
	both := s.sendAll(1, nodes(0, 1, 2), chosen)
	_, a := layOutArrow(s, down)
	require.Zero(t, a.Flags&Below)
	_, a = layOutArrow(s, up)
	require.Equal(t, Below, a.Flags)
	_, a = layOutArrow(s, both[0])
	require.Equal(t, Below, a.Flags)
	require.EqualValues(t, broadcastLabelShift, a.LabelX-a.X1, "beside the arrows that go down")
	_, a = layOutArrow(s, both[1])
	require.Equal(t, Self|Fan|Below, a.Flags, "the loop is on the other side")
}

func TestArrowOfALostMessageEndsAtThePointOfLoss(t *testing.T) {
	s := newTrace("S1", "S2")
	away := s.send(0, 1, accept)
	s.lose(away)
	door := s.send(0, 1, promise)
	damaged := s.send(0, 1, nack)
	s.now = 10_000
	s.messageEvent(trace.Lose, 1, door)
	s.Records[s.messageEvent(trace.Lose, 1, damaged)].Note = s.Names.Of(trace.Corrupts)
	s.event(trace.Crash, 1)
	dead := s.send(0, 1, chosen)
	s.now = 20_000
	s.messageEvent(trace.Lose, 1, dead)
	reaches := map[int]uint8{
		away: arrowReachLost, door: arrowReachNearReceiver, damaged: arrowReachFull,
		dead: arrowReachFull,
	}
	for m, reach := range reaches {
		_, a := layOutArrow(s, m)
		require.Equal(t, reach, a.Reach, "record %d", m)
		require.Equal(t, Lost, a.Flags&Lost)
		require.GreaterOrEqual(t, a.End, int32(0))
		require.Greater(t, a.X2, a.X1)
	}
}

func TestEachCopyOfADuplicatedMessageGetsItsOwnArrow(t *testing.T) {
	s := newTrace("S1", "S2")
	m := s.send(0, 1, accept)
	s.now = 1000
	first, second := s.duplicate(m), s.duplicate(m)
	s.now = 10_000
	b := s.deliver(second)
	o := s.deliver(m)
	again := s.deliver(m) // a trace whose second arrival names the original as its cause
	for sent, end := range map[int]int{m: o, first: again, second: b} {
		_, a := layOutArrow(s, sent)
		require.EqualValues(t, end, a.End, "record %d", sent)
		require.Equal(t, sent != m, a.Flags&Copy != 0)
	}
}

func TestArrowOfAMessageInFlightHasNoEnd(t *testing.T) {
	s := newTrace("S1", "S2")
	m := s.send(0, 1, accept)
	s.Records[s.messageEvent(trace.Note, 0, m)].Note = s.Names.Of(trace.Holds)
	s.Records[s.messageEvent(trace.Note, 0, m)].Note = s.Names.Of(trace.Corrupts)
	_, a := layOutArrow(s, m)
	require.EqualValues(t, -1, a.End)
	require.Less(t, a.Reach, uint8(arrowReachFull))
	require.Equal(t, Held|Corrupt, a.Flags)
}

func TestDeliveryWithoutACausalLinkIsMatchedByMessageID(t *testing.T) {
	s := newTrace("S1", "S2")
	m := s.send(0, 1, accept)
	s.send(0, 1, accept)
	end := s.deliver(m)
	s.Records[end].Cause = 0
	_, a := layOutArrow(s, m)
	require.EqualValues(t, end, a.End)
}

func TestArrowColourIdentifiesTheBallotOwner(t *testing.T) {
	s := newTrace("P1", "P2", "A1", "C1")
	v := s.value("red")
	r := s.send(3, 0, request, v)
	q := s.send(0, 2, prepare, s.ballot(10))
	p := s.send(2, 0, promise, s.ballot(10))
	q2 := s.send(1, 2, prepare, s.ballot(11))
	n := s.send(2, 0, nack, s.ballot(10), s.priorVote(11, ""))
	bare := s.send(2, 0, reply)
	shown := s.send(2, 3, reply, s.withState("other", "red"))
	owners := map[int]trace.Node{r: 3, q: 0, p: 0, q2: 1, n: 0, bare: trace.NoNode, shown: 3}
	for sent, owner := range owners {
		_, a := layOutArrow(s, sent)
		require.EqualValues(t, owner, a.Owner, "record %d", sent)
		require.Equal(t, owner == trace.NoNode, a.Hue == 0)
	}
	_, one := layOutArrow(s, q)
	_, two := layOutArrow(s, q2)
	require.NotEqual(t, one.Hue, two.Hue)
}

func TestSafetyViolationSymbolGetsNoNodeColor(t *testing.T) {
	s := newTrace("A1")
	s.event(trace.Violation, 0, s.value("A1 breaks its promise"))
	var d Diagram
	d.Layout(s.Log, nil)
	require.Len(t, d.Marks, 1)
	require.Zero(t, d.Marks[0].Hue)
}

// Two proposers may pick the same ballot number (scenario E-30). A message with that number then
// belongs to the proposer that sends or receives it.
func TestArrowOwnerIsCorrectWhenTwoProposersShareABallotNumber(t *testing.T) {
	s := newTrace("u1", "u2", "s1")
	s.note(trace.Round, 0, s.ballot(1))
	s.note(trace.Round, 1, s.ballot(1))
	one := s.send(0, 2, prepare, s.ballot(1))
	two := s.send(2, 1, promise, s.ballot(1))
	_, a := layOutArrow(s, one)
	require.EqualValues(t, 0, a.Owner)
	_, a = layOutArrow(s, two)
	require.EqualValues(t, 1, a.Owner)
}

func TestMessageKindsHaveDistinctArrowStyles(t *testing.T) {
	kinds := slices.Clone(paxosKinds)
	for len(kinds) < int(numDashPatterns*numArrowheads) {
		kinds = append(kinds, "kind"+strconv.Itoa(len(kinds)))
	}
	kinds = append(kinds, make([]string, 300)...)
	seen := map[uint8]string{}
	for k, style := range appendArrowStyles(nil, kinds) {
		require.Less(t, style&15, numDashPatterns)
		require.Less(t, style>>4, numArrowheads)
		if k < int(numDashPatterns*numArrowheads) {
			require.Empty(t, seen[style], "%s", kinds[k])
		}
		seen[style] = kinds[k]
	}
}

func TestLabelsUseTheSelectedNotation(t *testing.T) {
	s := newTrace("S1", "S2")
	m := s.send(0, 1, promise, s.ballot(11), s.priorVote(trace.NoNumber, ""))
	z := s.send(0, 1, accepted, s.ballot(0), s.value("v"), func(r *trace.Record) { r.Slot = 3 })
	label := func(w *Words, i int) string { return string(AppendLabel(nil, s.Log, w, i)) }
	require.Equal(t, "R1(11, nil, nil)", label(karpNotation, m))
	require.Equal(t, "promise(11)", label(nil, m))
	bare := s.send(0, 1, accepted, s.ballot(1)) // carries no value, as in scenario M-55
	require.Equal(t, "R2(1)", label(karpNotation, bare),
		"it does not say that nothing was accepted")
	require.Equal(t, "accepted(0, v, 3)", label(nil, z))
	require.Equal(t, "accepted", label(&Words{Kinds: make([]KindWords, 8)}, z))
	require.Equal(t, "accepted(0, v, 3)", label(&Words{}, z), "a kind without words")
	s.Records[m].Type = 99
	require.Equal(t, "message", label(karpNotation, m))
	for _, name := range []string{"n", "v", "n_a", "v_a", "seq", "max", "state"} {
		f, ok := FieldOf(name)
		require.True(t, ok)
		require.Equal(t, name, messageFieldNames[f])
	}
	_, ok := FieldOf("")
	require.False(t, ok)
}

func TestBatchLabelShowsOneValueAndCountsTheRest(t *testing.T) {
	s := newTrace("S1", "S2")
	batch := s.send(0, 1, accept, s.value("e725"))
	s.Log.Records[batch].Note = s.Log.Names.OfFact(trace.Fact{Kind: trace.Batch, Amount: 5})
	require.Equal(t, "accept(e725 and 4 more)", string(AppendLabel(nil, s.Log, nil, batch)))
}

func TestPromiseOfChosenEntriesIsNotLabeledAsEmpty(t *testing.T) {
	s := newTrace("S1", "S2")
	m := s.send(0, 1, promise, s.ballot(11))
	words := *karpNotation
	words.Batches = map[uint32]trace.Entries{
		s.Records[m].Message: {Names: []string{"A"}, Chosen: true},
	}
	require.Equal(t, "R1(11, chosen, A)", string(AppendLabel(nil, s.Log, &words, m)))
}

func TestLongLabelIsTruncatedAtACharacterBoundary(t *testing.T) {
	s := newTrace("S1", "S2")
	for _, v := range []string{strings.Repeat("ä", 200), strings.Repeat("\xff", 200)} {
		m := s.send(0, 1, request, s.value(v))
		d, a := layOutArrow(s, m)
		text := []rune(d.Labels.Text(trace.Value(a.Label)))
		require.Len(t, text, maxLabelRunes)
		require.Equal(t, '…', text[maxLabelRunes-1])
	}
}
