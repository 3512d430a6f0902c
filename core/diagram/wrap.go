package diagram

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// wrap breaks text into lines that are at most px wide, as textWidth estimates them. It breaks
// inside a word only if that word does not fit on a line of its own.
func wrap(text string, px int32) (lines []string) {
	for text != "" {
		end := firstLineEnd(text, px)
		lines = append(lines, strings.TrimRight(text[:end], " "))
		text = strings.TrimLeft(text[end:], " ")
	}
	return lines
}

// firstLineEnd returns the length in bytes of the first line of text. That line has at least one
// character, even if it is too wide.
func firstLineEnd(text string, px int32) int {
	var tenths int32
	var previous rune
	wordStart := 0
	letterStart := 0
	for i, r := range text {
		if !isAttached(previous, r) {
			letterStart = i
			if mayBreakBetween(previous, r) {
				wordStart = i
			}
		}
		previous = r

		tenths += runeWidth(r)
		// A space at the end of a line is dropped, so it needs no room.
		if tenths <= 10*px || r == ' ' {
			continue
		}
		switch {
		case wordStart > 0:
			return wordStart
		case letterStart > 0:
			return letterStart
		case i > 0: // a single letter has more accents than fit on a line
			return i
		}
	}
	return len(text)
}

// isAttached reports whether r is drawn as a part of the previous character, as an accent or a part
// of an emoji is.
func isAttached(previous, r rune) bool {
	if previous < utf8.RuneSelf && r < utf8.RuneSelf {
		return false
	}
	const zeroWidthJoiner = '\u200d'
	isSkinTone := r >= 0x1f3fb && r <= 0x1f3ff
	return unicode.IsMark(r) || isSkinTone || r == zeroWidthJoiner || previous == zeroWidthJoiner
}

// mayBreakBetween reports whether a line may end between two characters.
func mayBreakBetween(previous, r rune) bool {
	if previous == ' ' {
		return true
	}
	// Chinese and Japanese have no spaces, but keep punctuation beside its text.
	return (isChineseOrJapanese(previous) || isChineseOrJapanese(r)) &&
		!strings.ContainsRune(".,;:!?)、。，；：！？）」』ー", r) && !strings.ContainsRune("(（「『", previous)
}

func isChineseOrJapanese(r rune) bool {
	return (r >= 0x3000 && r <= 0x9fff) || (r >= 0xff00 && r <= 0xff60)
}
