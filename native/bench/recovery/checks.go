package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"syscall"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

const probeInterval = 50 * time.Millisecond

var errNotBack = fmt.Errorf("not back after %v without a command", patience)

// call makes one attempt at a request to node i. If the cluster has passwords, it logs in only
// when the node rejects the last token, so that logins do not add to the measured times.
func (r *round) call(ctx context.Context, i int, send func(context.Context, pb.KVClient) error,
) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	kv := pb.NewKVClient(r.conns[i])
	if r.Password == "" {
		return send(ctx, kv)
	}
	sendWith := func(token string) error {
		return send(metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, token), kv)
	}
	if token, ok := r.tokens.Load(i); ok {
		if err := sendWith(token.(string)); status.Code(err) != codes.Unauthenticated {
			return err
		}
	}
	response, err := pb.NewAuthClient(r.conns[i]).Authenticate(ctx,
		&pb.AuthenticateRequest{Name: "root", Password: r.Password})
	if err != nil {
		return err
	}
	r.tokens.Store(i, response.Token)
	return sendWith(response.Token)
}

func (r *round) put(ctx context.Context, i int, key string, value []byte) error {
	return r.call(ctx, i, func(ctx context.Context, kv pb.KVClient) error {
		_, err := kv.Put(ctx, &pb.PutRequest{Key: []byte(key), Value: value})
		return err
	})
}

// probe writes a new key at node i, and remembers it for checkData if it is acknowledged.
func (r *round) probe(ctx context.Context, i int) error {
	key := fmt.Sprint("probe/", r.probes.Add(1))
	err := r.put(ctx, i, key, []byte(key))
	if err == nil {
		r.ackedProbes.Store(key, nil)
	}
	return err
}

// awaitWrite probes node i until it acknowledges a write, or for at most limit. The probes
// overlap, so that one that hangs does not delay the result.
func (r *round) awaitWrite(ctx context.Context, i int, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	results := make(chan error)
	last := context.DeadlineExceeded
	go sendOpenLoop(ctx, new(sync.WaitGroup), probeInterval, func(int) {
		select {
		case results <- r.probe(ctx, i):
		case <-ctx.Done():
		}
	})

	for {
		select {
		case err := <-results:
			if err == nil {
				return nil
			}
			// The last probes fail only because the wait ends, which explains nothing.
			if deadline, _ := ctx.Deadline(); time.Until(deadline) > time.Second {
				last = err
			}
		case <-ctx.Done():
			return fmt.Errorf("node %d accepts no write: %w", i+1, last)
		}
	}
}

// awaitRecovery returns the time until every node has acknowledged a write and passed /readyz.
func (r *round) awaitRecovery(ctx context.Context) (time.Duration, error) {
	ended := time.Now()
	waiting, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	stopSupervising := repeat(ctx, time.Second, func() error {
		err := r.handleExits(ctx)
		if err != nil {
			cancel()
		}
		return err
	})

	writes := make([]time.Duration, r.Size())
	err := forEach(r.nodes(), func(i int) error {
		err := r.awaitWrite(waiting, i, patience)
		if slices.Contains(r.victims, i) {
			writes[i] = time.Since(ended)
		}
		if err == nil && r.awaitHealthy(waiting, i) != nil {
			_, body := httpGet(ctx, r.Health(i), "/readyz")
			err = fmt.Errorf("node %d fails /readyz: %q", i+1, body)
		}
		return err
	})

	took := time.Since(ended)
	firstWrite := slices.Max(writes)
	if err := cmp.Or(stopSupervising(), ctx.Err()); err != nil {
		return 0, err
	}

	r.tally.firstWrites = append(r.tally.firstWrites, firstWrite)
	r.tally.recoveries = append(r.tally.recoveries, took)
	r.details += fmt.Sprintf("  leader %d, fault at %v until %s", r.leader+1, numbers(r.victims),
		ended.Format("15:04:05.000"))
	if err != nil {
		r.details += "\n"
		return took, fmt.Errorf("%w: %w", errNotBack, err)
	}
	r.details += fmt.Sprintf(", first write after %.2f s, all ready after %.2f s\n",
		firstWrite.Seconds(), took.Seconds())
	return took, nil
}

// checkVotesAndData checks that every voter votes, and that every node has h's final values and
// all acknowledged probes, both now and after a crash of the whole cluster.
func (r *round) checkVotesAndData(ctx context.Context, h *history) error {
	checkData := func(i int) error { return r.checkData(ctx, i, h) }
	err := errors.Join(r.checkVotes(ctx), forEach(r.nodes(), checkData), r.handleExits(ctx))
	if err != nil {
		return err
	}
	for i := range r.Hosts {
		r.Kill(i)
	}
	if err := r.startNodes(ctx, r.hostsExcept()); err != nil {
		return err
	}
	if err := errors.Join(forEach(r.nodes(), checkData), r.handleExits(ctx)); err != nil {
		return fmt.Errorf("after a restart of all nodes: %w", err)
	}
	return nil
}

// checkVotes freezes as many voters as the cluster can spare, so that a write needs the votes of
// all the others. Each voter takes its turn, which also tests the links between followers.
func (r *round) checkVotes(ctx context.Context) error {
	voters := r.countVoters()
	for first := range voters {
		var frozen []int
		for n := range voters / 2 {
			frozen = append(frozen, (first+n)%voters)
		}
		if err := r.suspend(ctx, frozen); err != nil {
			return err
		}
		running := r.hostsExcept(frozen...)
		err := r.awaitWrite(ctx, running[0], slowLimit) // A witness is never the first.
		if err := errors.Join(err, r.signal(frozen, syscall.SIGCONT)); err != nil {
			return fmt.Errorf("one of the nodes %v does not vote: %w", numbers(running), err)
		}
	}
	return nil
}

// checkData checks that node i has h's final values, and all acknowledged probes.
func (r *round) checkData(ctx context.Context, i int, h *history) error {
	missing := maps.Clone(h.finalValues)
	for key := range r.ackedProbes.Range {
		missing[key.(string)] = key.(string)
	}

	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var response *pb.RangeResponse
	var last error
	err := pollUntil(ctx, "a read", func() bool {
		last = r.call(ctx, i, func(ctx context.Context, kv pb.KVClient) (err error) {
			response, err = kv.Range(ctx,
				&pb.RangeRequest{Key: []byte("key/"), RangeEnd: []byte("probe0")})
			return err
		})
		return last == nil
	})
	if err != nil {
		return fmt.Errorf("reading all keys at node %d: %w", i+1, last)
	}

	for _, kv := range response.Kvs {
		// A write that timed out may still have been executed after the history's final read.
		if missing[string(kv.Key)] == string(kv.Value) || kv.ModRevision > h.lastRevision {
			delete(missing, string(kv.Key))
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("node %d has lost acknowledged writes: %v", i+1, missing)
	}
	return nil
}
