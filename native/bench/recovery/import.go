package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
)

const (
	// The links need about four seconds for the writes that the import keeps in flight.
	importLinkMbit, importWriters, importValueBytes = 4, 60, 32 << 10
	importPutTimeout                                = 30 * time.Second
	importWarmup                                    = 10 * time.Second

	lightPuts, lightPutInterval = 100, 200 * time.Millisecond
	lightPutTimeout             = 5 * time.Second // the default of etcdctl
)

func importBenchmark() benchmark {
	return benchmark{
		name:    "import",
		measure: measureImport,
		title: fmt.Sprintf(
			"A light client beside an import, %d Mbit/s, round trip %v", importLinkMbit,
			overloadRoundTrip),
	}
}

// measureImport keeps a fixed number of large puts in flight at the leader, each on a connection
// of its own, while another client of the leader sends small puts.
func measureImport(ctx context.Context, x *cluster) ([]metric, error) {
	leader, err := x.Leader(ctx)
	if err != nil {
		return nil, err
	}
	x.throttleLinks(importLinkMbit, overloadRoundTrip)
	var (
		imported importResults
		writers  sync.WaitGroup
	)
	load, stop := context.WithCancel(ctx)
	defer writers.Wait()
	defer stop()
	for n := range importWriters {
		conn, err := grpc.NewClient(x.Endpoint(leader),
			grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			return nil, err
		}
		defer conn.Close()
		writers.Go(func() { imported.write(load, pb.NewKVClient(conn), n) })
	}
	time.Sleep(importWarmup)
	begin := time.Now()
	latencies := sendLightPuts(ctx, x, leader)
	end := time.Now()
	stop()
	writers.Wait()

	var acknowledged float64
	for _, at := range imported.ackTimes {
		if at.After(begin) && at.Before(end) {
			acknowledged++
		}
	}
	succeeded, _ := slices.BinarySearch(latencies, lightPutTimeout)
	median := metric{
		name:     "median latency of a small put, s",
		decimals: 2,
		value:    latencies[lightPuts/2].Seconds(),
	}
	if succeeded <= lightPuts/2 {
		median.exactness = lowerBoundOnly
	}
	return []metric{
		{name: "small puts that succeeded, %", value: 100 * float64(succeeded) / lightPuts},
		median,
		{
			name: "the import's rate, % of capacity",
			value: 100 * acknowledged * 8 *
				importValueBytes / (importLinkMbit * 1e6 * end.Sub(begin).Seconds()),
		},
		{name: "the import's refusals", value: float64(imported.refusals)},
		{name: "the import's other errors", value: float64(imported.otherErrors)},
	}, ctx.Err()
}

// sendLightPuts returns the sorted latencies of small puts. A put that fails counts as a timeout.
func sendLightPuts(ctx context.Context, x *cluster, node int) []time.Duration {
	latencies := make([]time.Duration, lightPuts)
	var puts sync.WaitGroup
	for n := range latencies {
		puts.Go(func() {
			begin := time.Now()
			latencies[n] = lightPutTimeout
			if x.Write(ctx, node, "light", "small", lightPutTimeout) == nil {
				latencies[n] = time.Since(begin)
			}
		})
		time.Sleep(lightPutInterval)
	}
	puts.Wait()
	slices.Sort(latencies)
	return latencies
}

// importResults collects the outcomes of an import's writes.
type importResults struct {
	mu                    sync.Mutex
	ackTimes              []time.Time
	refusals, otherErrors int
}

// write overwrites key number n until ctx is done. It pauses after each error.
func (r *importResults) write(ctx context.Context, client pb.KVClient, n int) {
	request := &pb.PutRequest{Key: numberedKey(n), Value: make([]byte, importValueBytes)}
	for {
		rand.Read(request.Value)
		call, cancel := context.WithTimeout(ctx, importPutTimeout)
		_, err := client.Put(call, request)
		cancel()
		if ctx.Err() != nil {
			return
		}
		r.record(err)
		if err != nil {
			time.Sleep(300 * time.Millisecond)
		}
	}
}

func (r *importResults) record(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch status.Code(err) {
	case codes.OK:
		r.ackTimes = append(r.ackTimes, time.Now())
	case codes.ResourceExhausted:
		r.refusals++
	default:
		r.otherErrors++
	}
}
