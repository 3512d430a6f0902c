package wire

import (
	"errors"
	"fmt"
	"time"
)

const (
	// steadyTime is how long a connection must last to count as established. A connection that
	// breaks sooner counts as a failed attempt.
	steadyTime = maxBackoff
	// outageWarnAfter is how long a peer may be unreachable before a warning is always logged.
	outageWarnAfter = 10 * time.Second
)

// outage decides when a peer's absence deserves a warning. A healthy cluster should log no
// warnings, even though its nodes start one after another, repeat the handshake after bootstrap,
// and are sometimes stopped on purpose. The zero value represents a peer that has never been
// connected.
type outage struct {
	since   time.Time // when the last steady connection ended, or the first attempt failed
	logged  bool
	refusal string // the most recently logged refusal
}

// shouldWarn records a failed attempt to connect, or the end of a connection that was up for the
// duration lasted. It reports whether to log a warning, which it does for a new refusal, for a
// connection that broke unannounced, and for an absence longer than outageWarnAfter.
func (o *outage) shouldWarn(now time.Time, lasted time.Duration, why error) bool {
	if lasted >= steadyTime || o.since.IsZero() {
		*o = outage{since: now}
	}
	var refused *refusedError
	if errors.As(why, &refused) {
		known := refused.logged || o.refusal == why.Error()
		o.refusal = why.Error()
		return !known
	}
	closeErr := (*ClosedError)(nil)
	announced := errors.As(why, &closeErr) && closeErr.Code == CodeAway
	if o.logged || now.Sub(o.since) < outageWarnAfter && (announced || lasted < steadyTime) {
		return false
	}
	o.logged = true
	return true
}

// wasLogged reports whether a warning has been logged for the outage.
func (o *outage) wasLogged() bool { return o.logged || o.refusal != "" }

// refusedError reports that one end of a connection refused the other.
type refusedError struct {
	refuser string // the node that refused; "" means this node
	reason  string
	logged  bool // the refusal has already been logged
}

func (e *refusedError) Error() string {
	if e.refuser == "" {
		return "wire: refused: " + e.reason
	}
	return fmt.Sprintf("wire: refused by %s: %s", e.refuser, e.reason)
}
