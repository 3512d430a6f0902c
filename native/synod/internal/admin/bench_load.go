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

// benchTimeout is how long to wait for any response. It is longer than a node's request timeout.
const benchTimeout = 15 * time.Second

// loadGenerator sends the requests of `synod bench`.
type loadGenerator struct {
	*benchFlags
	client *pipeline.Client
	prefix string
	key    []byte // the key of the next request
}

func newLoadGenerator(f *benchFlags, client *pipeline.Client) *loadGenerator {
	prefix := "synod-bench/" + rand.Text()[:6] + "/"
	return &loadGenerator{f, client, prefix, []byte(prefix + "00000000")}
}

// measure prepares the keys, runs the measurement and deletes the keys. After an error, the result
// covers the requests that succeeded.
func (l *loadGenerator) measure(ctx context.Context, operation string) (BenchResult, error) {
	if name, password := l.account(); name != "" {
		login := &pb.AuthenticateRequest{Name: name, Password: password}
		_, err := l.repeat(ctx, 1, pipeline.Authenticate, login)
		if err != nil && !errors.Is(err, rpctypes.ErrGRPCAuthNotEnabled) {
			return BenchResult{}, err
		}
	}
	put := &pb.PutRequest{Key: l.key, Value: make([]byte, l.valueBytes)}
	rand.Read(put.Value)
	method, request, prepared := pipeline.Put, pipeline.Message(put), 1
	total := cmp.Or(l.total, math.MaxInt)
	if operation == "get" {
		method, prepared = pipeline.Range, min(l.keys, total)
		request = &pb.RangeRequest{Key: l.key, Serializable: l.serializable}
	}
	// Send at least one put before the clock starts, because a new cluster may still be electing a
	// leader.
	_, err := l.repeat(ctx, prepared, pipeline.Put, put)
	var result BenchResult
	if err == nil {
		if l.duration > 0 {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, l.duration)
			defer cancel()
		}
		var seen *latencies
		began := time.Now()
		seen, err = l.repeat(ctx, total, method, request)
		result = seen.result(time.Since(began))
		result.Operation, result.Outstanding = operation, l.outstanding
		result.ValueBytes = l.valueBytes
	}
	if !l.keep {
		_, left := l.repeat(context.Background(), 1, pipeline.DeleteRange, &pb.DeleteRangeRequest{
			Key: []byte(l.prefix), RangeEnd: []byte(clientv3.GetPrefixRangeEnd(l.prefix))})
		err = cmp.Or(err, left)
	}
	return result, err
}

// repeat sends a request the given number of times, cycling through the keys. When ctx is done or a
// request fails, it stops sending and waits for the requests in flight.
func (l *loadGenerator) repeat(ctx context.Context, times int, method pipeline.Method,
	request pipeline.Message) (seen *latencies, refused error) {
	silence := time.AfterFunc(benchTimeout, l.client.Close)
	defer silence.Stop()
	seen = new(latencies)
	began, heard := time.Now(), time.Duration(0)
	sentAt, sent := make([]time.Duration, min(l.outstanding, times)), 0 // indexed by request ID
	send := func(id uint32, now time.Duration) error {
		l.chooseKey(sent % l.keys)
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
			silence.Reset(benchTimeout)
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
		err = fmt.Errorf("no response within %v", benchTimeout)
	}
	return seen, cmp.Or(refused, err)
}

func (l *loadGenerator) chooseKey(n int) {
	for i := len(l.key) - 1; i >= len(l.prefix); i, n = i-1, n/10 {
		l.key[i] = '0' + byte(n%10)
	}
}
