package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/native/bench/internal/servers"
)

// A figure is an index into a sample.
type figure int

const (
	rate        figure = iota // requests per second
	p99                       // latency in milliseconds
	cpu                       // microseconds per request, of all three servers together
	allocations               // per request, of all three servers together
	p50                       // latency in milliseconds
	numFigures
)

type sample [numFigures]float64

// A row holds the samples of a load, by round and contender.
type row struct {
	load
	rounds [][]sample
}

// compare measures a group, with new clusters in each round, and prints its tables.
func (b *bench) compare(ctx context.Context, g group) error {
	var rows []*row
	for _, l := range g.loads {
		if b.rows.MatchString(l.String()) {
			l.total = max(int(float64(l.total)*b.scale), l.clients)
			rows = append(rows, &row{load: l})
		}
	}
	if len(rows) == 0 {
		fmt.Fprintf(os.Stderr, "%s: no row matches -rows\n", g.name)
		return nil
	}
	for round := range b.rounds {
		fmt.Fprintf(os.Stderr, "%s: round %d of %d\n", g.name, round+1, b.rounds)
		var clusters []*servers.Cluster
		for which := range b.contenders() {
			clusters = append(clusters, b.cluster(which))
		}
		err := b.withClusters(ctx, g.network, clusters, func() (err error) {
			for i := 0; i < len(rows) && err == nil; i++ {
				err = b.addRound(ctx, g, clusters, rows[i])
			}
			return errors.Join(err, b.profile.finish(ctx, clusters[synod]))
		})
		if err != nil {
			return err
		}
	}
	printGroup(g, rows)
	return nil
}

// addRound measures the load of a row once on each cluster.
func (b *bench) addRound(ctx context.Context, g group, clusters []*servers.Cluster, r *row) error {
	samples := make([]sample, len(clusters))
	r.rounds = append(r.rounds, samples)
	measure := func(ctx context.Context, which int) (err error) {
		if samples[which], err = b.measure(ctx, g, clusters[which], r.load); err != nil {
			return fmt.Errorf("%s, %s, %v: %w", contenderNames[which], g.name, r.load, err)
		}
		return nil
	}
	// Distant nodes wait for their links and leave the machine idle, so they need not take turns.
	if g.roundTrip > 0 {
		return parallel(ctx, len(clusters), measure)
	}
	for i := range clusters {
		if err := measure(ctx, (len(r.rounds)+i)%len(clusters)); err != nil {
			return err
		}
	}
	return nil
}

func (b *bench) measure(ctx context.Context, g group, x *servers.Cluster, l load) (sample, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(max(b.scale, 1)*float64(3*time.Minute)))
	defer cancel()
	send, err := g.prepare(b, ctx, x, &l)
	if err != nil {
		return sample{}, err
	}
	send = b.profile.wrapSender(x, send)
	if !slices.Contains(g.columns, cpu) {
		return send(ctx)
	}
	return withCosts(ctx, x, l.total, send)
}

// settleTime lets the servers finish deferred work, such as the commit of etcd's database every
// 100 ms. That work then counts toward the load that caused it.
const settleTime = 150 * time.Millisecond

// withCosts sends a load, and adds the servers' CPU time and allocations to its sample.
func withCosts(ctx context.Context, x *servers.Cluster, requests int, send sender) (sample, error) {
	var failed error
	objects := func() float64 {
		n, err := totalAllocations(ctx, x)
		failed = errors.Join(failed, err)
		return n
	}
	micros := func() float64 {
		used, _, err := x.Usage()
		failed = errors.Join(failed, err)
		return float64(used.Microseconds())
	}
	objectsBefore, microsBefore := objects(), micros()
	s, err := send(ctx)
	if err != nil {
		return s, err
	}
	time.Sleep(settleTime)
	s[cpu] = (micros() - microsBefore) / float64(requests)
	objectsAfter := objects()
	overhead := objects() - objectsAfter // serving the metrics allocates too
	s[allocations] = (objectsAfter - objectsBefore - overhead) / float64(requests)
	return s, failed
}

// timeRequests has the clients of a load send its requests, which are numbered from 0. It returns
// their latencies.
func timeRequests(ctx context.Context, l *load,
	request func(ctx context.Context, client, number int) error) (sample, error) {
	millis := make([]float64, l.total)
	var begun atomic.Int64
	err := parallel(ctx, l.clients, func(ctx context.Context, client int) error {
		for {
			number, began := int(begun.Add(1))-1, time.Now()
			if number >= l.total {
				return nil
			}
			if err := request(ctx, client, number); err != nil {
				return err
			}
			millis[number] = 1000 * time.Since(began).Seconds()
		}
	})
	slices.Sort(millis)
	return sample{p50: median(millis), p99: millis[l.total*99/100]}, err
}

func median(all []float64) float64 {
	slices.Sort(all)
	return (all[(len(all)-1)/2] + all[len(all)/2]) / 2
}
