package placement

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
)

func TestLinkStallsIfTwoOfEightPingsAreFarTooLate(t *testing.T) {
	for name, c := range map[string]struct {
		pingsMS  []paxos.Time
		election time.Duration
		stalls   bool
	}{
		"two lost packets": {[]paxos.Time{1, 205, 2, 1, 2, 410, 1, 2}, time.Second, true},
		"one lost packet":  {[]paxos.Time{1, 205, 2, 1, 2, 3, 1, 2}, time.Second, false},
		"too few pings":    {[]paxos.Time{1, 205, 2, 410, 1}, time.Second, false},
		"the fault is over": {
			[]paxos.Time{1, 205, 410, 1, 2, 1, 2, 1, 2, 1}, time.Second, false},
		"a queue has drained": {
			[]paxos.Time{600, 610, 590, 300, 1, 2, 1, 2}, time.Second, false},
		"a long link with jitter": {
			[]paxos.Time{60, 250, 130, 160, 240, 110, 190, 170}, time.Second, false},
		"a long link with loss": {
			[]paxos.Time{160, 530, 161, 160, 162, 540, 160, 161}, time.Second, true},
		"a short election timeout": {
			[]paxos.Time{1, 60, 2, 1, 2, 70, 1, 2}, 100 * time.Millisecond, false},
		"a long election timeout": {
			[]paxos.Time{1, 205, 2, 1, 2, 410, 1, 2}, 5 * time.Second, false},
	} {
		var m JitterMeter
		for i, ms := range c.pingsMS {
			for _, delay := range []time.Duration{0, time.Second / 2} { // each is reported twice
				now := time.Duration(i)*time.Second + delay
				m.Observe(paxos.Time(now), ms*paxos.Time(time.Millisecond))
			}
		}
		require.Equal(t, c.stalls, m.Stalls(c.election), name)
	}
}
