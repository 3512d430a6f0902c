package tests

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	lightDeadline = 5 * time.Second // the default of etcdctl
	lightInterval = 50 * time.Millisecond
	lightCalls    = 100 // of each light client, at each node
)

// A lightClient has a connection and a lease of its own.
type lightClient struct {
	*clientv3.Client
	lease clientv3.LeaseID
}

var lightOperations = map[string]func(context.Context, lightClient) error{
	"put": func(ctx context.Context, c lightClient) error {
		_, err := c.Put(ctx, "light", "v")
		return err
	},
	"read": func(ctx context.Context, c lightClient) error {
		return list(ctx, c.Client, "ready", 1)
	},
	// A node treats large responses differently from small ones.
	"read of a page": func(ctx context.Context, c lightClient) error {
		return list(ctx, c.Client, pagePrefix, pageKeys)
	},
	// This call and the next open a new stream. With a password, etcd's client first logs in again.
	"lease renewal": func(ctx context.Context, c lightClient) error {
		_, err := c.KeepAliveOnce(ctx, c.lease)
		return err
	},
	"new watch": func(ctx context.Context, c lightClient) error {
		watcher := clientv3.NewWatcher(c.Client)
		defer watcher.Close()
		response := <-watcher.Watch(ctx, "ready", clientv3.WithRev(1))
		if len(response.Events) == 0 {
			return fmt.Errorf("no event: %w", cmp.Or(response.Err(), ctx.Err()))
		}
		return nil
	},
}

// runAsLightClientsEnv makes the test binary run the light clients. Its value is a lightSettings in
// JSON. In the heavy client's process, they would wait for its goroutines and its garbage.
const runAsLightClientsEnv = "TEST_AS_LIGHT_CLIENTS"

type lightSettings struct {
	Endpoints map[string]string // by place
	Passwords bool
}

// connectLightClients starts a process in which each light client connects to the leader and to a
// follower. run lets them make their calls, and returns the results by client.
func (c *loadedCluster) connectLightClients() (run func() map[string]*tally) {
	settings := lightSettings{map[string]string{}, c.passwords}
	for place, node := range c.nodeAt {
		settings.Endpoints[place] = c.addrs[node-1].client
	}
	encoded, err := json.Marshal(settings)
	require.NoError(c.t, err)
	child := exec.CommandContext(c.t.Context(), os.Args[0])
	child.Env = append(child.Environ(), runAsLightClientsEnv+"="+string(encoded))
	child.Stderr = c.t.Output()
	input, err := child.StdinPipe()
	require.NoError(c.t, err)
	pipe, err := child.StdoutPipe()
	require.NoError(c.t, err)
	require.NoError(c.t, child.Start())
	c.t.Cleanup(func() { _ = child.Wait() })
	output := bufio.NewReader(pipe)
	_, err = output.ReadString('\n')
	require.NoError(c.t, err, "the light clients did not connect")
	return func() (results map[string]*tally) {
		require.NoError(c.t, input.Close())
		require.NoError(c.t, json.NewDecoder(output).Decode(&results))
		return results
	}
}

// runLightClients is the main function of that process. It prints a line once it has connected,
// waits for the end of its input, and then makes its calls and prints their results.
func runLightClients(encoded string) error {
	var settings lightSettings
	if err := json.Unmarshal([]byte(encoded), &settings); err != nil {
		return err
	}
	setup, cancel := context.WithTimeout(context.Background(), waitLimit)
	defer cancel()
	calls, results := map[string]func(context.Context) error{}, map[string]*tally{}
	for place, endpoint := range settings.Endpoints {
		for operation, do := range lightOperations {
			client, err := clientv3.New(loadClientConfig(endpoint, "light", settings.Passwords))
			if err != nil {
				return err
			}
			lease, err := client.Grant(setup, 600)
			if err != nil {
				return err
			}
			name, light := operation+" "+place, lightClient{client, lease.ID}
			calls[name] = func(ctx context.Context) error { return do(ctx, light) }
			results[name] = new(tally)
		}
	}
	fmt.Println("connected")
	_, _ = os.Stdin.Read(make([]byte, 1))

	// No call waits for an earlier one, so a slow node does not receive fewer of them.
	var running sync.WaitGroup
	for range lightCalls {
		for name, call := range calls {
			running.Go(func() { results[name].call(context.Background(), lightDeadline, call) })
		}
		time.Sleep(lightInterval)
	}
	running.Wait()
	return json.NewEncoder(os.Stdout).Encode(results)
}
