package main

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// request is one operation of a history, on one key.
type request struct {
	kind     string // get, put, cas
	key      string
	old, new string // cas sets new if the value is old
}

// outcome is the result of an operation. If open is set, the result is unknown: the operation may
// take effect at any later time, or never.
type outcome struct {
	value string // for a get; "" if the key does not exist
	done  bool   // for a cas: whether it succeeded
	open  bool
}

// register is the model: each key holds a value.
var register = porcupine.Model{
	Partition: func(history []porcupine.Operation) [][]porcupine.Operation {
		byKey := map[string][]porcupine.Operation{}
		for _, op := range history {
			key := op.Input.(request).key
			byKey[key] = append(byKey[key], op)
		}
		var parts [][]porcupine.Operation
		for _, part := range byKey {
			parts = append(parts, part)
		}
		return parts
	},
	Init: func() any { return "" },
	Step: func(state, input, output any) (bool, any) {
		value, r, o := state.(string), input.(request), output.(outcome)
		switch r.kind {
		case "get":
			return o.value == value, value
		case "put":
			return true, r.new
		}
		if value == r.old {
			return o.done || o.open, r.new
		}
		return !o.done, value
	},
	DescribeOperation: func(input, output any) string { return fmt.Sprint(input, " -> ", output) },
}

// history records the operations of several concurrent callers.
type history struct {
	mu    sync.Mutex
	begin time.Time
	ops   []porcupine.Operation
	acked map[string]string // unique keys whose put was acknowledged
	kinds map[string]int    // operations by how they ended
	done  int               // number of operations that were answered
}

// call runs one operation and records it. If the error guarantees that nothing happened, the
// operation is left out, so the history must be linearizable without it.
func (h *history) call(caller int, r request, do func() (outcome, error)) {
	at := time.Since(h.begin).Nanoseconds()
	o, err := do()
	end := time.Since(h.begin).Nanoseconds()
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case err != nil && (r.kind == "get" || definite(err)):
		h.kinds[r.kind+" refused"]++
		return
	case err != nil:
		h.kinds[r.kind+" open"]++
		o.open, end = true, math.MaxInt64
	default:
		h.kinds[r.kind+" done"]++
		h.done++
	}
	h.ops = append(h.ops, porcupine.Operation{ClientId: caller, Input: r, Call: at, Output: o,
		Return: end})
}

// definite reports whether an error guarantees that the command was never executed: either the node
// rejected it outright, or the client could not connect.
func definite(err error) bool {
	text := err.Error()
	for _, sure := range []string{"etcdserver: no leader", "etcdserver: server stopped",
		"etcdserver: too many requests", "Error while dialing"} {
		if strings.Contains(text, sure) {
			return true
		}
	}
	return false
}

const (
	registers = 3
	callers   = 9
	pause     = 20 * time.Millisecond // maximum pause between a caller's operations
	answers   = 100                   // this many answers show that the cluster is making progress
)

// soakRepeats returns how often to repeat a fault: times, or ten times as often in a soak run.
func soakRepeats(times int) int {
	if os.Getenv("SYNOD_SOAK") != "" {
		return 10 * times
	}
	return times
}

// caller runs random operations until ctx is done.
func (h *history) caller(ctx context.Context, client *clientv3.Client, number int) {
	last := make([]string, registers)
	for i := 0; ctx.Err() == nil; i++ {
		k := rand.IntN(registers)
		r := request{key: fmt.Sprint("r", k), new: fmt.Sprintf("%d.%d", number, i), old: last[k]}
		one, cancel := context.WithTimeout(context.WithoutCancel(ctx), 4*time.Second)
		switch rand.IntN(4) {
		case 0:
			r.kind = "put"
			h.call(number, r, func() (outcome, error) {
				_, err := client.Put(one, r.key, r.new)
				return outcome{}, err
			})
		case 1:
			r.kind = "cas"
			h.call(number, r, func() (outcome, error) { return cas(one, client, r) })
		case 2:
			h.unique(one, client, r.new)
		default:
			r.kind = "get"
			h.call(number, r, func() (o outcome, err error) {
				answer, err := client.Get(one, r.key)
				if err == nil && len(answer.Kvs) > 0 {
					o.value = string(answer.Kvs[0].Value)
				}
				last[k] = o.value
				return o, err
			})
		}
		cancel()
		time.Sleep(rand.N(pause))
	}
}

func cas(ctx context.Context, client *clientv3.Client, r request) (outcome, error) {
	is := clientv3.Compare(clientv3.Value(r.key), "=", r.old)
	if r.old == "" {
		is = clientv3.Compare(clientv3.CreateRevision(r.key), "=", 0)
	}
	answer, err := client.Txn(ctx).If(is).Then(clientv3.OpPut(r.key, r.new)).Commit()
	return outcome{done: err == nil && answer.Succeeded}, err
}

// unique writes a key that nobody else writes.
func (h *history) unique(ctx context.Context, client *clientv3.Client, name string) {
	key := "unique/" + name
	_, err := client.Put(ctx, key, name)
	h.mu.Lock()
	defer h.mu.Unlock()
	if err == nil {
		h.acked[key] = name
		h.done++
	}
}

// goesOn waits until the callers have received another batch of answers.
func (h *history) goesOn(c *processes) {
	c.t.Helper()
	before := h.answered()
	c.eventually("callers to be answered", func() bool { return h.answered() > before+answers })
}

func (h *history) answered() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.done
}

