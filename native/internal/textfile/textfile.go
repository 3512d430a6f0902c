// Package textfile turns the files that people save into UTF-8 text.
//
// A file is UTF-8, unless it begins with the byte order mark of UTF-16. The mark is dropped, and
// nothing is guessed. Passwords and stored values are bytes, and must not pass through this package.
package textfile

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// newDecoder returns a decoder that leaves invalid UTF-8 as it is, so that Check can report it.
func newDecoder() transform.Transformer { return unicode.BOMOverride(transform.Nop) }

// NewReader decodes a file as it is read. It refuses nothing, so pass the text to [Check].
func NewReader(file io.Reader) io.Reader { return transform.NewReader(file, newDecoder()) }

// ToUTF8 decodes a file, and refuses nothing. It is for formats in which only ASCII matters.
func ToUTF8(file []byte) []byte {
	text, _, _ := transform.Bytes(newDecoder(), file) // the decoder has no errors
	return text
}

// Read returns the text of a file, as [Decode] does.
func Read(name string) ([]byte, error) {
	file, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	return Decode(name, file)
}

// Decode returns the text of a file, or an error with the name, the line and the cause. An error
// never quotes the file, which may hold a secret.
func Decode(name string, file []byte) ([]byte, error) {
	text := ToUTF8(file)
	if err := Check(name, text); err != nil {
		return nil, err
	}

	// The decoder puts U+FFFD in place of broken UTF-16, but the author may also have written it.
	if at := bytes.IndexRune(text, utf8.RuneError); at >= 0 && !isLossless(file, text) {
		return nil, errorAt(name, text, at, "invalid UTF-16")
	}
	return text, nil
}

// isLossless reports whether decoding a file to text has replaced nothing.
func isLossless(file, text []byte) bool {
	for _, order := range []unicode.Endianness{unicode.LittleEndian, unicode.BigEndian} {
		encoded, err := unicode.UTF16(order, unicode.UseBOM).NewEncoder().Bytes(text)
		if err == nil && bytes.Equal(encoded, file) {
			return true
		}
	}
	return utf8.Valid(file)
}

// Check returns an error if decoded text is not UTF-8.
func Check(name string, text []byte) error {
	// UTF-16 without a mark can be valid UTF-8, but each of its ASCII characters has a zero byte.
	// Later zeros are left to the parser, because a crash can leave them in a usable trace.
	const startBytes = 64
	if at := bytes.IndexByte(text[:min(len(text), startBytes)], 0); at >= 0 {
		return errorAt(name, text, at,
			"this is not text, or it is UTF-16 without a byte order mark: it contains zero bytes")
	}

	if !utf8.Valid(text) {
		at := 0
		for line := range bytes.Lines(text) {
			if !utf8.Valid(line) {
				break
			}
			at += len(line)
		}
		return errorAt(name, text, at, "invalid UTF-8")
	}
	return nil
}

func errorAt(name string, text []byte, offset int, problem string) error {
	return fmt.Errorf("%s:%d: %s; save the file with the UTF-8 encoding",
		name, LineAt(text, offset), problem)
}

// LineAt returns the number of the line that contains an offset, counted from 1.
func LineAt(text []byte, offset int) int {
	return 1 + bytes.Count(text[:offset], []byte("\n"))
}
