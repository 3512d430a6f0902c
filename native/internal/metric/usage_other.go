//go:build !linux && !darwin

package metric

func portableUsage(Sink) {}
