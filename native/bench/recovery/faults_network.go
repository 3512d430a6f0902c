package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"

	"github.com/synodlab/synod/native/bench/internal/servers"
)

const drop = "counter drop"

// rule returns an nftables rule for the packets that some voters send to others.
func (r *round) rule(from, to []int, action string) string {
	set := func(nodes []int) string {
		var addresses []string
		for _, i := range nodes {
			addresses = append(addresses, r.network.Hosts[i].PeerIP)
		}
		return strings.Join(addresses, ",")
	}
	return fmt.Sprintf("ip saddr {%s} ip daddr {%s} %s", set(from), set(to), action)
}

// outgoing returns a rule for all packets from the victims.
func (r *round) outgoing(action string) string {
	return r.rule(r.victims, r.hostsExcept(), action)
}

// incoming returns a rule for all packets to the victims.
func (r *round) incoming(action string) string {
	return r.rule(r.hostsExcept(), r.victims, action)
}

// filter applies rules until the end of the fault, and waits until they have caught a packet.
func (r *round) filter(ctx context.Context, rules ...string) (func() error, error) {
	if err := r.network.SetRules(rules...); err != nil {
		return nil, err
	}
	return func() error { return r.network.SetRules() },
		pollUntil(ctx, "a dropped packet", r.network.Matched)
}

// cutOff is like filter, for rules that leave the victims without a quorum. It also checks that
// they acknowledge no write.
func (r *round) cutOff(ctx context.Context, rules ...string) (func() error, error) {
	restore, err := r.filter(ctx, rules...)
	if err != nil {
		return nil, err
	}
	during, cancel := context.WithCancel(ctx)
	leaks := make(chan error, 1)
	go func() {
		leaks <- forEach(r.victims, func(i int) error {
			if r.probe(during, i) == nil {
				return fmt.Errorf("node %d acknowledged a write while it was cut off", i+1)
			}
			return nil
		})
	}()
	return func() error { cancel(); return errors.Join(<-leaks, restore()) }, nil
}

// isolate cuts each victim off from all other voters.
func (r *round) isolate(ctx context.Context) (func() error, error) {
	return r.cutOff(ctx, r.outgoing(drop), r.incoming(drop))
}

// isolateFromWitness freezes the follower, and then isolates the leader. The follower continues
// only after the leader's next write, which therefore needs the connection to the witness.
func (r *round) isolateFromWitness(ctx context.Context) (func() error, error) {
	follower := 1 - r.leader
	if err := r.suspend(ctx, []int{follower}); err != nil {
		return nil, err
	}
	if err := r.awaitWrite(ctx, r.leader, slowLimit); err != nil {
		return nil, err
	}
	frozen := r.Processes[follower].Process
	restore, err := r.isolate(ctx)
	return func() error {
		go func() {
			// If either call fails, the round reports that a node is not back.
			if r.awaitWrite(ctx, r.leader, patience) == nil {
				_ = frozen.Signal(syscall.SIGCONT)
			}
		}()
		return restore()
	}, err
}

// reject is like isolate, but connections fail at once, which exercises the backoff between dials.
func (r *round) reject(ctx context.Context) (func() error, error) {
	const reset = "ip protocol tcp counter reject with tcp reset"
	return r.cutOff(ctx, r.outgoing(reset), r.incoming(reset))
}

// split separates the victims from the other voters, but not from each other.
func (r *round) split(ctx context.Context) (func() error, error) {
	others := r.hostsExcept(r.victims...)
	return r.cutOff(ctx, r.rule(r.victims, others, drop), r.rule(others, r.victims, drop))
}

// cutLink separates the victims only from each other.
func (r *round) cutLink(ctx context.Context) (func() error, error) {
	return r.filter(ctx, r.rule(r.victims, r.victims, drop))
}

func (r *round) dropOutgoing(ctx context.Context) (func() error, error) {
	return r.cutOff(ctx, r.outgoing(drop))
}

func (r *round) dropIncoming(ctx context.Context) (func() error, error) {
	return r.cutOff(ctx, r.incoming(drop))
}

// dropDialed breaks the connections that the victims open, but not those that they accept.
func (r *round) dropDialed(ctx context.Context) (func() error, error) {
	return r.filter(ctx, r.outgoing("tcp dport "+servers.PeerPort+" "+drop))
}

// forget imitates a firewall that has lost its state. The victims' existing connections never
// carry another packet, but new ones work, so the fault is over as soon as it has begun.
func (r *round) forget(ctx context.Context) (func() error, error) {
	const markNew, acceptNew = "tcp flags & (syn|ack) == syn ct mark set 1", "ct mark 1 accept"
	var rules []string
	for _, action := range []string{markNew, acceptNew, drop} {
		rules = append(rules, r.outgoing(action), r.incoming(action))
	}
	_, err := r.filter(ctx, rules...)
	return func() error { return nil }, err
}

// stopAndMove is like crashAndMove, but the victims first stop cleanly, as pods do in a rollout.
func (r *round) stopAndMove(ctx context.Context) (func() error, error) {
	if err := forEach(r.victims, r.terminateNode); err != nil {
		return nil, err
	}
	return r.crashAndMove(ctx)
}

// crashAndMove makes the victims vanish without closing their connections, and restarts them at
// new addresses. Their peers keep resolving the old addresses, which drop all packets for ever.
func (r *round) crashAndMove(ctx context.Context) (func() error, error) {
	if _, err := r.filter(ctx, r.outgoing("drop"), r.incoming(drop)); err != nil {
		return nil, err
	}
	restart, err := r.kill(ctx)
	if err != nil {
		return nil, err
	}
	return restart, forEach(r.victims, func(i int) error { return r.network.Hosts[i].Move() })
}

// withSilentNameServer returns a fault that also silences the first name server, for good.
func withSilentNameServer(begin beginFunc) beginFunc {
	return func(r *round, ctx context.Context) (func() error, error) {
		r.firstNameServer.Silence()
		end, err := begin(r, ctx)
		return func() error {
			if err := end(); err != nil {
				return err
			}
			return pollUntil(ctx, "an ignored query", r.firstNameServer.HasIgnoredQuery)
		}, err
	}
}
