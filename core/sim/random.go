package sim

// Each random number in a simulation is a pure function of the seed and a key, rather than the next
// value of a stream. A draw for one purpose therefore never depends on how many other draws came
// before it. The scenario language specifies a test vector for this function, which the tests
// check.

// Purpose identifies the use of a random draw.
type Purpose uint64

// The purposes that the scenario language defines, each with the three numbers that key its draws.
const (
	randomKeyMessageDelay    Purpose = 1 + iota // message delay: sender, receiver, message count
	randomKeyMessageLoss                        // message loss: same key
	randomKeyDuplication                        // message duplication: same key
	randomKeyDuplicateDelay                     // delay of a duplicate: same key
	randomKeyTimerDuration                      // timer duration: node, timer, times set
	randomKeyProtocolDefined                    // a protocol's own draw: node, topic, draw count
)

// splitMix64 is the output function of SplitMix64.
func splitMix64(z uint64) uint64 {
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// keyedRandom returns the pseudo-random number for purpose p and the key (a, b, k).
func keyedRandom(seed uint64, p Purpose, a, b, k uint64) uint64 {
	h := seed
	for _, x := range [4]uint64{uint64(p), a, b, k} {
		// Add the increment of SplitMix64, because splitMix64(0) is 0.
		h = splitMix64(h + 0x9e3779b97f4a7c15 + x)
	}
	return h
}

// Own returns a pseudo-random number for a protocol's own use. The result depends only on the
// arguments: the seed, the node, a number (what) that the protocol picks to identify the purpose,
// and a counter k.
func Own(seed uint64, self Node, what, k uint64) uint64 {
	return keyedRandom(seed, randomKeyProtocolDefined, uint64(self), what, k)
}

// In maps the random number h to a time within r.
func (r Range) In(h uint64) Micros {
	// Range{Lo: x} means exactly x. Its width would otherwise be negative.
	if r.Hi <= r.Lo {
		return r.Lo
	}
	return r.Lo + Micros(h%uint64(r.Hi-r.Lo+1))
}

// Share is a probability in millionths.
type Share uint32

// bernoulliTrial reports whether an event of probability s occurs, given the random number h.
func (s Share) bernoulliTrial(h uint64) bool { return h%1_000_000 < uint64(s) }
