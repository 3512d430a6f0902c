package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/flight"
	"github.com/synodlab/synod/native/internal/rsm/adminapi"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// traceFlags are the flags of `synod trace`.
type traceFlags struct {
	statusFlags
	out, publicURL string
	last           time.Duration
}

// TraceCommand returns `synod trace`.
func TraceCommand() *cobra.Command {
	var f traceFlags
	c := &cobra.Command{
		Use:   "trace [DIR...]",
		Short: "Merge the last minutes of all nodes into one file and a link",
		Long: `Merge what the flight recorders of a cluster hold into one file and a link, which
the page opens. No message arrives there before it was sent, whatever the clocks say.

The node at --endpoint names the others, and all are asked. For a node that is down, give its
data directory, or one with copies of its flight-* files. With directories and without
--endpoint no node is asked.

Beside the file, the last inputs of each node are written: 'synod replay' and the page run its
replica by them again. No file holds keys or values, unless a node ran with --trace-values.

The exit code is 0 if all nodes are in the trace, 1 if one is missing, and 2 if a flag or a
directory is wrong.`,
		Example: `  synod trace
  synod trace --endpoint 10.0.0.1:2379 --last 2m --out incident.jsonl
  synod trace /var/lib/synod`,
		Args: cobra.ArbitraryArgs,
		RunE: func(c *cobra.Command, dirs []string) error {
			asks := len(dirs) == 0 || c.Flags().Changed("endpoint")
			return f.run(c.Context(), c.OutOrStdout(), dirs, asks)
		},
	}
	f.define(c.Flags())
	c.Flags().StringVar(&f.out, "out", "", "write the trace to `FILE`; else to trace-TIME.jsonl")
	c.Flags().DurationVar(&f.last, "last", 10*time.Minute,
		"how far the trace goes back from its newest event; 0: as far as there are events")
	c.Flags().StringVar(&f.publicURL, "public-url", "", "`URL` of the page, where the link begins")
	return c
}

// origin is where the recording of a node was looked for, and what came of it.
type origin struct {
	place     string
	recording *flight.Recording // nil after an error
	err       error
}

func (f *traceFlags) run(ctx context.Context, out io.Writer, dirs []string, asks bool) error {
	_, err := f.request("list", nil)
	if f.last < 0 {
		err = fmt.Errorf("--last %v: 0 or more is expected", f.last)
	}
	if err = cmp.Or(err, cli.CheckURL("--public-url", f.publicURL)); err != nil {
		return cli.BadInput(err)
	}
	origins := map[uint8]*origin{}
	for _, dir := range dirs {
		r, err := ReadFlightDir(dir)
		if err != nil {
			return cli.BadInput(err)
		}
		if other := origins[r.Node()]; other != nil {
			return cli.BadInputf("%s and %s are both of node %d", other.place, dir, r.Node())
		}
		origins[r.Node()] = &origin{place: dir, recording: r}
	}
	if asks {
		if err := f.fetchAll(ctx, origins); err != nil {
			return cli.Failed(err)
		}
	}
	report := TraceReport{Missing: []finding{},
		File: cmp.Or(f.out, time.Now().UTC().Format("trace-20060102-150405.jsonl"))}
	var found []*origin
	var reasons error
	for _, n := range slices.Sorted(maps.Keys(origins)) {
		if o := origins[n]; o.err != nil {
			report.Missing = append(report.Missing, finding{n, o.err.Error(), "add its data " +
				"directory, or a copy: synod trace --endpoint " + f.endpoint + " DIR"})
			reasons = errors.Join(reasons, fmt.Errorf("node %d: %w", n, o.err))
		} else {
			found = append(found, o)
		}
	}
	if len(found) == 0 {
		return cli.Failed(errors.Join(errors.New("no node gave a recording"), reasons))
	}
	if err := report.write(found, f.last, f.publicURL); err != nil {
		return cli.Failed(err)
	}
	if !f.json {
		report.Print(out)
	} else if err := json.NewEncoder(out).Encode(&report); err != nil {
		return cli.Failed(err)
	}
	if reasons != nil {
		return &cli.Exit{Code: cli.ExitUnmet, Err: nil}
	}
	return nil
}

