package play

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
)

const (
	// writeInterval limits the client's rate, and thus the precision of a measured pause.
	writeInterval = 3 * time.Millisecond
	// chartInterval is the time that one bar of the page's chart covers.
	chartInterval = 100 * time.Millisecond
)

// A writer is the client of one step. It writes the keys prefix+"1", prefix+"2" and so on, one at a
// time, each with its number as the value. Its times count from began.
type writer struct {
	prefix string
	began  time.Time

	mu        sync.Mutex
	confirmed []time.Duration // when each write was confirmed
}

func (n *localNode) dial() (*grpc.ClientConn, error) {
	return grpc.NewClient(n.client, grpc.WithTransportCredentials(insecure.NewCredentials()))
}

// run writes through a node until ctx ends or the cluster refuses a write for good.
func (w *writer) run(ctx context.Context, through *localNode) error {
	conn, err := through.dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	for pace := time.Tick(writeInterval); ; <-pace {
		number := strconv.Itoa(w.count() + 1)
		_, err := pb.NewKVClient(conn).Put(ctx,
			&pb.PutRequest{Key: []byte(w.prefix + number), Value: []byte(number)})
		switch {
		case err == nil:
			w.mu.Lock()
			w.confirmed = append(w.confirmed, w.now())
			w.mu.Unlock()
		case ctx.Err() != nil:
			return nil
		case status.Code(err) != codes.Unavailable:
			return fmt.Errorf("the cluster refuses the client's writes: %s",
				status.Convert(err).Message())
		}
	}
}

func (w *writer) now() time.Duration { return time.Since(w.began) }

func (w *writer) times() []time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.confirmed // it is only appended to
}

func (w *writer) count() int { return len(w.times()) }

// longestPause returns the longest time between two confirmations that ends after since.
func longestPause(confirmed []time.Duration, since time.Duration) (longest time.Duration) {
	for i := 1; i < len(confirmed); i++ {
		if confirmed[i] > since {
			longest = max(longest, confirmed[i]-confirmed[i-1])
		}
	}
	return longest
}

// chart counts the confirmations in each chartInterval that has ended.
func (w *writer) chart() []int {
	bars := make([]int, w.now()/chartInterval)
	for _, at := range w.times() {
		if i := int(at / chartInterval); i < len(bars) {
			bars[i]++
		}
	}
	return bars
}

// readBack returns the number of confirmed writes that are missing from a node's store.
func (w *writer) readBack(ctx context.Context, n *localNode) (missing int, err error) {
	conn, err := n.dial()
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	confirmed := w.count()
	found, err := pb.NewKVClient(conn).Range(ctx, &pb.RangeRequest{
		Key:      []byte(w.prefix),
		RangeEnd: []byte(clientv3.GetPrefixRangeEnd(w.prefix)),
	})
	if err != nil {
		return 0, err
	}
	stored := map[string]string{}
	for _, pair := range found.Kvs {
		stored[string(pair.Key)] = string(pair.Value)
	}
	for i := range confirmed {
		if number := strconv.Itoa(i + 1); stored[w.prefix+number] != number {
			missing++
		}
	}
	return missing, nil
}
