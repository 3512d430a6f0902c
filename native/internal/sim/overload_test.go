package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/adminapi"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/node"
)

var (
	placements = []struct {
		name  string
		nodes []paxos.NodeID
	}{{"leader", []paxos.NodeID{1}}, {"follower", []paxos.NodeID{2}},
		{"all", []paxos.NodeID{1, 2, 3}}}

	deadlines = []struct {
		name     string
		timeouts []time.Duration
	}{{"short", []time.Duration{500 * time.Millisecond}},
		{"long", []time.Duration{2 * time.Second}},
		{"mixed", []time.Duration{300 * time.Millisecond, time.Second, 5 * time.Second}},
		{"absent", []time.Duration{0}}}
)

func TestOverloadDoesNotReduceWriteThroughput(t *testing.T) {
	testenv.Slow(t)
	for i, b := range bottlenecks {
		for _, factor := range []float64{1.3, 2, 4, 10} {
			for j, at := range placements {
				for k, d := range deadlines {
					t.Run(fmt.Sprint(b.name, "/", factor, "/", at.name, "/", d.name),
						func(t *testing.T) {
							if factor != 4 || i != j || j != k {
								testenv.Soak(t)
							}
							checkOverload(t, b, factor, at.nodes, d.timeouts...)
						})
				}
			}
		}
	}
}

func checkOverload(t *testing.T, b bottleneck, factor float64, nodes []paxos.NodeID,
	timeouts ...time.Duration) {
	runLoad(t, b, func(l *loadTest) {
		longest := slices.Max(timeouts)
		if longest == 0 {
			longest = 2 * base.LeaderWait
		}
		begin, onset, steady := l.now, 4*time.Second+longest, 10*time.Second
		l.offerLoad(factor, onset+steady, nodes, timeouts...)
		l.sleep(onset + steady + time.Second)
		got := l.measure(begin+onset, begin+onset+steady)
		whole := l.measure(begin, begin+onset+steady)
		t.Logf("%s: steady %.2f, with the onset %.2f", t.Name(), got, whole)
		if !(got.goodput > 0.9 && got.unanswered < 0.05) {
			t.Errorf("the steady state is %+.3v", got)
		}
	})
}

// withHighLatency adds a round trip of 160 ms to a bottleneck.
func withHighLatency(b bottleneck) bottleneck {
	b.linkDelay = 80 * time.Millisecond
	return b
}

func TestOverloadDoesNotReduceThroughputOnHighLatencyLinks(t *testing.T) {
	testenv.Soak(t)
	for _, b := range bottlenecks {
		for _, at := range placements {
			t.Run(b.name+"/"+at.name, func(t *testing.T) {
				checkOverload(t, withHighLatency(b), 4, at.nodes, 2*time.Second)
			})
		}
	}
}

func TestHigherLatencyIsNotMistakenForOverload(t *testing.T) {
	testenv.Slow(t)
	for name, slowDown := range map[string]func(*loadTest){
		"links": func(l *loadTest) { l.delayLinks(200 * time.Millisecond) },
		"syncs": func(l *loadTest) { l.Plan.DiskTime = 200 * time.Millisecond },
	} {
		t.Run(name, func(t *testing.T) {
			b := bottleneck{capacity: 200, valueBytes: 1000, impose: func(*Plan) {}}
			runLoad(t, b, func(l *loadTest) {
				l.offerLoad(1, 12*time.Second, []paxos.NodeID{1}, 700*time.Millisecond)
				l.sleep(time.Second)
				slowDown(l)
				l.sleep(12 * time.Second)
				if got := l.measure(l.now-11*time.Second, l.now-time.Second); got.goodput < 0.9 {
					t.Errorf("only %.2f of the puts are acknowledged", got.goodput)
				}
			})
		})
	}
}

// A round trip that grows to most of the timeout looks like a queue at first.
func TestOverloadSheddingStopsIfItDoesNotLowerLatency(t *testing.T) {
	testenv.Slow(t)
	unlimited := bottleneck{capacity: 100, valueBytes: 16, impose: func(*Plan) {}}
	runLoad(t, unlimited, func(l *loadTest) {
		l.offerLoad(1, 60*time.Second, []paxos.NodeID{2}, 550*time.Millisecond)
		l.sleep(time.Second)
		l.delayLinks(100 * time.Millisecond)
		l.sleep(60 * time.Second)
		if got := l.measure(l.now-11*time.Second, l.now-time.Second); got.goodput < 0.9 {
			t.Errorf("only %.2f of the puts are acknowledged", got.goodput)
		}
	})
}

func TestOverloadThatBeginsWithoutALeaderDoesNotReduceThroughput(t *testing.T) {
	testenv.Slow(t)
	runLoad(t, withHighLatency(slowLink), func(l *loadTest) {
		l.offerLoad(10, 16*time.Second, []paxos.NodeID{2}, 2*time.Second)
		l.isolate(l.machines[2], 3*time.Second)
		l.sleep(17 * time.Second)
		if got := l.measure(l.now-6*time.Second, l.now-time.Second); got.goodput < 0.9 {
			t.Errorf("only %.2f of the capacity is acknowledged", got.goodput)
		}
	})
}

func TestOverloadControlAdmitsSlowWritesWithALongDeadline(t *testing.T) {
	runLoad(t, bottleneck{impose: func(*Plan) {}}, func(l *loadTest) {
		l.Plan.ApplyTime = 12 * time.Second // only now, because it would delay the cluster's start
		for i := range 6 {
			l.send(paxos.NodeID(1+i%2), 1, 3*time.Minute)
			l.sleep(5 * time.Second)
		}
		l.sleep(150 * time.Second)
		for i, c := range l.puts {
			if c.err != nil || c.answeredAt == 0 {
				t.Errorf("put %d is not acknowledged: %v", i, c.err)
			}
		}
	})
}

