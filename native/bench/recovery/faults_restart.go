package main

import (
	"context"
	"crypto/rand"
	"fmt"
)

// This file has the faults in which clients can reach a node before it can serve.

const (
	// A victim of restartBehind misses 20 MB, which its link needs 40 s to carry.
	missedValues     = 80
	missedValueBytes = 250_000
	// throttle leaves small packets alone, so that heartbeats are not lost.
	throttle = "meta length gt 1000 limit rate over 500 kbytes/second " + drop
)

// restartInTurn stops and starts each node in a planned way.
func (r *round) restartInTurn(ctx context.Context) (func() error, error) {
	return func() error { return nil }, restartNodesInTurn(ctx, r.cluster, r.leader)
}

// restartBehind restarts the victims, which cannot catch up until the fault ends.
func (r *round) restartBehind(ctx context.Context) (func() error, error) {
	if err := forEach(r.victims, r.terminateNode); err != nil {
		return nil, err
	}
	value := make([]byte, missedValueBytes)
	for n := range missedValues {
		rand.Read(value)
		if err := r.put(ctx, r.leader, fmt.Sprint("bulk/", n), value); err != nil {
			return nil, err
		}
	}
	return r.startBehindRules(ctx, r.incoming(throttle))
}

// restartCutOff restarts the victims, which reach no peer until the fault ends.
func (r *round) restartCutOff(ctx context.Context) (func() error, error) {
	if err := forEach(r.victims, r.terminateNode); err != nil {
		return nil, err
	}
	return r.startBehindRules(ctx, r.outgoing(drop), r.incoming(drop))
}

func (r *round) startBehindRules(ctx context.Context, rules ...string) (func() error, error) {
	if err := r.network.SetRules(rules...); err != nil {
		return nil, err
	}
	if err := r.startNodes(ctx, r.victims); err != nil {
		return nil, err
	}
	return r.filter(ctx, rules...)
}

// killAndStartFirst kills the victims, and restarts the first at once and the others at the end.
func (r *round) killAndStartFirst(ctx context.Context) (func() error, error) {
	if _, err := r.kill(ctx); err != nil {
		return nil, err
	}
	startOthers := func() error { return r.startNodes(ctx, r.victims[1:]) }
	return startOthers, r.StartNode(ctx, r.victims[0])
}
