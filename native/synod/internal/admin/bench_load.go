package admin

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/synodlab/synod/native/pipeline"
)

const (
	// benchResponseTimeout is how long to wait for any request to succeed. It is longer than a
	// node's request timeout.
	benchResponseTimeout = 15 * time.Second
	// benchRetryDelay is how long to wait after a node has refused all requests in flight.
	benchRetryDelay = 50 * time.Millisecond
)

// pipeliningClient is implemented by [pipeline.Client].
type pipeliningClient interface {
	Send(id uint32, method pipeline.Method, request pipeline.Message) error
	Receive() (pipeline.Record, error)
	Close()
}

// pendingRequest is a request that is in flight or waits for a retry.
type pendingRequest struct {
	key       int
	firstSent time.Duration
}

// loadGenerator sends the requests of `synod bench`.
type loadGenerator struct {
	*benchFlags
	client    pipeliningClient
	keyPrefix string
	nextKey   []byte // the key of the next request
	budget    *putBudget
}

func newLoadGenerator(f *benchFlags, client pipeliningClient) *loadGenerator {
	prefix := "synod-bench/" + rand.Text()[:6] + "/"
	return &loadGenerator{f, client, prefix, []byte(prefix + "00000000"), nil}
}

// runBenchmark prepares the keys, runs the measurement and deletes the keys. After an error, the
// result covers the requests that succeeded.
func (l *loadGenerator) runBenchmark(ctx context.Context, operation string) (BenchResult, error) {
	if name, password := l.UserAndPassword(); name != "" {
		login := &pb.AuthenticateRequest{Name: name, Password: password}
		_, err := l.sendRequests(ctx, 1, pipeline.Authenticate, login)
		if err != nil && !errors.Is(err, rpctypes.ErrGRPCAuthNotEnabled) {
			return BenchResult{}, err
		}
	}

	put := &pb.PutRequest{Key: l.nextKey, Value: make([]byte, l.valueBytes)}
	rand.Read(put.Value)
	method := pipeline.Put
	request := pipeline.Message(put)
	prepared := 1
	total := cmp.Or(l.totalRequests, math.MaxInt)
	if operation == "get" {
		method = pipeline.Range
		prepared = min(l.keyCount, total)
		request = &pb.RangeRequest{Key: l.nextKey, Serializable: l.serializableReads}
	}

	// Send at least one put before the clock starts, because a new cluster may still be electing a
	// leader.
	_, err := l.sendRequests(ctx, prepared, pipeline.Put, put)

	var result BenchResult
	if err == nil && !l.budget.isExhausted() {
		if l.duration > 0 {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, l.duration)
			defer cancel()
		}
		result, err = l.sendRequests(ctx, total, method, request)
		result.Operation = operation
		result.Outstanding = l.maxInFlight
		result.ValueBytes = l.valueBytes
	}
	result.StoppedAtQuota = l.budget.isExhausted()

	if !l.keepKeys {
		_, left := l.sendRequests(context.Background(), 1, pipeline.DeleteRange,
			&pb.DeleteRangeRequest{
				Key:      []byte(l.keyPrefix),
				RangeEnd: []byte(clientv3.GetPrefixRangeEnd(l.keyPrefix)),
			})
		err = cmp.Or(err, left)
	}

	return result, err
}

// sendRequests sends a request the given number of times, cycling through the keys. When ctx is
// done or a request fails, it stops sending and waits for the requests in flight. Requests that an
// overloaded node refuses are retried, and their latency counts from the first attempt.
func (l *loadGenerator) sendRequests(ctx context.Context, times int, method pipeline.Method,
	request pipeline.Message) (BenchResult, error) {
	silence := time.AfterFunc(benchResponseTimeout, l.client.Close)
	defer silence.Stop()
	var (
		began       = time.Now()
		lastSuccess time.Duration // updated once a second
		latencies   latencyHistogram
		pending     = make([]pendingRequest, min(l.maxInFlight, times)) // indexed by request ID
		toRetry     []uint32

		started, inFlight, refusals int
		requestErr, connErr         error
	)
	send := func(id uint32) {
		l.setNextKey(pending[id].key)
		inFlight++
		connErr = cmp.Or(connErr, l.client.Send(id, method, request))
	}
	start := func(id uint32, now time.Duration) {
		if method == pipeline.Put && !l.budget.take() {
			return
		}
		pending[id] = pendingRequest{key: started % l.keyCount, firstSent: now}
		started++
		send(id)
	}
	for id := 0; id < len(pending) && connErr == nil; id++ {
		start(uint32(id), time.Since(began))
	}
	for inFlight > 0 && connErr == nil {
		var answer pipeline.Record
		if answer, connErr = l.client.Receive(); connErr != nil {
			break
		}
		if answer.ID >= uint32(len(pending)) {
			connErr = fmt.Errorf("received a response to unknown request %d", answer.ID)
			break
		}
		inFlight--
		now := time.Since(began)
		err := answer.Err()
		switch {
		case err == nil:
			latencies.add(now - pending[answer.ID].firstSent)
			if now-lastSuccess > time.Second {
				lastSuccess = now
				silence.Reset(benchResponseTimeout)
			}
		case errors.Is(err, rpctypes.ErrGRPCRequestTooManyRequests):
			refusals++
			toRetry = append(toRetry, answer.ID)
			// Retrying at once would add to the overload, so each success allows one retry. If
			// no other response is due, a delay takes its place.
			if inFlight > 0 {
				continue
			}
			time.Sleep(benchRetryDelay)
		default:
			requestErr = cmp.Or(requestErr, err)
		}
		if requestErr != nil || ctx.Err() != nil {
			continue
		}
		if len(toRetry) > 0 {
			send(toRetry[0])
			toRetry = toRetry[1:]
		}
		if err == nil && started < times {
			start(answer.ID, now)
		}
	}
	if !silence.Stop() {
		connErr = fmt.Errorf("no successful response within %v", benchResponseTimeout)
	}
	// Without a single success, there is no result to report the refusals in.
	if refusals > 0 && latencies.totalCount == 0 {
		requestErr = cmp.Or(requestErr, rpctypes.ErrGRPCRequestTooManyRequests)
	}
	result := latencies.benchResult(time.Since(began))
	result.Refusals = refusals
	return result, cmp.Or(requestErr, connErr)
}

func (l *loadGenerator) setNextKey(n int) {
	for i := len(l.nextKey) - 1; i >= len(l.keyPrefix); i, n = i-1, n/10 {
		l.nextKey[i] = '0' + byte(n%10)
	}
}
