package webpage

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/textfile"
)

// sampleFile is a file, with the fragment that it holds or the name of its error.
type sampleFile struct{ Name, File, Want string }

func sampleFiles(t testing.TB) (samples []sampleFile) {
	require.NoError(t, json.Unmarshal(testenv.ReadFile(t, "testdata/files.json"), &samples))
	return samples
}

func TestFileGivesTheSameResultInEveryEncoding(t *testing.T) {
	errorsByName := map[string]error{
		"not HTML":   ErrNotHTML,
		"not saved":  ErrNotSaved,
		"start page": ErrStartPage,
	}
	encodings := []encoding.Encoding{
		unicode.UTF8,
		unicode.UTF8BOM,
		unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
		unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	}
	for _, sample := range sampleFiles(t) {
		for _, e := range encodings {
			file, err := e.NewEncoder().String(strings.ReplaceAll(sample.File, "\n", "\r\n"))
			require.NoError(t, err)

			// The caller may cut a file in the middle of a character.
			fragment, err := ReadFragment(textfile.ToUTF8([]byte(file + "\xc3")))
			require.ErrorIs(t, err, errorsByName[sample.Want], "%s in %s", sample.Name, e)
			if err == nil {
				require.Equal(t, sample.Want, fragment, "%s in %s", sample.Name, e)
			}
		}
	}
}

func FuzzReadFragment(f *testing.F) {
	for _, sample := range sampleFiles(f) {
		f.Add([]byte(sample.File))
	}
	site := siteWith(`<html><meta name="fragment" content="{{fragment}}">`)
	f.Fuzz(func(t *testing.T, file []byte) {
		fragment, err := ReadFragment(file)
		if err != nil {
			return
		}
		saved, err := (&Page{Fragment: fragment}).HTML(site)
		require.NoError(t, err)
		again, err := ReadFragment([]byte(saved))
		require.NoError(t, err)
		require.Equal(t, fragment, again)
	})
}
