package wire

import (
	"errors"
	"fmt"
	"time"
)

const (
	// minStableConnTime is how long a connection must last to count as established. A connection
	// that breaks sooner counts as a failed attempt.
	minStableConnTime = maxDialBackoff
	// outageWarnAfter is how long a peer may be unreachable before a warning is always logged.
	outageWarnAfter = 10 * time.Second
)

// peerOutage decides when a peer's absence deserves a warning. A healthy cluster should log no
// warnings, even though its nodes start one after another, repeat the handshake after bootstrap,
// and are sometimes stopped on purpose. The zero value represents a peer that has never been
// connected.
type peerOutage struct {
	startedAt         time.Time // when the last stable connection ended, or the first dial failed
	warningLogged     bool
	lastRefusalReason string // the most recently logged refusal
}

// shouldWarn records a failed attempt to connect, or the end of a connection that was up for the
// duration lasted. It reports whether to log a warning, which it does for a new refusal, for a
// connection that broke unannounced, and for an absence longer than outageWarnAfter.
func (o *peerOutage) shouldWarn(now time.Time, lasted time.Duration, why error) bool {
	if lasted >= minStableConnTime || o.startedAt.IsZero() {
		*o = peerOutage{startedAt: now}
	}
	var refused *refusedError
	if errors.As(why, &refused) {
		known := refused.logged || o.lastRefusalReason == why.Error()
		o.lastRefusalReason = why.Error()
		return !known
	}
	closeErr := (*ClosedError)(nil)
	announced := errors.As(why, &closeErr) && closeErr.Code == CodeAway
	if o.warningLogged ||
		(now.Sub(o.startedAt) < outageWarnAfter && (announced || lasted < minStableConnTime)) {
		return false
	}
	o.warningLogged = true
	return true
}

// wasLogged reports whether a warning has been logged for the outage.
func (o *peerOutage) wasLogged() bool { return o.warningLogged || o.lastRefusalReason != "" }

// refusedError reports that one end of a connection refused the other.
type refusedError struct {
	refusedBy string // the node that refused; "" means this node
	reason    string
	logged    bool // the refusal has already been logged
}

func (e *refusedError) Error() string {
	if e.refusedBy == "" {
		return "wire: refused: " + e.reason
	}
	return fmt.Sprintf("wire: refused by %s: %s", e.refusedBy, e.reason)
}
