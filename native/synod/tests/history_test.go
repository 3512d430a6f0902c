package tests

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

	"github.com/synodlab/synod/.ci/testenv"
)

// kvRequest is one operation of a history, on one key.
type kvRequest struct {
	kind     string // get, put, cas, or compare, which is a transaction without operations
	key      string
	old, new string // cas sets new if the value is old
}

// kvOutcome is the result of an operation. If unknown is set, the operation may
// take effect at any later time, or never.
type kvOutcome struct {
	value   string // for a get; "" if the key does not exist
	matched bool   // for a cas or a compare: whether the value was old
	unknown bool
}

// registerModel is the model: each key holds a value.
var registerModel = porcupine.Model{
	Partition: func(history []porcupine.Operation) [][]porcupine.Operation {
		byKey := map[string][]porcupine.Operation{}
		for _, op := range history {
			key := op.Input.(kvRequest).key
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
		value, r, o := state.(string), input.(kvRequest), output.(kvOutcome)
		switch r.kind {
		case "get":
			return o.value == value, value
		case "put":
			return true, r.new
		case "compare":
			return o.matched == (value == r.old), value
		}
		if value == r.old {
			return o.matched || o.unknown, r.new
		}
		return !o.matched, value
	},
	DescribeOperation: func(input, output any) string { return fmt.Sprint(input, " -> ", output) },
}

// history records the operations of several concurrent callers.
type history struct {
	mu            sync.Mutex
	begin         time.Time
	ops           []porcupine.Operation
	ackedKeys     map[string]string // unique keys whose put was acknowledged
	outcomeCounts map[string]int    // operations by how they ended
	answerCount   int               // number of operations that were answered
}

// record runs one operation and records it. If the error guarantees that nothing happened, the
// operation is left out, so the history must be linearizable without it.
func (h *history) record(caller int, r kvRequest, do func() (kvOutcome, error)) {
	at := time.Since(h.begin).Nanoseconds()
	o, err := do()
	end := time.Since(h.begin).Nanoseconds()
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case err != nil && (r.kind == "get" || r.kind == "compare" || neverExecuted(err)):
		h.outcomeCounts[r.kind+" refused"]++
		return
	case err != nil:
		h.outcomeCounts[r.kind+" open"]++
		o.unknown, end = true, math.MaxInt64
	default:
		h.outcomeCounts[r.kind+" done"]++
		h.answerCount++
	}
	h.ops = append(h.ops, porcupine.Operation{ClientId: caller, Input: r, Call: at, Output: o,
		Return: end})
}

// neverExecuted reports whether an error guarantees that the command was never executed: either the
// node rejected it outright, or the client could not connect.
func neverExecuted(err error) bool {
	text := err.Error()
	for _, refusal := range []string{"etcdserver: no leader", "etcdserver: server stopped",
		"etcdserver: too many requests", "Error while dialing"} {
		if strings.Contains(text, refusal) {
			return true
		}
	}
	return false
}

const (
	registerCount   = 3
	callerCount     = 9
	maxCallerPause  = 20 * time.Millisecond // maximum pause between a caller's operations
	progressAnswers = 100                   // this many answers count as progress
)

// soakRepeats returns how often to repeat a fault: times, or ten times as often in a soak run.
func soakRepeats(times int) int {
	if os.Getenv("SYNOD_SOAK") != "" {
		return 10 * times
	}
	return times
}

// runCaller runs random operations until ctx is done.
func (h *history) runCaller(ctx context.Context, client *clientv3.Client, number int) {
	last := make([]string, registerCount)
	for i := 0; ctx.Err() == nil; i++ {
		k := rand.IntN(registerCount)
		r := kvRequest{key: fmt.Sprint("r", k), new: fmt.Sprintf("%d.%d", number, i), old: last[k]}
		one, cancel := context.WithTimeout(context.WithoutCancel(ctx), 4*time.Second)
		switch rand.IntN(4) {
		case 0:
			r.kind = "put"
			h.record(number, r, func() (kvOutcome, error) {
				_, err := client.Put(one, r.key, r.new)
				return kvOutcome{}, err
			})
			// A client with several endpoints now asks the other nodes, which may lack the write.
			check := kvRequest{kind: "compare", key: r.key, old: r.new}
			for range clusterSize - 1 {
				h.record(number, check, func() (kvOutcome, error) {
					return commitIfOld(one, client, check)
				})
			}
		case 1:
			r.kind = "cas"
			h.record(number, r, func() (kvOutcome, error) {
				return commitIfOld(one, client, r, clientv3.OpPut(r.key, r.new))
			})
		case 2:
			h.putUniqueKey(one, client, r.new)
		default:
			r.kind = "get"
			h.record(number, r, func() (o kvOutcome, err error) {
				answer, err := client.Get(one, r.key)
				if err == nil && len(answer.Kvs) > 0 {
					o.value = string(answer.Kvs[0].Value)
				}
				last[k] = o.value
				return o, err
			})
		}
		cancel()
		time.Sleep(rand.N(maxCallerPause))
	}
}

// commitIfOld runs a transaction that executes ops if the key has the request's old value.
func commitIfOld(ctx context.Context, client *clientv3.Client, r kvRequest,
	ops ...clientv3.Op) (kvOutcome, error) {
	is := clientv3.Compare(clientv3.Value(r.key), "=", r.old)
	if r.old == "" {
		is = clientv3.Compare(clientv3.CreateRevision(r.key), "=", 0)
	}
	answer, err := client.Txn(ctx).If(is).Then(ops...).Commit()
	return kvOutcome{matched: err == nil && answer.Succeeded}, err
}

