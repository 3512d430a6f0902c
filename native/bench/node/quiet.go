package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/synodlab/synod/native/bench/internal/servers"
)

const (
	// quietWarmUp covers the scrubber's first pass, and the first renewal of every lease.
	quietWarmUp = 25 * time.Second
	// quietWindow covers one of the garbage collections that Go forces on an idle process.
	quietWindow = 2 * time.Minute
)

// A quietLoad is a row of the group quiet.
type quietLoad struct {
	workload
	measure func(*quietRun, context.Context) (metricSample, error)
	metrics []metricIndex
	limits  metricSample // upper bounds for Synod's own figures
	once    bool         // it takes long, and counts only bytes, which hardly vary
	inTurn  bool         // the clients of all contenders together could overload the machine
}

var (
	quietMetrics = []metricIndex{metricCoreShare, metricWritten, metricRead}
	quietLoads   = []quietLoad{
		{
			workload: quietWorkload("idle", 0, 0.7),
			metrics:  quietMetrics,
			measure:  (*quietRun).measureAllNodes,
			limits:   metricSample{metricWritten: 0.01},
		},
		{
			workload: quietWorkload("files", 0, 0),
			metrics:  []metricIndex{metricRead},
			once:     true,
			measure:  (*quietRun).measureFiles,
			limits:   metricSample{metricRead: 5},
		},
		{
			workload: quietWorkload("trickle", 1, 0),
			metrics:  quietMetrics,
			measure:  (*quietRun).measureTrickle,
			limits:   metricSample{metricRead: 2},
		},
		{
			workload: quietWorkload("sessions", 300, 0.8),
			metrics:  quietMetrics,
			measure:  sessionsWithTTL(10),
			limits:   metricSample{metricWritten: 15},
		},
		{
			workload: quietWorkload("sessions-5s", 300, 0),
			metrics:  quietMetrics,
			measure:  sessionsWithTTL(5),
			limits:   metricSample{metricWritten: 15},
		},
		{
			workload: quietWorkload("sessions-4s", 300, 1),
			metrics:  quietMetrics,
			measure:  sessionsWithTTL(4),
			limits:   metricSample{metricWritten: 15},
		},
		{
			workload: quietWorkload("connections", 5000, 0.7),
			metrics:  quietMetrics,
			measure:  (*quietRun).measureConnections,
			inTurn:   true,
		},
		{
			workload: quietWorkload("renewal", 1, 0),
			metrics:  []metricIndex{metricP50, metricToPut},
			measure:  (*quietRun).measureLoneRenewal,
			limits:   metricSample{metricToPut: 1.2},
		},
	}
)

func quietWorkload(kind string, clients int, cpuRelativeToEtcd float64) workload {
	return workload{
		kind:    kind,
		clients: clients,
		targets: synodToEtcdRatioGoals{metricCoreShare: {max: cpuRelativeToEtcd}},
	}
}

// compareQuiet measures the group quiet, and prints a table for each load.
func (b *bench) compareQuiet(ctx context.Context) (failed error) {
	// Thousands of clients make the heap too large for the setting that suits the other groups.
	defer debug.SetGCPercent(debug.SetGCPercent(100))

	for _, l := range quietLoads {
		if !b.workloadFilter.MatchString(l.String()) {
			continue
		}

		result := &workloadResult{workload: l.workload}
		rounds := b.rounds
		if l.once {
			rounds = 1
		}

		for round := range rounds {
			fmt.Fprintf(os.Stderr, "quiet, %v: round %d of %d\n", l, round+1, rounds)
			samples, err := b.measureQuietRound(ctx, l, round)
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if err != nil {
				failed = errors.Join(failed, err) // keep the other rounds, which take long
				continue
			}
			result.samplesByRound = append(result.samplesByRound, samples)
		}

		if len(result.samplesByRound) > 0 {
			printQuietResult(l, result)
		}
	}

	return failed
}

// measureQuietRound runs a load on a new cluster of each contender. If possible, they run at the
// same time, so that other work on the machine affects them alike.
func (b *bench) measureQuietRound(ctx context.Context, l quietLoad, round int) (
	[]metricSample, error) {
	samples := make([]metricSample, len(b.programsToCompare()))
	var order []int
	for i := range samples {
		order = append(order, (round+i)%len(samples))
	}
	atOnce := len(order)
	if l.inTurn {
		atOnce = 1
	}
	for contenders := range slices.Chunk(order, atOnce) {
		if err := b.measureQuietTogether(ctx, l, contenders, samples); err != nil {
			return nil, err
		}
	}
	return samples, nil
}

