package syntax

import (
	"strings"
)

// Bits is a bandwidth in bits per second.
type Bits int64

// MaxCommandBytes is the largest command size that a step may declare.
const MaxCommandBytes = 1 << 20

// parseBitRate parses a whole number of `kbit`, `mbit` or `gbit`, above 0 and at most 1000gbit.
func parseBitRate(w string) (Bits, bool) {
	for i, unit := range [...]string{"kbit", "mbit", "gbit"} {
		if digits, found := strings.CutSuffix(w, unit); found {
			n, ok := parseCount(digits)
			scale := [...]uint64{1e3, 1e6, 1e9}[i]
			return Bits(n * scale), ok && n > 0 && n <= 1e12/scale
		}
	}
	return 0, false
}

// parseByteSize parses a whole number of `B`, `KiB` or `MiB`, above 0 and at most MaxCommandBytes.
func parseByteSize(w string) (int, bool) {
	digits := strings.TrimSuffix(w, "B")
	shift := 0
	if kib, found := strings.CutSuffix(digits, "Ki"); found {
		digits = kib
		shift = 10
	} else if mib, found := strings.CutSuffix(digits, "Mi"); found {
		digits = mib
		shift = 20
	}
	n, ok := parseCount(digits)
	return int(n) << shift, ok && n > 0 && n <= MaxCommandBytes>>shift && digits != w
}

// parseBandwidth parses a bandwidth such as `40mbit`.
func (p *lineParser) parseBandwidth() Bits {
	b, ok := parseBitRate(p.peekWord())
	if !ok {
		p.failUnexpected("a bandwidth per second in kbit, mbit or gbit, like `40mbit`", nil)
		return 0
	}
	p.cursor++
	return b
}

// atBandwidthSetting reports whether a setting such as `bandwidth 40mbit` comes next. If no amount
// follows, the word `bandwidth` is a node name.
func (p *lineParser) atBandwidthSetting() bool {
	w := p.peekAhead(1)
	return p.nextIs("bandwidth") && w != "" && '0' <= w[0] && w[0] <= '9' && !isDigits(w)
}

// cutTrailingSizeClause removes a trailing size such as `of 4KiB` from commands, and returns the
// remaining commands and the size in bytes, or 0. Since `of` is also a valid command, it is a
// keyword only if a size follows.
func (p *lineParser) cutTrailingSizeClause(commands []Command) ([]Command, int) {
	n := len(commands) - 2
	if p.err != nil || n < 1 || commands[n].Text != "of" {
		return commands, 0
	}
	w := commands[n+1].Text
	bytes, ok := parseByteSize(w)
	switch {
	case ok:
		return commands[:n], bytes
	case '0' <= w[0] && w[0] <= '9' && w[len(w)-1] == 'B':
		p.failAt(p.lastPos(), "`"+w+"` is not a valid command size",
			"a whole number of B, KiB or MiB, at most 1MiB")
	}
	return commands, 0
}
