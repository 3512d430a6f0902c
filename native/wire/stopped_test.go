package wire

import (
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestStoppedPeerIsReportedOnlyAfterItsLastConnection(t *testing.T) {
	var reports atomic.Int32
	a := newNode(t, 1, func(_ *Hello, c *Config) {
		c.OnStopped = func(node uint8) { reports.Add(int32(node)) }
	})
	b := newNode(t, 2, nil)
	connect(t, b, 1, a)
	// Nothing listens at this address, but node 2 is evidently running.
	gone := newNode(t, 2, nil)
	gone.stop()
	require.NoError(t, a.Connect(2, gone.url()))
	waitUntil(t, "a refused dial", func() bool { return a.downReason(2) != "not dialed yet" })
	require.Zero(t, reports.Load())

	b.stop()
	waitUntil(t, "the report", func() bool { return reports.Load() > 0 })
	require.Zero(t, reports.Load()%2, "the report names node 2")
}