func TestOverloadControlAdmitsABurstThatCanFinishInTime(t *testing.T) {
	const timeout = 2 * time.Second
	trickle := func(l *loadTest, at []paxos.NodeID) {
		l.offerLoad(0.1, time.Second, at, timeout)
		l.sleep(time.Second)
	}
	stall := func(l *loadTest, at []paxos.NodeID, lasts time.Duration) {
		trickle(l, at)
		for _, m := range l.nonRetiredMachines() {
			m.diskStalledUntil = l.now + lasts
		}
		trickle(l, at)
	}
	histories := []struct {
		name  string
		steps func(*loadTest, []paxos.NodeID)
	}{
		{"cold", func(*loadTest, []paxos.NodeID) {}},
		{"light load", trickle},
		{"after a stall", func(l *loadTest, at []paxos.NodeID) { stall(l, at, time.Second*9/10) }},
		{"during a stall", func(l *loadTest, at []paxos.NodeID) {
			stall(l, at, time.Second*11/10)
		}},
		{"after an election", func(l *loadTest, at []paxos.NodeID) {
			l.makeLeader(3)
			trickle(l, at)
			l.crash(l.runningProcess(3), foreverDuration)
			l.offerLoad(0.1, time.Second, at, 0)
			l.runUntil(scriptStepTimeout, func() bool {
				return l.runningProcess(1).Engine.Status().Role == paxos.Leader ||
					l.runningProcess(2).Engine.Status().Role == paxos.Leader
			})
		}},
		{"after an overload", func(l *loadTest, at []paxos.NodeID) {
			l.offerLoad(4, 8*time.Second, at, time.Second)
			l.sleep(8 * time.Second)
			trickle(l, at)
		}},
	}
	// Without a bottleneck, the burst is far larger than anything that the node has seen.
	none := bottleneck{name: "none", capacity: 1000, valueBytes: 500, impose: func(*Plan) {}}
	for _, near := range append(bottlenecks, none) {
		for _, b := range []bottleneck{near, withHighLatency(near)} {
			for _, at := range placements[:2] {
				for _, h := range histories {
					t.Run(fmt.Sprint(b.name, "/", b.linkDelay, "/", at.name, "/", h.name),
						func(t *testing.T) {
							if b.name != slowApply.name || b.linkDelay == 0 {
								testenv.Soak(t)
							}
							runLoad(t, b, func(l *loadTest) {
								h.steps(l, at.nodes)
								checkBurst(t, l, at.nodes[0], timeout)
							})
						})
				}
			}
		}
	}
}

// checkBurst sends as many puts as take three quarters of the timeout, round trips included.
func checkBurst(t *testing.T, l *loadTest, to paxos.NodeID, timeout time.Duration) {
	first, count := len(l.puts), int((timeout*3/4-6*l.linkDelay).Seconds()*float64(l.capacity))
	if l.Plan.Bandwidth > 0 {
		count = count * 2 / 3 // a burst crosses each link in large frames, one after the other
	}
	l.send(to, count, timeout)
	l.sleep(timeout)
	for i, c := range l.puts[first : first+count] {
		if c.err != nil || c.answeredAt == 0 {
			t.Fatalf("put %d of %d is not acknowledged: %v", i, count, c.err)
		}
	}
}

func TestOverloadControlAdmitsLeaseRenewalsReadsAndMembershipChanges(t *testing.T) {
	for _, b := range bottlenecks {
		t.Run(b.name, func(t *testing.T) {
			if b.name != slowApply.name {
				testenv.Soak(t)
			}
			runLoad(t, b, checkOtherRequests)
		})
	}
}

func checkOtherRequests(l *loadTest) {
	grant := kv.AppendRequest(nil, &kv.Request{Op: kv.OpLeaseGrant, Lease: kv.Lease{ID: 7, TTL: 3}})
	l.callWithin("a grant", 1, time.Second, func(ctx context.Context, n *node.Node) error {
		_, err := n.Do(ctx, grant)
		return err
	})
	l.offerLoad(4, time.Minute, []paxos.NodeID{1, 2}, 0)
	for i, end := 0, l.now+10*time.Second; l.now < end; i++ {
		id := paxos.NodeID(1 + i%3)
		l.callWithin("a renewal", id, time.Second, func(ctx context.Context, n *node.Node) error {
			leases, err := n.KeepAlive(ctx, []int64{7})
			if err == nil && leases[0].TTL == 0 {
				err = errors.New("the lease has expired")
			}
			return err
		})
		l.callWithin("a read", id, time.Second, func(ctx context.Context, _ *node.Node) error {
			return l.runningProcess(id).Engine.Read(ctx, func() {})
		})
	}
	p := l.runningProcess(2)
	l.callWithin("an announcement", 2, 4*time.Second,
		func(ctx context.Context, _ *node.Node) error {
			_, err := p.Engine.PlanMember(ctx, []string{(&Machine{ID: 4}).address()}, true)
			return err
		})
	l.callWithin("a removal", 2, 4*time.Second, func(ctx context.Context, _ *node.Node) error {
		return p.sendMemberRequest(ctx, adminapi.MemberRequest{Op: "remove", Node: 3, WaitMS: 4000})
	})
}
