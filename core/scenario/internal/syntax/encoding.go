package syntax

import (
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Decode converts a text to UTF-8 without a byte-order mark and with "\n" line endings. It accepts
// UTF-16 in either byte order, with or without a byte-order mark, and "\r" or "\r\n" line endings.
// A text that needs no conversion is returned unchanged. The error is an *Error with the position
// of the first invalid byte.
func Decode(text string) (string, error) {
	plain, err := decodeToUTF8(text)
	if err != nil {
		return "", err
	}
	return plain, nil
}

func decodeToUTF8(text string) (string, *Error) {
	order, marked := detectUTF16ByteOrder(text)
	if order != 0 {
		var err *Error
		if text, err = fromUTF16(text[marked:], order); err != nil {
			return "", err
		}
	}
	text = strings.TrimPrefix(text, "\ufeff")
	text = strings.TrimSuffix(text, "\x1a") // old editors mark the end of a file with Ctrl-Z
	if strings.IndexByte(text, '\r') >= 0 {
		text = newlineNormalizer.Replace(text)
	}
	if !utf8.ValidString(text) {
		return "", invalidUTF8Error(text)
	}
	return text, nil
}

// A lone carriage return also ends a line. Otherwise a file from classic Mac OS would be parsed as
// one long title.
var newlineNormalizer = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// detectUTF16ByteOrder returns the byte order of a UTF-16 text: 'l' for little-endian, 'b' for
// big-endian, or 0 if the text is not UTF-16. marked is the length of its byte-order mark.
func detectUTF16ByteOrder(text string) (order byte, marked int) {
	switch {
	case strings.HasPrefix(text, "\xff\xfe"):
		return 'l', 2
	case strings.HasPrefix(text, "\xfe\xff"):
		return 'b', 2
	}
	// Keywords are ASCII, so in UTF-16 every other byte is zero.
	var zeros [2]int
	head := text[:min(len(text), 512)]
	for i := range len(head) {
		if head[i] == 0 {
			zeros[i%2]++
		}
	}
	switch few := len(head) / 8; {
	case zeros[1] > few && zeros[0] == 0:
		return 'l', 0
	case zeros[0] > few && zeros[1] == 0:
		return 'b', 0
	}
	return 0, 0
}

// fromUTF16 converts text from UTF-16 to UTF-8.
func fromUTF16(text string, order byte) (string, *Error) {
	if len(text)/2 > MaxTextBytes { // each pair of bytes becomes one byte or more
		return "", textTooLongError(len(text) / 2)
	}
	if len(text)%2 == 1 && (text[len(text)-1] == '\n' || text[len(text)-1] == 0) {
		// another program appended a one-byte newline, or cut a newline in half
		text = text[:len(text)-1]
	}

	low, high := 0, 1
	if order == 'b' {
		low, high = 1, 0
	}

	plain := make([]byte, 0, len(text)/2)
	for i := 0; i < len(text); i += 2 {
		if i+1 == len(text) {
			return "", truncatedUTF16Error(plain)
		}
		r := rune(text[i+low]) | rune(text[i+high])<<8
		if utf16.IsSurrogate(r) {
			i += 2
			if i+1 >= len(text) {
				return "", truncatedUTF16Error(plain)
			}
			r = utf16.DecodeRune(r, rune(text[i+low])|rune(text[i+high])<<8)
			if r == utf8.RuneError {
				return "", truncatedUTF16Error(plain)
			}
		}
		plain = utf8.AppendRune(plain, r)
	}
	return string(plain), nil
}

func truncatedUTF16Error(before []byte) *Error {
	return &Error{
		Pos:     endOfTextPos(string(before)),
		Problem: "the text is UTF-16, and ends in the middle of a character",
		Wanted:  "UTF-8",
	}
}

func textTooLongError(bytes int) *Error {
	return &Error{
		Pos:     Pos{1, 1},
		Problem: "the text has " + strconv.Itoa(bytes) + " bytes",
		Wanted:  "at most " + strconv.Itoa(MaxTextBytes),
	}
}

// invalidUTF8Error returns an error that points at the first byte that is not valid UTF-8. It does
// not try to convert the text, because the bytes do not identify the code page.
func invalidUTF8Error(text string) *Error {
	at := 0
	for at < len(text) {
		r, size := utf8.DecodeRuneInString(text[at:])
		if r == utf8.RuneError && size <= 1 {
			break
		}
		at += size
	}

	if strings.IndexByte(text, 0) >= 0 {
		return &Error{
			Pos:     endOfTextPos(text[:at]),
			Problem: "this is not text: it contains zero bytes",
			Wanted:  "a scenario",
			Topic:   "recordings",
		}
	}

	const hex = "0123456789ABCDEF"
	b := text[at]
	return &Error{
		Pos: endOfTextPos(text[:at]),
		Problem: "the text is not UTF-8: the byte 0x" + string([]byte{hex[b>>4], hex[b&15]}) +
			" comes from an older encoding, such as Windows-1252",
		Wanted: "a file saved as UTF-8",
	}
}

// endOfTextPos returns the position just after the end of text.
func endOfTextPos(text string) Pos {
	line := strings.LastIndexByte(text, '\n') + 1
	return Pos{strings.Count(text, "\n") + 1, utf8.RuneCountInString(text[line:]) + 1}
}
