package syntax

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBandwidthKeywordIsAValidNodeName(t *testing.T) {
	s := expandRun(t, "servers S1 bandwidth\nlink S1 -> bandwidth delay 5ms\n"+
		"link bandwidth -> S1 bandwidth 3kbit loss 2%\n"+
		"link S1 <-> bandwidth bandwidth 1gbit\n", 0, 0)
	l := s.Header.Links
	require.Equal(t, words("bandwidth"), l[0].To)
	require.Zero(t, l[0].Bandwidth)
	require.Equal(t, words("bandwidth"), l[1].From)
	require.Equal(t, Bits(3000), l[1].Bandwidth)
	require.Equal(t, words("bandwidth"), l[2].To)
	require.Equal(t, Bits(1e9), l[2].Bandwidth)
}

func TestOperatorInPlaceOfACommandSizeIsAnError(t *testing.T) {
	_, err := Parse("", "protocol paxos\nclients C1\nC1 sends m1 of ->\n", nil)
	var errs Errors
	require.ErrorAs(t, err, &errs)
	require.Equal(t, Pos{3, 16}, errs[0].Pos)
}
