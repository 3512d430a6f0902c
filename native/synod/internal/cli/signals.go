package cli

import (
	"context"
	"os"
	"os/signal"
	"syscall"
)

// ServerContext returns a context that ends when a server is asked to stop, by an interrupt or by
// SIGTERM. From then on the process ignores SIGHUP and SIGPIPE, so that it keeps serving when its
// terminal or the reader of its log goes away.
func ServerContext(parent context.Context) (context.Context, context.CancelFunc) {
	signal.Ignore(syscall.SIGHUP, syscall.SIGPIPE)
	return signal.NotifyContext(parent, os.Interrupt, syscall.SIGTERM)
}
