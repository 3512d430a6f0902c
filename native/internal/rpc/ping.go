package rpc

import (
	"time"

	"golang.org/x/net/http2"
)

// probePing is the payload of the ping that Go's gRPC client uses to size its flow-control windows.
// The client sends such a ping whenever it receives a response and has none outstanding, which
// doubles the packet count of small calls. The measurement is useful only when much data is
// flowing. The server therefore delays its acknowledgment until it has sent probeBytes, or for at
// most probeWait. All other pings are acknowledged immediately.
var probePing = [8]byte{2, 4, 16, 16, 9, 14, 7, 7}

const (
	probeBytes = initialWindow / 4
	probeWait  = 250 * time.Millisecond
)

// heldProbe tracks a bandwidth-measuring ping (see probePing) whose acknowledgment is being
// delayed.
type heldProbe struct {
	timer   *time.Timer
	pending bool
	bytes   int // response bytes sent since the last probe was acknowledged
}

func (c *conn) onPing(f *http2.PingFrame) {
	switch {
	case f.IsAck():
		if f.Data == drainPing {
			c.sendFinalGoAway()
		}
	case f.Data == probePing && !c.probe.pending:
		c.holdProbe()
		c.countForProbe(0)
	default:
		c.frame(http2.FramePing, http2.FlagPingAck, 0, f.Data[:])
	}
}

func (c *conn) holdProbe() {
	c.probe.pending = true
	if c.probe.timer != nil {
		c.probe.timer.Reset(probeWait)
		return
	}
	c.probe.timer = time.AfterFunc(probeWait, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.answerProbe()
		c.flush()
	})
}

// countForProbe counts the response bytes that were sent. Once they reach probeBytes, it sends the
// delayed acknowledgment of the client's ping, if there is one. The caller holds mu.
func (c *conn) countForProbe(bytes int) {
	if c.probe.bytes = min(c.probe.bytes+bytes, probeBytes); c.probe.bytes == probeBytes {
		c.answerProbe()
	}
}

func (c *conn) answerProbe() {
	if c.probe.pending {
		c.probe.timer.Stop()
		c.probe.pending, c.probe.bytes = false, 0
		c.frame(http2.FramePing, http2.FlagPingAck, 0, probePing[:])
	}
}
