//go:build !linux

package serve

func raiseTimerSlack() {}
