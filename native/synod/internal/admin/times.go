package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/spf13/pflag"

	"github.com/synodlab/synod/native/internal/keychanges"
	"github.com/synodlab/synod/native/internal/revtime"
	"github.com/synodlab/synod/native/synod/internal/remote"
)

const (
	// otherNodesTimeout bounds the wait for the times of other nodes, some of which may be down.
	otherNodesTimeout = 2 * time.Second
	// reportedSkew is the difference between two clocks that noticeably widens the times.
	reportedSkew = 5 * time.Second
)

// periodFlags select revisions by their times.
type periodFlags struct{ since, until string }

func (f *periodFlags) register(flags *pflag.FlagSet) {
	flags.StringVar(&f.since, "since", "",
		"list nothing that is known to be older than `TIME`, such as 90m, 2d, 14:00 or '2027-01-31 14:00'")
	flags.StringVar(&f.until, "until", "",
		"list nothing that is known to be newer than `TIME`; without a date, it is the first such time after --since")
}

func (f *periodFlags) isSet() bool { return f.since != "" || f.until != "" }

func (f *periodFlags) parse(now time.Time) (t keychanges.Times, err error) {
	if f.since != "" {
		if t.Since, err = revtime.ParseStart(f.since, now); err != nil {
			return t, fmt.Errorf("--since: %w", err)
		}
	}
	if f.until != "" {
		if t.Until, err = revtime.ParseEnd(f.until, t.Since, now); err != nil {
			return t, fmt.Errorf("--until: %w", err)
		}
		if t.Until.Before(t.Since) {
			return t, fmt.Errorf("--since (%s) is later than --until (%s)", revtime.Format(t.Since),
				revtime.Format(t.Until))
		}
	}
	return t, nil
}

// A timeReader asks a cluster's nodes when its revisions were written.
type timeReader struct {
	connection *remote.Flags
	endpoint   string    // of the node to ask first
	log        io.Writer // for warnings
}

// clock implements keychanges.Times.Ask. A listing is useful without times, so it never fails.
func (r timeReader) clock(ctx context.Context, cluster uint64) *revtime.Clock {
	others := sync.OnceValue(func() []revtime.Source { return r.askOthers(ctx, cluster) })
	first, err := r.ask(ctx, r.endpoint, cluster, remote.RequestTimeout)
	switch {
	case err == nil:
	case len(others()) > 0: // as while the first node is not ready
		first = others()[0]
	default:
		fmt.Fprintf(r.log, "synod: warning: the times are unknown: %s: %s\n", r.endpoint,
			remote.ErrorWithHint(err))
		return nil
	}

	if skew := first.Skew().Abs(); skew >= reportedSkew {
		fmt.Fprintf(r.log, "synod: warning: the clocks of node %d and this machine differ by %s, so the times are less precise\n",
			first.Node, skew.Round(time.Second))
	}
	return revtime.NewClock(first, others)
}

func (r timeReader) ask(ctx context.Context, endpoint string, cluster uint64,
	limit time.Duration) (s revtime.Source, err error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	s.Asked = time.Now()
	err = r.connection.CallJSON(ctx, endpoint, revtime.Method, struct{}{}, &s.Answer)
	s.Answered = time.Now()
	if err == nil && s.Cluster != cluster {
		err = errors.New("it belongs to another cluster than the node that served the history")
	}
	return s, err
}

// askOthers returns the answers of the other members, as far as they arrive in time.
func (r timeReader) askOthers(ctx context.Context, cluster uint64) (sources []revtime.Source) {
	// The endpoints may work where the advertised addresses do not, as behind NAT.
	addresses := map[string]bool{}
	for _, endpoint := range r.connection.Endpoints.List {
		addresses[endpoint] = true
	}
	if answer, err := r.connection.QueryNode(ctx, r.endpoint, otherNodesTimeout); err == nil {
		for _, m := range answer.Members {
			isFirst := answer.Self != nil && m.Node == answer.Self.Node
			if !isFirst && len(m.Clients) > 0 {
				addresses[m.Clients[0]] = true
			}
		}
	}
	delete(addresses, r.endpoint)

	var mu sync.Mutex
	var all sync.WaitGroup
	for address := range addresses {
		all.Go(func() {
			if s, err := r.ask(ctx, address, cluster, otherNodesTimeout); err == nil {
				mu.Lock()
				defer mu.Unlock()
				sources = append(sources, s)
			}
		})
	}
	all.Wait()
	return sources
}
