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

// benchResponseTimeout is how long to wait for any response. It is longer than a node's request
// timeout.
const benchResponseTimeout = 15 * time.Second

// loadGenerator sends the requests of `synod bench`.
type loadGenerator struct {
	*benchFlags
	client    *pipeline.Client
	keyPrefix string
	nextKey   []byte // the key of the next request
}

func newLoadGenerator(f *benchFlags, client *pipeline.Client) *loadGenerator {
	prefix := "synod-bench/" + rand.Text()[:6] + "/"
	return &loadGenerator{f, client, prefix, []byte(prefix + "00000000")}
}

// runBenchmark prepares the keys, runs the measurement and deletes the keys. After an error, the
// result covers the requests that succeeded.
func (l *loadGenerator) runBenchmark(ctx context.Context, operation string) (BenchResult, error) {
	if name, password := l.userAndPassword(); name != "" {
		login := &pb.AuthenticateRequest{Name: name, Password: password}
		_, err := l.sendRequests(ctx, 1, pipeline.Authenticate, login)
		if err != nil && !errors.Is(err, rpctypes.ErrGRPCAuthNotEnabled) {
			return BenchResult{}, err
		}
	}
	put := &pb.PutRequest{Key: l.nextKey, Value: make([]byte, l.valueBytes)}
	rand.Read(put.Value)
	method, request, prepared := pipeline.Put, pipeline.Message(put), 1
	total := cmp.Or(l.totalRequests, math.MaxInt)
	if operation == "get" {
		method, prepared = pipeline.Range, min(l.keyCount, total)
		request = &pb.RangeRequest{Key: l.nextKey, Serializable: l.serializableReads}
	}
	// Send at least one put before the clock starts, because a new cluster may still be electing a
	// leader.
	_, err := l.sendRequests(ctx, prepared, pipeline.Put, put)
	var result BenchResult
	if err == nil {
		if l.duration > 0 {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, l.duration)
			defer cancel()
		}
		var seen *latencyHistogram
		began := time.Now()
		seen, err = l.sendRequests(ctx, total, method, request)
		result = seen.benchResult(time.Since(began))
		result.Operation, result.Outstanding = operation, l.maxInFlight
		result.ValueBytes = l.valueBytes
	}
	if !l.keepKeys {
		_, left := l.sendRequests(context.Background(), 1, pipeline.DeleteRange,
			&pb.DeleteRangeRequest{Key: []byte(l.keyPrefix),
				RangeEnd: []byte(clientv3.GetPrefixRangeEnd(l.keyPrefix))})
		err = cmp.Or(err, left)
	}
	return result, err
}

// sendRequests sends a request the given number of times, cycling through the keys. When ctx is
// done or a request fails, it stops sending and waits for the requests in flight.
func (l *loadGenerator) sendRequests(ctx context.Context, times int, method pipeline.Method,
	request pipeline.Message) (seen *latencyHistogram, refused error) {
	silence := time.AfterFunc(benchResponseTimeout, l.client.Close)
	defer silence.Stop()
	seen = new(latencyHistogram)
	began, heard := time.Now(), time.Duration(0)
	sentAt, sent := make([]time.Duration, min(l.maxInFlight, times)), 0 // indexed by request ID
	send := func(id uint32, now time.Duration) error {
		l.setNextKey(sent % l.keyCount)
		sentAt[id], sent = now, sent+1
		return l.client.Send(id, method, request)
	}
	var err error
	for id := 0; id < len(sentAt) && err == nil; id++ {
		err = send(uint32(id), time.Since(began))
	}
	for answered := 0; answered < sent && err == nil; answered++ {
		var answer pipeline.Record
		if answer, err = l.client.Receive(); err != nil {
			break
		}
		now := time.Since(began)
		if now-heard > time.Second {
			heard = now
			silence.Reset(benchResponseTimeout)
		}
		if answer.ID >= uint32(len(sentAt)) {
			return seen, fmt.Errorf("received a response to unknown request %d", answer.ID)
		}
		if answer.Kind != 0 {
			refused = cmp.Or(refused, answer.Err())
			continue
		}
		seen.add(now - sentAt[answer.ID])
		if sent < times && refused == nil && ctx.Err() == nil {
			err = send(answer.ID, now)
		}
	}
	if !silence.Stop() {
		err = fmt.Errorf("no response within %v", benchResponseTimeout)
	}
	return seen, cmp.Or(refused, err)
}

func (l *loadGenerator) setNextKey(n int) {
	for i := len(l.nextKey) - 1; i >= len(l.keyPrefix); i, n = i-1, n/10 {
		l.nextKey[i] = '0' + byte(n%10)
	}
}
