package sim

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/node"
)

const (
	lightTimeout = 5 * time.Second // etcdctl's default
	heavyTimeout = 30 * time.Second
)

// keepInFlight makes a client keep a number of puts in flight until the given time.
func (l *loadTest) keepInFlight(c *loadClient, to paxos.NodeID, count int, until time.Duration) {
	c.onAnswer = func() {
		l.After(time.Millisecond, func() {
			if l.now < until {
				l.sendFrom(c, to, 1, heavyTimeout)
			}
		})
	}
	l.sendFrom(c, to, count, heavyTimeout)
}

// served returns how many of a client's puts were acknowledged, and how many it has sent.
func (l *loadTest) served(c *loadClient) (acknowledged, sent int) {
	for _, p := range l.puts {
		if p.client == c {
			sent++
			if p.answeredAt != 0 && p.err == nil {
				acknowledged++
			}
		}
	}
	return acknowledged, sent
}

// heavyLoads keep a node busy until the given time. Those that fit must see no error.
var heavyLoads = []struct {
	name  string
	fits  bool
	start func(l *loadTest, to paxos.NodeID, until time.Duration)
}{
	{"import", true, func(l *loadTest, to paxos.NodeID, until time.Duration) {
		l.keepInFlight(l.newClient(l.valueBytes), to, 6*l.capacity, until)
	}},
	{"import on many connections", true, func(l *loadTest, to paxos.NodeID, until time.Duration) {
		for range 60 {
			l.keepInFlight(l.newClient(l.valueBytes), to, l.capacity/10, until)
		}
	}},
	{"burst", true, func(l *loadTest, to paxos.NodeID, _ time.Duration) {
		l.sendFrom(l.newClient(l.valueBytes), to, 15*l.capacity, heavyTimeout)
	}},
	{"flood", false, func(l *loadTest, to paxos.NodeID, until time.Duration) {
		l.offerLoad(4, until-l.now, []paxos.NodeID{to}, 8*time.Second)
	}},
}

func TestOverloadByOneClientDoesNotDelayALightOne(t *testing.T) {
	testenv.Slow(t)
	for i, b := range bottlenecks {
		for j, heavy := range heavyLoads {
			for k, at := range [][2]paxos.NodeID{{1, 1}, {2, 2}, {1, 2}, {2, 1}, {2, 3}} {
				name := fmt.Sprintf("%s/%s at %d/light at %d", b.name, heavy.name, at[0], at[1])
				t.Run(name, func(t *testing.T) {
					if i != j%len(bottlenecks) || j != k {
						testenv.Soak(t)
					}
					runLoad(t, b, func(l *loadTest) {
						light, end := l.newClient(16), l.now+15*time.Second
						for heavy.start(l, at[0], end); l.now < end; l.sleep(time.Second / 2) {
							l.sendFrom(light, at[1], 1, lightTimeout)
						}
						l.sleep(10 * time.Second)
						checkFairness(t, l, light, heavy.fits)
					})
				})
			}
		}
	}
}

func checkFairness(t *testing.T, l *loadTest, light *loadClient, heavyFits bool) {
	var slowest time.Duration
	for i, p := range l.puts {
		if p.client == light || heavyFits {
			require.NoError(t, p.err, "put %d, light: %v", i, p.client == light)
			require.NotZero(t, p.answeredAt, "put %d, light: %v", i, p.client == light)
		}
		if p.client == light {
			slowest = max(slowest, p.answeredAt-p.sentAt)
		}
	}
	t.Log("the light client's slowest put takes", slowest)
	require.Less(t, slowest, lightTimeout/2)
}

func TestOverloadGivesBusyClientsEqualBytes(t *testing.T) {
	for _, at := range [][2]paxos.NodeID{{1, 1}, {2, 2}, {1, 2}, {2, 3}} {
		t.Run(fmt.Sprint(at), func(t *testing.T) {
			if at != [2]paxos.NodeID{1, 2} {
				testenv.Soak(t)
			}
			runLoad(t, slowLink, func(l *loadTest) {
				small, large := l.newClient(10_000), l.newClient(40_000)
				l.keepInFlight(small, at[0], 150, l.now+time.Minute)
				l.keepInFlight(large, at[1], 150, l.now+time.Minute)
				l.sleep(20 * time.Second)
				a, _ := l.served(small)
				b, _ := l.served(large)
				require.InDelta(t, 0.5, float64(a)/float64(a+4*b), 0.1)
			})
		})
	}
}

func TestBurstBeyondTheSessionWindowWaitsItsTurn(t *testing.T) {
	testenv.Slow(t)
	for _, to := range []paxos.NodeID{1, 2} {
		runLoad(t, bottleneck{impose: func(*Plan) {}}, func(l *loadTest) {
			c := l.newClient(16)
			l.sendFrom(c, to, 5*base.PendingCommands, heavyTimeout)
			l.sleep(10 * time.Second)
			acknowledged, sent := l.served(c)
			require.Equal(t, sent, acknowledged, "at node %d", to)
		})
	}
}

func TestSmallCommandsThatTakeLongDoNotLockOutOthers(t *testing.T) {
	for _, to := range []paxos.NodeID{1, 2} {
		runLoad(t, bottleneck{impose: func(*Plan) {}}, func(l *loadTest) {
			light, heavy := l.newClient(16), l.newClient(16)
			heavy.work = time.Second
			l.sendFrom(heavy, to, 50, heavyTimeout)
			l.sendFrom(light, to, 1, lightTimeout)
			l.sleep(5 * time.Second)
			// The simulated machine is fast, so the order shows how long the light put would wait.
			ahead := 0
			for _, p := range l.puts[:50] {
				require.NotZero(t, p.answeredAt)
				if p.executedAt <= l.puts[50].executedAt {
					ahead++
				}
			}
			require.LessOrEqual(t, ahead, 2)
		})
	}
}

// Commands without a sequence number must not block the retries that would free one.
func TestBurstThatFillsTheSessionWindowSurvivesALeaderCrash(t *testing.T) {
	testenv.Slow(t)
	for name, meanwhile := range map[string]func(*loadTest, *Process){
		"a compaction": func(l *loadTest, p *Process) {
			l.callWithin("a compaction", p.ID(), time.Second,
				func(ctx context.Context, n *node.Node) error {
					r := kv.Request{Op: kv.OpCompact, Revision: n.Stats().Revision}
					_, err := n.Do(ctx, kv.AppendRequest(nil, &r))
					return err
				})
		},
		"renewals during a slow election": func(l *loadTest, p *Process) {
			for i := range time.Duration(700) {
				l.After(i*11*time.Millisecond, func() {
					p.Go(func() {
						_, _ = p.Node.(*node.Node).KeepAlive(context.Background(), []int64{1})
					})
				})
			}
			l.isolate(l.machines[2], 2*time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			runLoad(t, bottleneck{impose: func(*Plan) {}}, func(l *loadTest) {
				c := l.newClient(16)
				allServed := func() bool {
					acknowledged, sent := l.served(c)
					return acknowledged == sent
				}
				// The first burst opens the congestion window.
				for l.sendFrom(c, 3, 4*base.PendingCommands, heavyTimeout); !allServed(); {
					l.sleep(10 * time.Millisecond)
				}
				meanwhile(l, l.runningProcess(3))
				l.crash(l.runningProcess(1), foreverDuration)
				l.sendFrom(c, 3, 2*base.PendingCommands, heavyTimeout)
				l.sleep(8 * time.Second)
				require.True(t, allServed())
			})
		})
	}
}
