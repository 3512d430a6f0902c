package base

import (
	"time"

	"github.com/synodlab/synod/native/wire"
)

// ScaleTimeout adapts a wait for other nodes to the speed of a cluster's network. The wait must
// suit the default election timeout of one second. Operators raise that timeout for slow links, and
// the wait then grows in proportion. It never shrinks.
func ScaleTimeout(wait, election time.Duration) time.Duration {
	return max(wait, time.Duration(float64(wait)*election.Seconds()))
}

// ScaleTimeout calls the function ScaleTimeout with this node's election timeout.
func (c *Config) ScaleTimeout(wait time.Duration) time.Duration {
	return ScaleTimeout(wait, c.Election)
}

// LeaderWait returns how long a request waits for a leader at this node.
func (c *Config) LeaderWait() time.Duration { return c.ScaleTimeout(LeaderWait) }

// LinkTimeout returns how long a connection may take to open, or to answer a ping. Opening one
// takes up to four round trips, and an election timeout is longer than two.
func (c *Config) LinkTimeout() time.Duration { return max(wire.DefaultTimeout, 3*c.Election) }

// MaxGoodRoundTrip returns the round-trip time above which a link counts as slow.
func (c *Config) MaxGoodRoundTrip() time.Duration { return c.Election / 2 }
