package diagram

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSVGDrawsAValueInTheColorThatItNames(t *testing.T) {
	s := newTrace("P1", "P2", "A1")
	s.deliver(s.send(0, 2, accept, s.ballot(1), s.value("Red")))
	s.lose(s.send(0, 2, prepare, s.ballot(1)))
	svg := string(drawSVG(s, nil, nil))
	require.Regexp(t, `class="t o8"[^>]*>[^<]*Red`, svg)
	require.Contains(t, svg, ".o8{color:"+darkColors.failure)
	require.NotRegexp(t, `class="[^"]*o[1-7]|ballot of`, svg)

	s.now = 50_000
	s.deliver(s.send(1, 2, accept, s.ballot(2), s.value("blue")))
	require.Regexp(t, `class="t o1"[^>]*>[^<]*blue`, string(drawSVG(s, nil, nil)))
}

func TestSVGKeepsTheColorsOfNodesForOtherValues(t *testing.T) {
	for _, value := range []string{"bored", "x=red", "red-2"} {
		s := newTrace("P1", "A1")
		s.note("red", 0)
		s.deliver(s.send(0, 1, accept, s.ballot(1), s.value(value)))
		require.Contains(t, string(drawSVG(s, nil, nil)), "ballot of P1", value)
	}
}