// putUniqueKey writes a key that nobody else writes.
func (h *history) putUniqueKey(ctx context.Context, client *clientv3.Client, name string) {
	key := "unique/" + name
	_, err := client.Put(ctx, key, name)
	h.mu.Lock()
	defer h.mu.Unlock()
	if err == nil {
		h.ackedKeys[key] = name
		h.answerCount++
	}
}

// awaitProgress waits until the callers have received another batch of answers.
func (h *history) awaitProgress(c *processCluster) {
	c.t.Helper()
	before := h.answered()
	c.eventually("callers to be answered", func() bool {
		return h.answered() > before+progressAnswers
	})
}

func (h *history) answered() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.answerCount
}

// TestAcknowledgedWritesSurviveLeaderKills checks the central guarantee: the clients'
// history stays linearizable however often the leader is killed.
func TestAcknowledgedWritesSurviveLeaderKills(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t, "--election", "400ms")
	checkUnderFaults(t, c, func(h *history) {
		for range soakRepeats(4) {
			h.awaitProgress(c)
			leader := c.leader()
			c.kill(leader)
			h.awaitProgress(c)
			c.start(leader)
		}
	})
}

// TestAcknowledgedWritesSurviveLeaderTransfersAndSnapshots also writes large values, so that every
// node takes snapshots and truncates its log. Nodes are killed at arbitrary moments, and those that
// were down for long have to fetch a snapshot from a peer.
func TestAcknowledgedWritesSurviveLeaderTransfersAndSnapshots(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t, "--election", "400ms", "--snapshot-mib", "1")
	checkUnderFaults(t, c, func(*history) {
		for round := range soakRepeats(clusterSize) {
			victim := round%clusterSize + 1
			c.kill(victim)
			c.writeLargeValues(c.client(victim%clusterSize+1), 80)
			c.start(victim)
			leader := c.leader()
			successor := leader%clusterSize + 1
			_, log, code := run(t, "member", "lead", fmt.Sprint(successor), "--wait", "1s",
				"--endpoint", c.addrs[leader-1].client)
			if code != 0 {
				t.Logf("node %d does not take over: %s", successor, log)
			}
		}
	})
	for i := range c.addrs {
		c.eventually("each log to end in a snapshot", func() bool {
			c.writeLargeValues(c.client(), 10)
			snapshots, err := filepath.Glob(filepath.Join(c.dataDir(i+1), "snap-*"))
			require.NoError(t, err)
			_, first := os.Stat(filepath.Join(c.dataDir(i+1), "log-00000001"))
			return len(snapshots) > 0 && os.IsNotExist(first)
		})
	}
}

func TestSnapshotFetchCompletesDespiteRepeatedKills(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t, "--election", "400ms", "--snapshot-mib", "4")
	c.startAll()
	c.leader()
	client := c.client(1, 2)
	put(t, client, "first", "1")
	c.kill(3)
	released := func() bool {
		for _, number := range []int{1, 2} {
			if _, err := os.Stat(filepath.Join(c.dataDir(number), "log-00000001")); err == nil {
				return false
			}
		}
		return true
	}
	for i := range 60 { // about 5 MB that stay in the store
		put(t, client, fmt.Sprint("large/", i), strings.Repeat("ballast ", 10_000))
	}
	c.eventually("the others to let go of what node 3 lacks", func() bool {
		c.writeLargeValues(client, 10)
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

// writeLargeValues writes large values over and over.
func (c *processCluster) writeLargeValues(client *clientv3.Client, count int) {
	value := strings.Repeat("ballast ", 10_000)
	for i := range count {
		put(c.t, client, fmt.Sprint("ballast/", i%10), value)
	}
}

// checkUnderFaults runs concurrent callers while disturb injects faults, and then checks their
// history.
func checkUnderFaults(t *testing.T, c *processCluster, disturb func(*history)) {
	c.startAll()
	c.leader()
	h := &history{begin: time.Now(), ackedKeys: map[string]string{},
		outcomeCounts: map[string]int{}}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var all sync.WaitGroup
	for i := range callerCount {
		// Most callers connect to a single node. The others connect to all nodes.
		client := c.client()
		if i < 2*clusterSize {
			client = c.client(i%clusterSize + 1)
		}
		all.Go(func() { h.runCaller(ctx, client, i) })
	}
	disturb(h)
	h.awaitProgress(c)
	c.eventually("enough to judge: the run must not be idle", h.hasEnoughAcks)
	stop()
	all.Wait()
	h.checkFinalState(t, c)
}

// hasEnoughAcks reports whether enough operations were acknowledged for a meaningful check.
func (h *history) hasEnoughAcks() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.ackedKeys) > 20 && h.outcomeCounts["cas done"] > 20 &&
		h.outcomeCounts["compare done"] > 20
}

// checkFinalState reads all keys through every node, and checks that no acknowledged write is lost
// and that the history is linearizable.
func (h *history) checkFinalState(t *testing.T, c *processCluster) {
	for i := range c.addrs {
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
		for key, value := range h.ackedKeys {
			require.Equal(t, value, found[key], "acknowledged, and not found at node %d", i+1)
		}
		for k := range registerCount {
			r := kvRequest{kind: "get", key: fmt.Sprint("r", k)}
			h.record(callerCount+i, r, func() (o kvOutcome, err error) {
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
	t.Logf("%d unique keys; %v", len(h.ackedKeys), h.outcomeCounts)
	result := porcupine.CheckOperationsTimeout(registerModel, h.ops, 2*time.Minute)
	require.Equal(t, porcupine.Ok, result)
}
