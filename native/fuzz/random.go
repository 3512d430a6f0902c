package fuzz

// random is a SplitMix64 pseudo-random number generator. The fuzzer has its own generator, because
// a change to Go's would change the plan of every seed.
type random struct{ state uint64 }

func (c *random) next() uint64 {
	c.state += 0x9e3779b97f4a7c15
	return mix(c.state)
}

// mix is the output function of SplitMix64.
func mix(z uint64) uint64 {
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// below returns a number in [0, n). n must be positive.
func (c *random) below(n int) int { return int(c.next() % uint64(n)) }

// within returns a number in [lo, hi].
func (c *random) within(lo, hi int) int { return lo + c.below(hi-lo+1) }

// oneIn returns true with probability 1/n.
func (c *random) oneIn(n int) bool { return c.below(n) == 0 }

// pick returns one of the choices.
func pick[T any](c *random, choices ...T) T { return choices[c.below(len(choices))] }

// shuffle puts s in a random order.
func shuffle[T any](c *random, s []T) {
	for i := len(s) - 1; i > 0; i-- {
		j := c.below(i + 1)
		s[i], s[j] = s[j], s[i]
	}
}
