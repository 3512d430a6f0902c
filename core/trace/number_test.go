package trace

import (
	"math/big"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReaderAcceptsFloatNotationAndCountsInvalidNumbers(t *testing.T) {
	read := func(fields string) string {
		r := NewReader()
		r.Take([]byte(`{"event":0,"node":"A1","kind":"promise",` + fields + "}\n"))
		r.Finish()
		if r.Skipped > 0 {
			return "skipped"
		}
		return string(r.Log.AppendJSON(nil, 0))
	}
	want := read(`"at":1000,"ballot":10,"slot":25`)
	require.Contains(t, want, `"ballot":10`)
	require.Equal(t, want, read(`"at":1e3,"ballot":10.0,"slot":2.5E+1`))
	require.Equal(t, want, read(`"at":1000.4,"ballot":"10.00","slot":2500e-2`))
	require.Contains(t, read(`"ballot":"3.0.2"`), `"3.0.2"`)
	for _, wrong := range []string{`"ballot":10.5`, `"slot":1e-1`, `"at":1e30`, `"slot":9.9e19`} {
		require.Equal(t, "skipped", read(wrong), wrong)
	}
}

func FuzzPlainNumber(f *testing.F) {
	f.Add("-1.50e1")
	number := regexp.MustCompile(`^-?\d{1,9}(\.\d{1,9})?([eE][+-]?\d)?$`)
	f.Fuzz(func(t *testing.T, text string) {
		plain, whole := toPlainInteger([]byte(text))
		if number.MatchString(text) {
			want, _ := new(big.Rat).SetString(text)
			require.Equal(t, want.IsInt(), whole)
			require.Equal(t, new(big.Int).Quo(want.Num(), want.Denom()).Int64(),
				parseInteger(plain, 1))
		}
	})
}