// TestAcknowledgedWritesSurviveLeaderKills checks the central guarantee: the clients'
// history stays linearizable however often the leader is killed.
func TestAcknowledgedWritesSurviveLeaderKills(t *testing.T) {
	t.Parallel()
	c := newProcesses(t, "--election", "400ms")
	checkUnderFaults(t, c, func(h *history) {
		for range soakRepeats(4) {
			h.goesOn(c)
			leader := c.leader()
			c.kill(leader)
			h.goesOn(c)
			c.start(leader)
		}
	})
}

// TestAcknowledgedWritesSurviveLeaderTransfersAndSnapshots also writes large values, so that every
// node takes snapshots and truncates its log. Nodes are killed at arbitrary moments, and those that
// were down for long have to fetch a snapshot from a peer.
func TestAcknowledgedWritesSurviveLeaderTransfersAndSnapshots(t *testing.T) {
	t.Parallel()
	c := newProcesses(t, "--election", "400ms", "--snapshot-mib", "1")
	checkUnderFaults(t, c, func(*history) {
		for round := range soakRepeats(clusterSize) {
			victim := round%clusterSize + 1
			c.kill(victim)
			c.ballast(c.client(victim%clusterSize+1), 80)
			c.start(victim)
			leader := c.leader()
			heir := leader%clusterSize + 1
			_, log, code := run(t, "member", "lead", fmt.Sprint(heir), "--wait", "1s",
				"--endpoint", c.places[leader-1].client)
			if code != 0 {
				t.Logf("node %d does not take over: %s", heir, log)
			}
		}
	})
	for i := range c.places {
		c.eventually("each log to end in a snapshot", func() bool {
			c.ballast(c.client(), 10)
			snapshots, err := filepath.Glob(filepath.Join(c.data(i+1), "snap-*"))
			require.NoError(t, err)
			_, first := os.Stat(filepath.Join(c.data(i+1), "log-00000001"))
			return len(snapshots) > 0 && os.IsNotExist(first)
		})
	}
}

func TestSnapshotFetchCompletesDespiteRepeatedKills(t *testing.T) {
	t.Parallel()
	c := newProcesses(t, "--election", "400ms", "--snapshot-mib", "4")
	c.startAll()
	c.leader()
	client := c.client(1, 2)
	put(t, client, "first", "1")
	c.kill(3)
	released := func() bool {
		for _, number := range []int{1, 2} {
			if _, err := os.Stat(filepath.Join(c.data(number), "log-00000001")); err == nil {
				return false
			}
		}
		return true
	}
	for i := range 60 { // about 5 MB that stay in the store
		put(t, client, fmt.Sprint("large/", i), strings.Repeat("ballast ", 10_000))
	}
	c.eventually("the others to let go of what node 3 lacks", func() bool {
		c.ballast(client, 10)
		return released()
	})
	for range 5 {
		c.start(3)
		time.Sleep(time.Duration(rand.IntN(400)) * time.Millisecond) // vary the moment of the kill
		c.kill(3)
	}
	c.start(3)
	put(t, client, "last", "1")
	own := c.client(3)
	retry(t, func(ctx context.Context) error {
		answer, err := own.Get(ctx, "l", clientv3.WithPrefix(), clientv3.WithCountOnly())
		if err == nil && answer.Count != 61 {
			err = fmt.Errorf("%d keys", answer.Count)
		}
		return err
	})
	require.NoError(t, c.stop(3))
}

// ballast writes large values over and over.
func (c *processes) ballast(client *clientv3.Client, count int) {
	value := strings.Repeat("ballast ", 10_000)
	for i := range count {
		put(c.t, client, fmt.Sprint("ballast/", i%10), value)
	}
}

// checkUnderFaults runs concurrent callers while disturb injects faults, and then checks their
// history.
func checkUnderFaults(t *testing.T, c *processes, disturb func(*history)) {
	c.startAll()
	c.leader()
	h := &history{begin: time.Now(), acked: map[string]string{}, kinds: map[string]int{}}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var all sync.WaitGroup
	for i := range callers {
		// Most callers connect to a single node. The others connect to all nodes.
		client := c.client()
		if i < 2*clusterSize {
			client = c.client(i%clusterSize + 1)
		}
		all.Go(func() { h.caller(ctx, client, i) })
	}
	disturb(h)
	h.goesOn(c)
	c.eventually("enough to judge: the run must not be idle", h.enough)
	stop()
	all.Wait()
	h.finish(t, c)
}

// enough reports whether enough operations were acknowledged for a meaningful check.
func (h *history) enough() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.acked) > 20 && h.kinds["cas done"] > 20
}

// finish reads all keys through every node, and checks that no acknowledged write is lost and that
// the history is linearizable.
func (h *history) finish(t *testing.T, c *processes) {
	for i := range c.places {
		client := c.client(i + 1)
		found := map[string]string{}
		var answer *clientv3.GetResponse
		retry(t, func(ctx context.Context) (err error) {
			answer, err = client.Get(ctx, "unique/", clientv3.WithPrefix())
			return err
		})
		for _, kv := range answer.Kvs {
			found[string(kv.Key)] = string(kv.Value)
		}
		for key, value := range h.acked {
			require.Equal(t, value, found[key], "acknowledged, and not found at node %d", i+1)
		}
		for k := range registers {
			r := request{kind: "get", key: fmt.Sprint("r", k)}
			h.call(callers+i, r, func() (o outcome, err error) {
				retry(t, func(ctx context.Context) error {
					answer, err = client.Get(ctx, r.key)
					return err
				})
				if len(answer.Kvs) > 0 {
					o.value = string(answer.Kvs[0].Value)
				}
				return o, nil
			})
		}
	}
	t.Logf("%d unique keys; %v", len(h.acked), h.kinds)
	judged := porcupine.CheckOperationsTimeout(register, h.ops, 2*time.Minute)
	require.Equal(t, porcupine.Ok, judged)
}