// fetchAll asks the nodes of the cluster that are not among origins, all at once, and adds them.
func (f *traceFlags) fetchAll(ctx context.Context, origins map[uint8]*origin) error {
	first, err := f.ask(ctx, f.endpoint)
	if err != nil {
		return fmt.Errorf("%s: %s\nany node can be asked, or data directories alone", f.endpoint,
			explained(err))
	}
	addresses := map[uint8][]string{}
	for _, m := range first.Members { // a node whose disk was replaced is there twice
		if !m.Witness {
			addresses[m.Node] = append(addresses[m.Node], m.Clients...)
		}
	}
	if first.Self != nil {
		addresses[first.Self.Node] = []string{f.endpoint}
	}
	var all sync.WaitGroup
	for n := range addresses {
		if origins[n] == nil {
			o := new(origin)
			origins[n] = o
			all.Go(func() { *o = f.fetch(ctx, n, addresses[n]) })
		}
	}
	all.Wait()
	return nil
}

// fetch asks node n at the first of its addresses that answers.
func (f *traceFlags) fetch(ctx context.Context, n uint8, addresses []string) origin {
	why := errors.New("it has not told where it serves clients")
	for _, address := range addresses {
		switch r, err := fetchFlight(ctx, &f.tls, address); {
		case err != nil:
			why = fmt.Errorf("%s: %s", address, explained(err))
		case r.Node() != n:
			why = fmt.Errorf("%s has no events of this node: see its --advertise-client", address)
		default:
			return origin{place: address, recording: r}
		}
	}
	return origin{err: why}
}

// ReadFlightDir reads the recording in a directory, and changes nothing there.
func ReadFlightDir(dir string) (*flight.Recording, error) {
	names, err := flight.List(dir)
	if err != nil {
		return nil, err
	}
	r := &flight.Recording{Dead: !inUse(dir)}
	for _, name := range names {
		b, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // a node that runs removes files
			return nil, err
		}
		r.Add(name, b)
	}
	if r.Node() == 0 {
		return nil, fmt.Errorf("%s holds no events of a flight recorder: it is no data directory, "+
			"or its node ran an older version, with --flight-mib 0, or on a full disk", dir)
	}
	return r, nil
}

// inUse reports whether a node runs in a directory.
func inUse(dir string) bool {
	files, err := disk.ReadOnly(dir)
	if err != nil {
		return false // it holds copies alone
	}
	lock, err := files.Lock()
	if err == nil {
		_ = lock.Close() // nothing was written
	}
	_, locked := errors.AsType[*disk.LockedError](err)
	return locked
}

// fetchFlight asks a node for its recording.
func fetchFlight(ctx context.Context, t *clientTLS, address string) (*flight.Recording, error) {
	conn, err := t.connect(address)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	read := func(name string, patience time.Duration) ([]byte, error) {
		ctx, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		back := new(wrapperspb.BytesValue)
		err := conn.Invoke(ctx, adminapi.FlightMethod, &wrapperspb.BytesValue{Value: []byte(name)},
			back, grpc.MaxCallRecvMsgSize(adminapi.MaxFlightFile))
		return back.Value, err
	}
	names, err := read("", 2*statusPatience)
	if status.Code(err) == codes.Unimplemented {
		return nil, errors.New("it runs an older version, which has no flight recorder")
	}
	if err != nil {
		return nil, err
	}
	r := new(flight.Recording)
	for name := range strings.FieldsSeq(string(names)) {
		b, err := read(name, adminapi.FilePatience)
		if err != nil && status.Code(err) != codes.NotFound { // old files go meanwhile
			return nil, err
		}
		r.Add(name, b)
	}
	return r, nil
}
