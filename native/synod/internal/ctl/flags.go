package ctl

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.etcd.io/etcd/client/pkg/v3/logutil"
	"go.etcd.io/etcd/pkg/v3/cobrautl"
	etcdflags "go.etcd.io/etcd/pkg/v3/flags"
	"golang.org/x/term"

	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/internal/lookup"
	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/native/synod/internal/remote"
)

// ctlFlags are the flags that all of etcdctl's commands look up by name.
type ctlFlags struct {
	connection remote.Flags
	global     *pflag.FlagSet // those that Synod's own commands do not have

	format                       string
	dialTimeout, commandTimeout  time.Duration
	debug, plaintext, skipVerify bool

	keepAliveTime, keepAliveTimeout   time.Duration
	maxRequestBytes, maxResponseBytes int
	discoveryDomain, discoveryName    string
	insecureDiscovery                 bool
}

func newCtlFlags() *ctlFlags {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	f := &ctlFlags{global: flags}
	f.connection.Endpoints.Appends = true
	// These flags are rarely needed, so the help leaves them out.
	flags.DurationVar(&f.keepAliveTime, "keepalive-time", 2*time.Second, "")
	flags.DurationVar(&f.keepAliveTimeout, "keepalive-timeout", 6*time.Second, "")
	flags.IntVar(&f.maxResponseBytes, "max-recv-bytes", 0, "")
	flags.BoolVar(&f.plaintext, "insecure-transport", true, "")
	flags.BoolVar(&f.skipVerify, "insecure-skip-tls-verify", false, "")
	flags.BoolVar(&f.insecureDiscovery, "insecure-discovery", true, "")
	flags.StringVarP(&f.discoveryDomain, "discovery-srv", "d", "", "")
	flags.StringVar(&f.discoveryName, "discovery-srv-name", "", "")
	flags.VisitAll(func(flag *pflag.Flag) { flag.Hidden = true })

	flags.StringVarP(&f.format, "write-out", "w", "simple",
		"output `FORMAT`: simple, json, table, fields or protobuf")
	flags.Bool("hex", false, "print keys and values in hexadecimal")
	flags.DurationVar(&f.dialTimeout, "dial-timeout", 3*time.Second,
		"keep trying to connect for this `DURATION`")
	flags.DurationVar(&f.commandTimeout, "command-timeout", 5*time.Second,
		"give up on a request after this `DURATION`")
	flags.IntVar(&f.maxRequestBytes, "max-request-bytes", 0,
		"`SIZE` of the largest request, in bytes (default: 2 MiB)")
	flags.BoolVar(&f.debug, "debug", false, "print the client's log")
	return f
}

// detach returns a command without a parent that has the final flags of c, for etcdctl to run with.
//
// etcdctl applies its variables to the flags that a command inherits, and exits if one of them is
// set already. A detached command inherits none. Unsetting the variables would work too, but the
// programs that `lock` and `watch` run may need them.
func (f *ctlFlags) detach(c *cobra.Command) (*cobra.Command, error) {
	err := f.applyEtcdctlVariables(c.Flags())
	// etcdctl's own prompt would count the time for typing against --command-timeout.
	if err == nil && f.connection.User != "" && term.IsTerminal(int(os.Stdin.Fd())) {
		err = f.connection.PromptForPassword()
	}
	if err != nil {
		return nil, badArgs(err)
	}

	if !f.debug { // the log repeats each error as a long line of JSON
		logutil.DefaultZapLoggerConfig.OutputPaths = nil
	}

	detached := &cobra.Command{Use: c.Use}
	f.limitLookups(c.Flags())
	endpoints := sync.OnceValue(func() []string {
		list, exit := f.findEndpoints(c)
		if exit != nil {
			fmt.Fprintln(c.ErrOrStderr(), "synod:", exit)
			os.Exit(exit.Code)
		}

		f.connection.ResolveLogin(c.Context())
		// etcd's client would use certificates even with unix:PATH. It reads them after the list.
		if !slices.ContainsFunc(list, f.connection.UsesTLS) {
			f.connection.CertFiles = certs.Files{}
			for _, name := range [...]string{"cacert", "cert", "key"} {
				c.Flag(name).Changed = false
			}
		}
		if err := decodeCertFiles(&f.connection.CertFiles); err != nil {
			fmt.Fprintln(c.ErrOrStderr(), "synod:", err)
			os.Exit(cobrautl.ExitBadArgs)
		}

		etcdctlEndpoints.Store(&list)
		return list
	})

	f.allowForLookups(detached.Flags(), c.Flags(), endpoints)
	detached.Flags().AddFlagSet(c.Flags())
	detached.Flags().AddFlag(&pflag.Flag{Name: "endpoints", Value: lazyList(endpoints)})
	return detached, nil
}

