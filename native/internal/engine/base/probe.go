package base

import "context"

type probeKey struct{}

// AsProbe returns a context whose reads only check the node's health. No client waits for them, so
// they do not hasten the replacement of a silent leader.
func AsProbe(ctx context.Context) context.Context {
	return context.WithValue(ctx, probeKey{}, true)
}

// IsProbe reports whether a context derives from the result of AsProbe.
func IsProbe(ctx context.Context) bool { return ctx.Value(probeKey{}) != nil }
