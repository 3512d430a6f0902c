package fuzz

// prng is a SplitMix64 pseudo-random number generator. The fuzzer has its own generator, because
// a change to Go's would change the plan of every seed.
type prng struct{ state uint64 }

func (p *prng) next() uint64 {
	p.state += 0x9e3779b97f4a7c15
	return splitMix64(p.state)
}

// splitMix64 is the output function of SplitMix64.
func splitMix64(z uint64) uint64 {
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// intN returns a number in [0, n). n must be positive.
func (p *prng) intN(n int) int { return int(p.next() % uint64(n)) }

// between returns a number in [lo, hi].
func (p *prng) between(lo, hi int) int { return lo + p.intN(hi-lo+1) }

// oneIn returns true with probability 1/n.
func (p *prng) oneIn(n int) bool { return p.intN(n) == 0 }

// pick returns one of the choices.
func pick[T any](c *prng, choices ...T) T { return choices[c.intN(len(choices))] }

// shuffle puts s in a random order.
func shuffle[T any](c *prng, s []T) {
	for i := len(s) - 1; i > 0; i-- {
		j := c.intN(i + 1)
		s[i], s[j] = s[j], s[i]
	}
}
