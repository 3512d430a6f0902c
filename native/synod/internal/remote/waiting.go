package remote

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/native/internal/health"
)

// WaitNoticeDelay is how long a command waits for a node before it says why. It is longer than a
// usual election, and shorter than the commands' default timeouts.
const WaitNoticeDelay = 2 * time.Second

// ExplainWaits prints a line after the delay for each of the endpoints whose node keeps its clients
// waiting, unless stop has been called by then. A starting node cannot explain that itself, because
// it withholds its answers.
func (f *Flags) ExplainWaits(ctx context.Context, log io.Writer, delay time.Duration,
	endpoints ...string) (stop func()) {
	flags := *f // the caller may go on to change its own
	ctx, cancel := context.WithCancel(ctx)
	var logMu sync.Mutex
	var checks sync.WaitGroup
	for _, endpoint := range endpoints {
		checks.Go(func() {
			if reason := flags.awaitReason(ctx, endpoint, delay); reason != "" {
				logMu.Lock()
				defer logMu.Unlock()
				fmt.Fprintf(log,
					"synod: waiting for the node at %s, which is not ready to serve (%s); `synod status` says more\n",
					endpoint, reason)
			}
		})
	}

	return func() {
		cancel()
		checks.Wait()
	}
}

// awaitReason returns the reason why a node still keeps clients waiting after the delay, or "".
func (f *Flags) awaitReason(ctx context.Context, endpoint string, delay time.Duration) string {
	due := time.After(delay)
	anonymous := Flags{CertFiles: f.CertFiles, LookupLimit: f.LookupLimit}
	waitsAfter := func(timer <-chan time.Time) bool {
		select {
		case <-ctx.Done():
			return false
		case <-timer:
			return anonymous.probe(ctx, endpoint, DialTimeout, RequestTimeout).Reach == ReachedNode
		}
	}

	// Ask early, because a node that is catching up takes a second to answer.
	if !waitsAfter(time.After(delay / 4)) {
		return ""
	}
	reason := f.askWhyClientsWait(ctx, endpoint)
	if !waitsAfter(due) {
		return ""
	}
	return reason
}

// askWhyClientsWait returns the conditions that keep a node from answering its clients, or "".
func (f *Flags) askWhyClientsWait(ctx context.Context, endpoint string) string {
	answer, err := f.QueryNode(ctx, endpoint, DownNodeTimeout)
	switch {
	case status.Code(err) == codes.Unimplemented: // it is not a Synod node
		return ""
	case status.Code(err) == codes.Unavailable:
		return strings.TrimPrefix(status.Convert(err).Message(), "synod: ")
	case err != nil || answer.Self == nil || answer.Self.Health == nil:
		return "its health check fails"
	case answer.Self.NoStore: // package rsm has no health service, and holds no calls
		return ""
	}

	// A learner fails the health check, but it answers its clients.
	const answers = health.Reads | health.CaughtUp
	conditions := answer.Self.Health.Conditions
	if !conditions.Fails(answers) {
		return ""
	}

	var reasons []string
	for _, c := range conditions.Failing(answers | health.GRPC) {
		reasons = append(reasons, c.What)
	}
	return strings.Join(reasons, "; ")
}