// measureQuietTogether sets the samples of some contenders.
func (b *bench) measureQuietTogether(ctx context.Context, l quietLoad, contenders []int,
	samples []metricSample) error {
	var clusters []*servers.Cluster
	for _, which := range contenders {
		clusters = append(clusters, b.newCluster(which))
	}

	var prepared sync.WaitGroup
	prepared.Add(len(clusters))
	measure := func(ctx context.Context, i int) (err error) {
		which := contenders[i]
		ctx, fail := context.WithCancelCause(ctx)
		defer fail(nil)
		arrive := sync.OnceFunc(prepared.Done)
		defer arrive() // the others must not wait for a contender that has failed

		r := &quietRun{
			bench:       b,
			cluster:     clusters[i],
			clients:     l.clients,
			fail:        fail,
			awaitOthers: func() { arrive(); prepared.Wait() },
		}
		if r.leader, err = r.cluster.Leader(ctx); err == nil {
			samples[which], err = l.measure(r, ctx)
		}
		if err != nil {
			err = cmp.Or(context.Cause(ctx), err) // a client in the background may have failed
			return fmt.Errorf("%s, quiet, %v: %w", contenderNames[which], l, err)
		}

		if l.inTurn { // a round takes long, so show its progress
			fmt.Fprintf(os.Stderr, "%s: %.1f%% of a core\n", contenderNames[which],
				samples[which][metricCoreShare])
		}
		return nil
	}

	return b.withClusters(ctx, networkConfig{}, clusters, func() error {
		return runParallel(ctx, len(clusters), measure)
	})
}

// A quietRun is one round of a quiet load on one cluster.
type quietRun struct {
	bench           *bench
	cluster         *servers.Cluster
	leader, clients int
	fail            func(error) // ends the round, from a client in the background
	awaitOthers     func()      // waits until every contender has its clients and its data
}

func (r *quietRun) window() time.Duration {
	return time.Duration(float64(quietWindow) * r.bench.requestMultiplier)
}

func (r *quietRun) measureAllNodes(ctx context.Context) (metricSample, error) {
	return r.observe(ctx, quietWarmUp, r.window(), 0, 1, 2)
}

// observe returns the mean cost of some nodes during a window of time.
func (r *quietRun) observe(ctx context.Context, warmUp, window time.Duration, nodes ...int) (
	metricSample, error) {
	r.awaitOthers()
	if err := sleep(ctx, warmUp); err != nil {
		return metricSample{}, err
	}

	measure := func(ctx context.Context) (s metricSample, failed error) {
		total := func() (sum servers.Cost) {
			for _, i := range nodes {
				c, err := r.cluster.Cost(i)
				failed = errors.Join(failed, err)
				sum.CPU += c.CPU
				sum.Read += c.Read
				sum.Written += c.Written
			}
			return sum
		}

		before := total()
		began := time.Now()
		if err := sleep(ctx, window); err != nil {
			return s, err
		}
		after := total()

		nodeTime := time.Since(began) * time.Duration(len(nodes))
		s[metricCoreShare] = 100 * float64(after.CPU-before.CPU) / float64(nodeTime)
		s[metricRead] = gigabytesADay(after.Read-before.Read, nodeTime)
		s[metricWritten] = gigabytesADay(after.Written-before.Written, nodeTime)
		return s, failed
	}

	return r.bench.profiler.withCPUProfile(r.cluster, measure)(ctx)
}

func gigabytesADay(bytes int64, in time.Duration) float64 {
	return float64(bytes) / 1e9 * 24 / in.Hours()
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return context.Cause(ctx)
}

// printQuietResult prints every contender's own figures, because many of etcd's are zero.
func printQuietResult(l quietLoad, r *workloadResult) {
	contenders := contenderNames[:len(r.samplesByRound[0])]
	figure := func(which int, f metricIndex) float64 {
		return r.median(func(s []metricSample) float64 { return s[which][f] })
	}

	rows := [][]string{{"Measurement", strings.Join(contenders, " / "), "Relative to etcd"}}
	ratios := metricSample{}
	for _, f := range l.metrics {
		var figures []string
		for which := range contenders {
			figures = append(figures, formatMetric(figure(which, f)))
		}
		ratio := ""
		if len(contenders) > contenderEtcd && (f == metricCoreShare || f == metricP50) {
			ratios[f] = r.medianSynodMetricRatio(f, contenderEtcd)
			ratio = formatMetric(ratios[f])
		}
		rows = append(rows, []string{metricHeadings[f], strings.Join(figures, " / "), ratio})
	}
	printTable("quiet: "+l.String(), rows)

	for _, f := range l.metrics {
		name := fmt.Sprintf("%v, %s", l, metricHeadings[f])
		metricGoal{max: l.limits[f]}.reportIfMissed(name, figure(contenderSynod, f))
		l.targets[f].reportIfMissed(name+", relative to etcd", ratios[f])
	}
}
