package explore

import (
	"math/rand"
	"testing"

	"github.com/stretchr/testify/require"
)

// However the unused bits are distributed, the fields are wide enough, do not overlap, and need no
// more words than before the distribution.
func TestStateBitFieldsAreWideEnoughAndDisjoint(t *testing.T) {
	rng := rand.New(rand.NewSource(7))
	for range 20_000 {
		l := layout{locals: make([]bitField, 1+rng.Intn(6)), begun: make([]bitField, rng.Intn(60))}
		l.eachField(func(p *bitField) { p.width = uint(rng.Intn(3)) })
		var numbers []int
		grow := func(p *bitField) {
			p.width, numbers = 4, append(numbers, 1+rng.Intn(1<<rng.Intn(31)))
			if n := numbers[len(numbers)-1]; p.tooNarrow(n) {
				p.widenFor(n)
			}
		}
		for i := range l.locals {
			grow(&l.locals[i])
		}
		grow(&l.history)
		l.packFields()
		head := l.headWords
		l.arrange()
		require.Equal(t, head, l.headWords)
		used := make([]uint64, l.headWords)
		l.eachField(func(p *bitField) {
			mask := (uint64(1)<<p.width - 1) << p.shift
			require.LessOrEqual(t, p.shift+p.width, uint(64))
			require.True(t, p.width == 0 || used[p.word]&mask == 0)
			if p.width > 0 {
				used[p.word] |= mask
			}
		})
		for i := range l.locals {
			require.False(t, l.locals[i].tooNarrow(numbers[i]))
		}
		require.False(t, l.history.tooNarrow(numbers[len(l.locals)]))
	}
}