// limitLookups makes the timeouts that the user has set apply to the lookup of a name too.
func (f *ctlFlags) limitLookups(flags *pflag.FlagSet) {
	limit := lookup.Timeout
	if flags.Changed("dial-timeout") {
		limit = min(limit, max(f.dialTimeout, remote.DialTimeout))
	}
	if flags.Changed("command-timeout") {
		limit = min(limit, max(f.dialTimeout, f.commandTimeout))
	}
	if limit < lookup.Timeout {
		f.connection.LookupLimit = limit
	}
}

// allowForLookups defines those of etcdctl's timeouts that the user has not set. Reading one waits
// for the endpoints, so that it begins only after their lookup.
func (f *ctlFlags) allowForLookups(detached, original *pflag.FlagSet, endpoints func() []string) {
	for _, name := range [...]string{"dial-timeout", "command-timeout"} {
		if original.Changed(name) {
			continue
		}
		usual, _ := original.GetDuration(name) // newCtlFlags has defined it
		detached.AddFlag(&pflag.Flag{
			Name: name,
			Value: lazyDuration(func() time.Duration {
				return usual + f.connection.ProxyAllowance(endpoints()[0])
			}),
		})
	}
}

// applyEtcdctlVariables sets the flags that are still unset from ETCDCTL_ variables. These come
// last, because they may be left over from the etcd cluster that Synod has replaced.
func (f *ctlFlags) applyEtcdctlVariables(flags *pflag.FlagSet) (err error) {
	names := []string{"endpoints", "cacert", "cert", "key", "user", "password"}
	f.global.VisitAll(func(flag *pflag.Flag) { names = append(names, flag.Name) })
	hasCluster := f.connection.Endpoints.IsSet
	hasPassword := strings.Contains(f.connection.User, ":")
	for _, name := range names {
		variable := etcdflags.FlagToEnv("ETCDCTL", name)
		value := os.Getenv(variable)
		if value == "" || flags.Changed(name) || (hasPassword && name == "password") ||
			(hasCluster && (name == "endpoints" || name == "discovery-srv")) {
			continue
		}
		if err := flags.Set(name, value); err != nil {
			return fmt.Errorf("%s: %w", variable, cli.ExplainValue(err))
		}
	}
	return nil
}

