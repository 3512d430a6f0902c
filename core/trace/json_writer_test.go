package trace

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestJSONWriterPlacesCommasWithoutAllocating(t *testing.T) {
	buf := append(make([]byte, 0, 128), "x="...)
	require.Zero(t, testing.AllocsPerRun(1, func() {
		w := JSONWriter{Buf: buf[:2]}
		w.Open("", '{')
		w.Strings("none", nil)
		w.Open("list", '[')
		w.Strings("", []string{"", `"`})
		w.Int("", -1)
		w.Uint("", math.MaxUint64)
		w.Close(']')
		w.Bool("ok", false)
		w.Close('}')
		buf = w.Buf
	}))
	require.Equal(t, `x={"none":[],"list":[["","\""],-1,18446744073709551615],"ok":false}`,
		string(buf))
}
