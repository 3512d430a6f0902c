//go:build !linux && !darwin

package metric

func reportResourceUsage(Sink) {}
