package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/signal"
	"time"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/native/pipeline"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

const (
	// benchTotal is how many requests are made if neither a number nor a time is given.
	benchTotal = 100_000
	// maxBenchValue and maxBenchKeys bound the flags; a key ends in eight digits.
	maxBenchValue, maxBenchKeys = 1 << 20, 100_000_000
)

// benchFlags are the flags of `synod bench`.
type benchFlags struct {
	clientTLS
	at                                   string
	outstanding, total, keys, valueBytes int
	lasts                                time.Duration
	serializable, keep, json             bool
}

// BenchCommand returns `synod bench`.
func BenchCommand() *cobra.Command {
	var f benchFlags
	c := &cobra.Command{
		Use:   "bench [put|get]",
		Short: "Measure a cluster: requests a second, and a histogram of their latencies",
		Long: `Measure a cluster: requests a second, and a histogram of their latencies.

It sends puts, or linearizable gets, over one WebSocket (/kv) and keeps --outstanding of them under
way: each answer is followed by the next request. An interrupt ends it early, with a result.

The keys begin with synod-bench/ and a random name, and are deleted at the end. Their history
counts against the cluster's quota until it is compacted.

The exit code is 0 if all requests succeeded, 1 if one failed, which ends the measurement, and 2 if
a flag is wrong.`,
		Example: `  synod bench
  synod bench get --outstanding 1 --for 10s
  synod bench --endpoint 10.0.0.1:2379 --json | jq .latency_ms.p99`,
		ValidArgs: []string{"put", "get"},
		RunE: func(c *cobra.Command, args []string) error {
			operation, err := f.check(args)
			if err != nil {
				return cli.BadInput(err)
			}
			ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt)
			defer stop()
			context.AfterFunc(ctx, stop) // a second interrupt ends the process
			return f.run(ctx, operation, c.OutOrStdout())
		},
	}
	flags := c.Flags()
	f.define(flags)
	flags.StringVar(&f.at, "endpoint", "127.0.0.1:2379", "`HOST:PORT` where a node serves clients")
	flags.IntVar(&f.outstanding, "outstanding", 1000, "`NUMBER` of requests under way at a time")
	flags.IntVar(&f.total, "total", 0, "`NUMBER` of requests; without it and --for: 100000")
	flags.DurationVar(&f.lasts, "for", 0, "end after this `DURATION`")
	flags.IntVar(&f.keys, "keys", 10_000, "`NUMBER` of keys, which are used in turn")
	flags.IntVar(&f.valueBytes, "value-bytes", 256, "`SIZE` of each value")
	flags.BoolVar(&f.serializable, "serializable", false, "have the node answer gets by itself")
	flags.BoolVar(&f.keep, "keep", false, "leave the keys in the store")
	flags.BoolVar(&f.json, "json", false, "print one JSON object")
	return c
}

// check returns the operation that is to be measured.
func (f *benchFlags) check(args []string) (operation string, err error) {
	operation = append(args, "put")[0]
	switch {
	case len(args) > 1 || operation != "put" && operation != "get":
		err = fmt.Errorf("put or get is expected, not %q", args)
	case f.outstanding < 1 || f.outstanding > pipeline.MaxOutstanding:
		err = fmt.Errorf("--outstanding %d: 1 to %d is expected", f.outstanding,
			pipeline.MaxOutstanding)
	case f.keys < 1 || f.keys > maxBenchKeys:
		err = fmt.Errorf("--keys %d: 1 to %d is expected", f.keys, maxBenchKeys)
	case f.valueBytes < 0 || f.valueBytes > maxBenchValue:
		err = fmt.Errorf("--value-bytes %d: 0 to %d is expected", f.valueBytes, maxBenchValue)
	case f.total < 0:
		err = fmt.Errorf("--total %d: a number above 0 is expected", f.total)
	case f.lasts < 0:
		err = fmt.Errorf("--for %v: a time above 0 is expected", f.lasts)
	case f.serializable && operation != "get":
		err = fmt.Errorf("--serializable is for `synod bench get`")
	case f.total == 0 && f.lasts == 0:
		f.total = benchTotal
	}
	return operation, err
}

func (f *benchFlags) run(ctx context.Context, operation string, out io.Writer) error {
	address, config, err := f.transport(f.at)
	if err != nil {
		return cli.BadInput(err)
	}
	dialing, cancel := context.WithTimeout(ctx, statusPatience)
	defer cancel()
	client, err := pipeline.Dial(dialing, address, config)
	if err != nil {
		return cli.Failed(fmt.Errorf("no node serves /kv at %s: %s", address, explained(err)))
	}
	defer client.Close()
	result, err := newLoad(f, client).measure(ctx, operation)
	if result.Requests > 0 {
		if f.json {
			_ = json.NewEncoder(out).Encode(result) // main tells of output that was lost
		} else {
			result.print(out)
		}
	}
	if err != nil {
		return cli.Failed(fmt.Errorf("a request to %s failed: %s", address, explained(err)))
	}
	return nil
}
