package rpc

import (
	"time"

	"golang.org/x/net/http2"
)

// probePing is the ping by which gRPC's client in Go measures how large its windows should be. It
// sends one for each answer that it gets while none is under way, which doubles the packets of
// small calls. The measurement can only matter when a good part of a window is used, so until then
// the server takes its time. All other pings are answered at once.
var probePing = [8]byte{2, 4, 16, 16, 9, 14, 7, 7}

const (
	probeBytes = firstWindow / 4
	probeWait  = 250 * time.Millisecond
)

// heldProbe is a probe that waits for its answer.
type heldProbe struct {
	timer *time.Timer // nil if none waits
	bytes int         // of answers, since the last probe was answered
}

func (c *conn) onPing(f *http2.PingFrame) {
	switch {
	case f.IsAck():
		if f.Data == drainPing {
			c.admitNoMore()
		}
	case f.Data == probePing && c.probe.timer == nil:
		c.probe.timer = time.AfterFunc(probeWait, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.answerProbe()
			c.flush()
		})
		c.countForProbe(0)
	default:
		c.frame(http2.FramePing, http2.FlagPingAck, 0, f.Data[:])
	}
}

// countForProbe counts bytes of answers. The caller holds mu.
func (c *conn) countForProbe(bytes int) {
	if c.probe.bytes = min(c.probe.bytes+bytes, probeBytes); c.probe.bytes == probeBytes {
		c.answerProbe()
	}
}

func (c *conn) answerProbe() {
	if c.probe.timer != nil {
		c.probe.timer.Stop()
		c.probe = heldProbe{}
		c.frame(http2.FramePing, http2.FlagPingAck, 0, probePing[:])
	}
}