// findEndpoints checks that a node answers, and returns the endpoints for etcd's client, which
// would only report an exceeded deadline, or wait forever.
func (f *ctlFlags) findEndpoints(c *cobra.Command) ([]string, *cli.Exit) {
	cluster := remote.Flags{
		Endpoints:   f.connection.Endpoints,
		CertFiles:   f.connection.CertFiles,
		LookupLimit: f.connection.LookupLimit,
	}
	if err := cluster.Validate(); err != nil {
		return nil, &cli.Exit{Code: cobrautl.ExitBadArgs, Err: err}
	}

	list, asksEach := cluster.Endpoints.List, c.Parent().Name() == "endpoint"
	if asksEach && f.format != "simple" {
		reportLookups(c, cluster.AwaitLookupsBriefly(c.Context()))
		f.explainWaits(c, list...)
		return list, nil // a script expects an entry for each endpoint, even if all are down
	}

	node, err := f.awaitNode(c, &cluster)
	list = cluster.Endpoints.List // it may have grown
	// The probe does not know etcdctl's other TLS flags, so its handshake says nothing about them.
	if err == nil && node.Err != nil && f.plaintext && !f.skipVerify {
		err = fmt.Errorf("%s: %s", node.Endpoint, remote.ErrorWithHint(node.Err))
	}

	switch {
	case err != nil && f.connection.User != "": // etcdctl would fail at the login
		return nil, &cli.Exit{Code: cobrautl.ExitBadConnection, Err: err}
	case err != nil:
		return nil, &cli.Exit{Code: cobrautl.ExitError, Err: err}
	case c.Parent().Name() == "auth" && c.Name() == "enable" &&
		wouldLockOut(c.Context(), &cluster, node.Endpoint):
		return nil, &cli.Exit{Code: cobrautl.ExitError, Err: errLockout}
	}

	// Unless a command goes to every node, it waits only if none of them serves.
	if asksEach || c.Name() == "defrag" {
		f.explainWaits(c, list...)
	} else if node.Reach == remote.ReachedNode {
		f.explainWaits(c, node.Endpoint)
	}

	switch {
	case asksEach:
		reportLookups(c, cluster.AwaitLookupsBriefly(c.Context()))
		return list, nil
	case c.Name() == "defrag": // unlike a diagnosis, it must reach every node
		reportLookups(c, cluster.AwaitLookups(c.Context()))
		return list, nil
	case c.Parent().Name() == "snapshot": // the node that confirms its state must also send it
		return []string{node.Endpoint}, nil
	}

	// etcd's client uses TLS either with all endpoints or with none.
	secure := f.connection.UsesTLS(node.Endpoint)
	list = slices.DeleteFunc(slices.Clone(list),
		func(endpoint string) bool { return f.connection.UsesTLS(endpoint) != secure })

	// Through a proxy, the client uses the first endpoint that it can reach.
	if remote.ProxyFor(node.Endpoint) != nil {
		at := slices.Index(list, node.Endpoint)
		list = slices.Concat(list[at:], list[:at])
	}

	return list, nil
}

// explainWaits says why nodes keep the command waiting, before one of its timeouts ends it.
func (f *ctlFlags) explainWaits(c *cobra.Command, endpoints ...string) {
	delay := remote.WaitNoticeDelay
	for _, timeout := range []time.Duration{f.dialTimeout, f.commandTimeout} {
		if timeout > 0 {
			delay = min(delay, timeout*2/3)
		}
	}
	// The checks end with the process, which etcdctl may exit at any moment.
	_ = f.connection.ExplainWaits(c.Context(), c.ErrOrStderr(), delay, endpoints...)
}

// reportLookups prints failed and pending lookups, for which etcd's client would only report an
// exceeded deadline.
func reportLookups(c *cobra.Command, failures []error) {
	for _, err := range failures {
		fmt.Fprintln(c.ErrOrStderr(), "synod:", err)
	}
}

// awaitNode repeats FindNode for --dial-timeout, because a script may just have started the node.
func (f *ctlFlags) awaitNode(c *cobra.Command, cluster *remote.Flags) (remote.ProbeResult, error) {
	total := max(f.dialTimeout, min(f.commandTimeout, remote.RequestTimeout))
	for end := time.Now().Add(f.dialTimeout); ; time.Sleep(100 * time.Millisecond) {
		node, err := cluster.FindNode(c.Context(), max(f.dialTimeout, remote.DialTimeout), total)
		// A proxy accepts connections for a node that has not started yet, and closes them.
		closed := node.Err != nil &&
			strings.HasSuffix(remote.ErrorWithHint(node.Err), remote.ConnectionClosedHint)
		if (!closed && !errors.Is(err, remote.ErrNoNode)) || time.Now().After(end) {
			return node, err
		}
	}
}

// lazyList is a read-only flag value that is computed when it is needed. It lets etcdctl report
// invalid arguments before the search for a node begins.
type lazyList func() []string

// String implements pflag.Value.
func (l lazyList) String() string { return "[" + strings.Join(l(), ",") + "]" }

// Type implements pflag.Value.
func (lazyList) Type() string { return "stringSlice" }

// Set implements pflag.Value.
func (lazyList) Set(string) error { return errors.ErrUnsupported }

// lazyDuration is like lazyList, for a duration.
type lazyDuration func() time.Duration

// String implements pflag.Value.
func (l lazyDuration) String() string { return l().String() }

// Type implements pflag.Value.
func (lazyDuration) Type() string { return "duration" }

// Set implements pflag.Value.
func (lazyDuration) Set(string) error { return errors.ErrUnsupported }
