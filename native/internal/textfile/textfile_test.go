package textfile

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

func TestEveryMarkedEncodingGivesTheSameText(t *testing.T) {
	const want = "é\r\n😀"
	for _, file := range []string{
		want,
		"\ufeff" + want,
		"\xff\xfe\xe9\x00\r\x00\n\x00\x3d\xd8\x00\xde",
		"\xfe\xff\x00\xe9\x00\r\x00\n\xd8\x3d\xde\x00",
	} {
		text, err := Decode("f", []byte(file))
		require.NoError(t, err, "%q", file)
		require.Equal(t, want, string(text))

		text, err = io.ReadAll(NewReader(iotest.OneByteReader(strings.NewReader(file))))
		require.NoError(t, err, "%q", file)
		require.Equal(t, want, string(text))
	}
}

func TestValidUTF16MayHoldTheReplacementCharacter(t *testing.T) {
	for _, file := range []string{"\xff\xfea\x00\xfd\xff", "\xfe\xff\x00a\xff\xfd"} {
		text, err := Decode("f", []byte(file))
		require.NoError(t, err, "%q", file)
		require.Equal(t, "a\ufffd", string(text))
	}
}

func TestUTF8IsNeverChanged(t *testing.T) {
	for _, file := range []string{"", "a", "a\ufeffb", "a\ufffdb", strings.Repeat("a", 64) + "\x00"} {
		text, err := Decode("f", []byte(file))
		require.NoError(t, err, "%q", file)
		require.Equal(t, file, string(text))
	}
}

func TestUnreadableFileIsRefusedWithItsLineAndCause(t *testing.T) {
	const unmarked = "f:1: this is not text, or it is UTF-16 without a byte order mark"
	for file, want := range map[string]string{
		"a\x00b\x00":                  unmarked,
		"\x00\xe9\x00b":               unmarked,
		"\ufffd\ncaf\xe9\n":           "f:2: invalid UTF-8",
		"\ufeffcaf\xe9":               "f:1: invalid UTF-8",
		"\xff\xfea\x00\n\x00b":        "f:2: invalid UTF-16",
		"\xff\xfe\x3d\xd8a\x00\n\x00": "f:1: invalid UTF-16",
	} {
		_, err := Decode("f", []byte(file))
		require.ErrorContains(t, err, want, "%q", file)
	}
}
