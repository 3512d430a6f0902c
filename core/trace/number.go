package trace

// toPlainInteger rewrites a number such as 10.0 or 1e3, as spreadsheet and data tools write
// it, in plain digits. whole is false if a fraction was dropped. If the number is too large, it
// returns nil and false. Any other text is returned unchanged.
func toPlainInteger(text []byte) (plain []byte, whole bool) {
	point := -1
	end := 0
	for ; end < len(text); end++ {
		if c := text[end]; c == '.' && point < 0 && end > 0 {
			point = end
		} else if !isDigit(c) && (c != '-' || end > 0) {
			break
		}
	}

	exponent := int64(0)
	if rest := text[end:]; len(rest) > 1 && rest[0]|0x20 == 'e' && end > 0 {
		rest = rest[1:]
		if rest[0] == '+' {
			rest = rest[1:]
		}
		exponent = max(parseInteger(rest, maxInt64Digits+1), -maxInt64Digits)
	} else if len(rest) > 0 || point < 0 {
		return text, true
	}
	if exponent > maxInt64Digits {
		return nil, false
	}

	fraction := text[end:end]
	if point >= 0 {
		fraction = text[point+1 : end]
		end = point
	}
	sign := 0
	if text[0] == '-' {
		sign = 1
	}

	const zeros = "0000000000000000000"
	digits := append(append(append([]byte(zeros+"0"), text[sign:end]...), fraction...), zeros...)
	cut := len(zeros) + 1 + end - sign + int(exponent)
	if parseInteger(digits[:cut], -1) < 0 {
		return nil, false
	}

	whole = true
	for _, c := range digits[cut:] {
		whole = whole && c == '0'
	}
	return append(text[:sign:sign], digits[:cut]...), whole
}

// maxInt64Digits is how many digits an int64 has.
const maxInt64Digits = 19
