package rpc

import (
	"time"

	"golang.org/x/net/http2"
)

// bdpPingPayload is the payload of the ping that Go's gRPC client uses to size its flow-control
// windows. The client sends such a ping whenever it receives a response and has none outstanding,
// which doubles the packet count of small calls. The measurement is useful only when much data is
// flowing. The server therefore delays its acknowledgment until it has sent bdpAckThresholdBytes,
// or for at most maxBDPAckDelay. All other pings are acknowledged immediately.
var bdpPingPayload = [8]byte{2, 4, 16, 16, 9, 14, 7, 7}

const (
	bdpAckThresholdBytes = initialWindow / 4
	maxBDPAckDelay       = 250 * time.Millisecond
)

// delayedBDPPing tracks a bandwidth-measuring ping (see bdpPingPayload) whose acknowledgment is
// being delayed.
type delayedBDPPing struct {
	timer      *time.Timer
	ackPending bool
	sentBytes  int // response bytes sent since the last probe was acknowledged
}

func (c *conn) onPing(f *http2.PingFrame) {
	switch {
	case f.IsAck():
		if f.Data == drainPingPayload {
			c.sendFinalGoAway()
		}
	case f.Data == bdpPingPayload && !c.bdpPing.ackPending:
		c.delayBDPPingAck()
		c.countBDPBytes(0)
	default:
		c.queueFrame(http2.FramePing, http2.FlagPingAck, 0, f.Data[:])
	}
}

func (c *conn) delayBDPPingAck() {
	c.bdpPing.ackPending = true
	if c.bdpPing.timer != nil {
		c.bdpPing.timer.Reset(maxBDPAckDelay)
		return
	}
	c.bdpPing.timer = time.AfterFunc(maxBDPAckDelay, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.ackBDPPing()
		c.flush()
	})
}

// countBDPBytes counts the response bytes that were sent. Once they reach bdpAckThresholdBytes, it
// sends the delayed acknowledgment of the client's ping, if there is one. The caller holds mu.
func (c *conn) countBDPBytes(bytes int) {
	c.bdpPing.sentBytes = min(c.bdpPing.sentBytes+bytes, bdpAckThresholdBytes)
	if c.bdpPing.sentBytes == bdpAckThresholdBytes {
		c.ackBDPPing()
	}
}

func (c *conn) ackBDPPing() {
	if c.bdpPing.ackPending {
		c.bdpPing.timer.Stop()
		c.bdpPing.ackPending = false
		c.bdpPing.sentBytes = 0
		c.queueFrame(http2.FramePing, http2.FlagPingAck, 0, bdpPingPayload[:])
	}
}
