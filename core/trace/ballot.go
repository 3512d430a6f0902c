package trace

import "strconv"

// A production node's ballots have three parts, written round.incarnation.node, where node is the
// ballot's owner. A record packs them into one negative number that is lower than any proposal
// number a protocol prints. For rounds below 2^29 its magnitude is less than 2^53, so JavaScript
// can represent it exactly.
const (
	ballotRoundShift = 24
	maxBallotRound   = 1<<39 - 1

	// PartsFrom is the highest number that encodes a ballot of the form round.incarnation.node.
	PartsFrom = -1 << ballotRoundShift
)

// Parts packs a ballot of the form round.incarnation.node into the single number that a record
// holds. The argument life is the incarnation. Rounds start at 1, and Parts returns NoNumber if
// round is 0 or too large to encode.
func Parts(round uint64, life uint16, node uint8) int64 {
	if round == 0 || round > maxBallotRound {
		return NoNumber
	}
	return -int64(round<<ballotRoundShift | uint64(life)<<8 | uint64(node))
}

// OwnerOf returns the node that owns ballot n. ok is false unless n encodes a ballot of the form
// round.incarnation.node.
func OwnerOf(n int64) (node uint8, ok bool) {
	return uint8(-n), n <= PartsFrom && n != NoNumber
}

// AppendBallot appends the text form of a proposal number. It appends nothing for NoNumber.
func AppendBallot(dst []byte, n int64) []byte {
	node, ok := OwnerOf(n)
	switch {
	case n == NoNumber:
		return dst
	case !ok:
		return strconv.AppendInt(dst, n, 10)
	}
	dst = strconv.AppendInt(dst, -n>>ballotRoundShift, 10)
	dst = strconv.AppendInt(append(dst, '.'), -n>>8&0xffff, 10)
	return strconv.AppendInt(append(dst, '.'), int64(node), 10)
}

// parseBallot parses the output of AppendBallot. It returns NoNumber if text is invalid.
func parseBallot(text []byte) int64 {
	var parts [3]int64
	k := 0
	start := 0
	for i := range text {
		if text[i] == '.' && k < 2 {
			parts[k] = parseInteger(text[start:i], -1)
			k++
			start = i + 1
		}
	}
	last := parseInteger(text[start:], NoNumber)
	if k == 0 && last > PartsFrom {
		return last
	}
	if k != 2 || parts[0] < 0 || parts[1]>>16 != 0 || last>>8 != 0 {
		return NoNumber
	}
	return Parts(uint64(parts[0]), uint16(parts[1]), uint8(last))
}
