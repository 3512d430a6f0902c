package syntax

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

// Decode checks that a text is UTF-8, and gives it "\n" line endings. A text that needs no
// conversion is returned unchanged. The error is an *Error with the position of the first invalid
// byte.
func Decode(text string) (string, error) {
	plain, err := plainText(text)
	if err != nil {
		return "", err
	}
	return plain, nil
}

func plainText(text string) (string, *Error) {
	// A caller's text may begin with a mark, because os.ReadFile and Node's readFileSync keep it.
	text = strings.TrimPrefix(text, "\ufeff")
	text = strings.TrimSuffix(text, "\x1a") // old editors mark the end of a file with Ctrl-Z
	if strings.IndexByte(text, '\r') >= 0 {
		text = newlineNormalizer.Replace(text)
	}
	if at := strings.IndexByte(text, 0); at >= 0 {
		return "", &Error{
			Pos:     endOfTextPos(text[:at]),
			Problem: "this is not text, or it is UTF-16 without a byte order mark: it contains zero bytes",
			Wanted:  "a file saved as UTF-8",
			Topic:   "recordings",
		}
	}
	if !utf8.ValidString(text) {
		return "", invalidUTF8Error(text)
	}
	return text, nil
}

// A lone carriage return also ends a line. Otherwise a file from classic Mac OS would be parsed as
// one long title.
var newlineNormalizer = strings.NewReplacer("\r\n", "\n", "\r", "\n")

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
