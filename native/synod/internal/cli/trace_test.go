package cli

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/flight"
)

func TestSenderIsToldOfAddressesPathsAndKeys(t *testing.T) {
	text, err := os.ReadFile("testdata/sensitive.json")
	require.NoError(t, err)
	var examples []struct{ Note, Value, Holds string }
	require.NoError(t, json.Unmarshal(text, &examples))

	for _, example := range examples {
		log := new(trace.Log)
		x := trace.New(trace.Note, trace.NoNode)
		x.Note = log.Names.Of(example.Note)
		x.Value = log.Names.Of(example.Value)
		log.Append(x)
		notice := SensitiveNotice(SensitiveContents(log))
		if example.Holds == "" {
			require.Empty(t, notice, example)
		} else {
			require.Contains(t, notice, "holds "+example.Holds+", so", example)
		}
	}
}

func TestPrintedAccountCannotControlTheTerminal(t *testing.T) {
	var out strings.Builder
	PrintAccount(&out, []flight.Line{{Clock: "10:09:24.0", Text: "a\x1b[2J\nb\u202ec"}})
	require.Equal(t, "What happened:\n  10:09:24.0  a [2J b c\n\n", out.String())
}
