package tests

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/synodlab/synod/.ci/testenv"
)

// sampledCases are the cases that run outside the soak. They need little CPU time, so they run
// at the same time.
var sampledCases = map[string]bool{
	"import on one connection/at a follower/with passwords": true,
	"paused reader/at the leader/without passwords":         true,
}

func TestLightClientsAreServedBesideAHeavyClient(t *testing.T) {
	testenv.Slow(t)
	testenv.NoRace(t)
	for _, heavy := range heavyClients {
		for _, place := range places {
			for _, passwords := range []string{"without passwords", "with passwords"} {
				name := heavy.name + "/" + place + "/" + passwords
				t.Run(name, func(t *testing.T) {
					if sampledCases[name] {
						t.Parallel()
					} else {
						testenv.Soak(t)
					}
					c := newLoadedCluster(t)
					c.fill(pagePrefix, pageKeys)
					if passwords == "with passwords" {
						c.requirePasswords()
					}
					runBeside(t, c, heavy, c.nodeAt[place])
				})
			}
		}
	}
}

// runBeside runs a heavy client at one node, and all light clients at the leader and at a follower.
func runBeside(t *testing.T, c *loadedCluster, heavy heavyClient, node int) {
	runLight := c.connectLightClients()
	finish := heavy.start(c, node)
	results := runLight()
	require.Len(t, results, len(lightOperations)*len(places))
	var slowest time.Duration
	for name, r := range results {
		assert.GreaterOrEqual(t, r.successes(), lightCalls*99/100, "%s: %v", name, r)
		slowest = max(slowest, r.Slowest)
	}
	t.Logf("the slowest light call took %v", slowest.Round(time.Millisecond))
	finish()
}

func TestBurstOfSmallPutsSucceedsOnAnIdleCluster(t *testing.T) {
	testenv.Slow(t)
	testenv.NoRace(t)
	for _, place := range places {
		t.Run(place, func(t *testing.T) {
			if place == atLeader { // a follower also uses the leader's queue
				testenv.Soak(t)
			}
			c := newLoadedCluster(t)
			client, result := c.connect(c.nodeAt[place]), new(tally)
			sendBurst(t.Context(), client, result)
			t.Log(result)
			require.Equal(t, burstPuts, result.successes())
			stored, err := client.Get(t.Context(), "burst/", clientv3.WithPrefix(),
				clientv3.WithCountOnly())
			require.NoError(t, err)
			require.EqualValues(t, burstPuts, stored.Count)
		})
	}
}

// list reads the keys with a prefix, and checks their number.
func list(ctx context.Context, c *clientv3.Client, prefix string, want int) error {
	got, err := c.Get(ctx, prefix, clientv3.WithPrefix())
	if err == nil && len(got.Kvs) != want {
		return fmt.Errorf("the list has %d keys instead of %d", len(got.Kvs), want)
	}
	return err
}
