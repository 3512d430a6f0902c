package explore

import (
	"math/bits"
	"slices"
)

// layout describes the bit layout of a state. A state starts with the following fields, each only
// about as wide as it currently needs to be and none spanning two words. The set of messages
// follows, with one bit for each message.
//
//	locals   the ID of each actor's local state
//	history  the ID of the history
//	spare    the ID of the multiset of extra message copies; only with Bounds.Once
//	budgets  the crashes, restarts, losses, duplicates, timeouts and suspicions used so far
//	begun    the numbers or attempts started so far, if the messages do not show that
type layout struct {
	locals       []bitField
	history      bitField
	spareCopies  bitField
	budgets      [6]bitField
	begun        []bitField
	budgetLimits [6]int // the limit of each budget

	noFaults bool // all budgets are 0

	headWords int // words before the set of messages
	words     int // words in the set of messages
}

// bitField is the position of a bit field in a state.
type bitField struct {
	word  int
	shift uint
	width uint // in bits; a field of width 0 is always 0
}

func (p *bitField) get(state []uint64) uint32 {
	return uint32(state[p.word] >> p.shift & (1<<p.width - 1))
}

// put stores x in the bit field. It truncates a value that does not fit, which is safe because the
// search then widens the encoding before it stores any state.
func (p *bitField) put(state []uint64, x uint32) {
	mask := uint64(1)<<p.width - 1
	state[p.word] = state[p.word]&^(mask<<p.shift) | uint64(x)&mask<<p.shift
}

// init initializes the layout with narrow fields.
func (l *layout) init(s *Scene, actors int, begun []uint) {
	l.locals = make([]bitField, actors)
	for i := range l.locals {
		// 4 bits hold 16 local states. That is enough for a small search, and a large one widens
		// the field.
		l.locals[i].width = 4
	}
	l.history.width = 4
	if s.Once {
		l.spareCopies.width = 4
	}
	l.budgetLimits = s.budgets()
	l.noFaults = l.budgetLimits == [6]int{}
	for i, n := range l.budgetLimits {
		l.budgets[i].width = uint(bits.Len(uint(n)))
	}
	for _, width := range begun {
		l.begun = append(l.begun, bitField{width: width})
	}
	l.words = 1
	l.packFields()
}

// tooNarrow reports whether the field is too narrow for the given number of distinct values.
func (p *bitField) tooNarrow(numbers int) bool { return p.width != 0 && numbers > 1<<p.width }

// widenFor makes the field wide enough for twice the given number of distinct values.
func (p *bitField) widenFor(numbers int) {
	if p.width != 0 {
		p.width = uint(bits.Len(uint(numbers-1))) + 1
	}
}

// clone returns a deep copy of l.
func (l *layout) clone() layout {
	c := *l
	c.locals, c.begun = slices.Clone(l.locals), slices.Clone(l.begun)
	return c
}

// eachField calls visit for every field, always in the same order.
func (l *layout) eachField(visit func(p *bitField)) {
	for i := range l.locals {
		visit(&l.locals[i])
	}
	visit(&l.history)
	visit(&l.spareCopies)
	for i := range l.budgets {
		visit(&l.budgets[i])
	}
	for i := range l.begun {
		visit(&l.begun[i])
	}
}

// maxFieldBits is the maximum width of a field in bits, because IDs are uint32 values.
const maxFieldBits = 32

// arrange assigns positions to the fields. It distributes the unused bits among the fields that can
// grow, in proportion to their widths, so that the states rarely need to be rewritten.
func (l *layout) arrange() {
	spare, all := -l.packFields(), uint(0)
	grow := []*bitField{&l.history, &l.spareCopies}
	for i := range l.locals {
		grow = append(grow, &l.locals[i])
	}
	for _, p := range grow {
		all += p.width
	}
	head, narrow := l.headWords, l.clone()
	spare += 64 * uint(head)
	for _, p := range grow {
		p.width = min(p.width+p.width*spare/all, maxFieldBits)
	}
	// A field may not span two words, so the wider fields may need an extra word. In that case,
	// keep the narrow layout.
	if l.packFields(); l.headWords > head {
		*l = narrow
	}
}

// packFields assigns consecutive positions to the fields, and returns the sum of their widths.
func (l *layout) packFields() (used uint) {
	at := uint(0)
	l.eachField(func(p *bitField) {
		if at%64+p.width > 64 {
			at += 64 - at%64
		}
		if p.width > 0 {
			p.word, p.shift = int(at/64), at%64
		}
		at += p.width
		used += p.width
	})
	l.headWords = int(at+63) / 64
	return used
}

// rewriter returns a function that converts a state from layout old to layout l.
func (l *layout) rewriter(old *layout) func(out, state []uint64) {
	var from, to []bitField
	old.eachField(func(p *bitField) { from = append(from, *p) })
	l.eachField(func(p *bitField) { to = append(to, *p) })
	return func(out, state []uint64) {
		for i := range from {
			to[i].put(out, from[i].get(state))
		}
		copy(l.messages(out), old.messages(state))
	}
}

// Words implements Model.
func (l *layout) Words() int { return l.headWords + l.words }

// messages returns the set of messages of a state.
func (l *layout) messages(state []uint64) []uint64 { return state[l.headWords:] }

// maxRestarts returns the maximum number of restarts that the bounds allow.
func (b *Bounds) maxRestarts() int {
	if b.Stay {
		return 0
	}
	return max(b.Crashes, b.Restarts)
}

func (b *Bounds) budgets() [6]int {
	return [...]int{b.Crashes, b.Restarts, b.Losses, b.Duplicates, b.Timeouts,
		b.Suspicions}
}
