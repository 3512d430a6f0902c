package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/adminapi"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// memberFlags are the flags of `synod member`.
type memberFlags struct {
	endpoint string
	json     bool
	era      uint32
	quorums  string
	witness  string
	address  string
	wait     time.Duration
	tls      clientTLS
}

// MemberCommand returns `synod member`.
func MemberCommand() *cobra.Command {
	var f memberFlags
	c := &cobra.Command{
		Use:   "member",
		Short: "Show and change which nodes vote in a running cluster",
		Long: `Show and change which nodes vote in a running cluster.

A node that was started with 'synod serve --join' copies the data of the others; 'add' gives it
a vote once it has caught up. A node that lost its disk is started with the same flags as before
and copies the data, too; 'replace' gives its new disk the vote of the lost one. 'remove' takes
a node out of the cluster. It can then be switched off, and serves nobody until it is added again.

Two nodes can take a witness as their third voter, with 'add --witness': a Durable Object that
is asked only while one of them is away.

Each change makes a new configuration, with the next era number. With --era the change is
refused if another configuration is the newest by now. When the command returns, the new
configuration is in force.

Any node can be asked: it passes the request on to the leader.

The exit code is 0 if the change was made, 1 if it was refused or its outcome is unknown, and 2
if a flag is wrong.`,
		Example: `  synod member list
  synod member add 4 --wait 1m
  synod member add 3 --witness wss://witness.example.com/demo
  synod member replace 2 --endpoint 127.0.0.1:2479
  synod member remove 1 --era 3
  synod member list --endpoint https://10.0.0.1:2379 --cacert ca.crt --cert client.crt \
    --key client.key
  synod member lead 2`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return cli.BadInputf("there is no command %q; `synod member --help` lists them",
					"member "+args[0])
			}
			return nil
		},
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	f.define(c.PersistentFlags())
	c.AddCommand(f.command("list", "Show the voters, the learners and the quorum sizes", false),
		f.command("add", "Give a node a vote, as soon as it has caught up", true),
		f.command("promote", "Give a node a vote, if it has caught up already", true),
		f.command("replace", "Give a node's new disk the vote of its old one", true),
		f.command("remove", "Take a node out of the cluster", true),
		f.command("lead", "Make a voter the leader", true))
	return c
}

// define defines the flags of all commands that ask a node.
func (f *memberFlags) define(flags *pflag.FlagSet) {
	flags.StringVar(&f.endpoint, "endpoint", "127.0.0.1:2379",
		"`HOST:PORT` at which any node serves clients")
	flags.BoolVar(&f.json, "json", false, "print the answer as JSON")
	f.tls.define(flags)
}

func (f *memberFlags) command(op, short string, changes bool) *cobra.Command {
	c := &cobra.Command{Use: op, Short: short, Args: cli.NoArgs,
		RunE: func(c *cobra.Command, args []string) error {
			r, err := f.request(op, args)
			if err != nil {
				return cli.BadInput(err)
			}
			return f.run(c.Context(), c.OutOrStdout(), c.ErrOrStderr(), r)
		}}
	if !changes {
		return c
	}
	c.Use, c.Args = op+" NODE", cli.OneArg("the number of a node")
	c.Flags().DurationVar(&f.wait, "wait", 10*time.Second,
		"how long the change may take, catching up included")
	if op == "add" {
		c.Flags().StringVar(&f.witness, "witness", "",
			"add the witness at `URL`; the nodes need --witness-secret-file")
		c.Flags().StringVar(&f.address, "address", "",
			"announce the node's `HOST:PORT`; needed if its certificate names only its host")
	}
	if op != "lead" {
		c.Flags().Uint32Var(&f.era, "era", 0,
			"refuse the change unless `ERA` is the newest; 0: whichever is the newest")
		c.Flags().StringVar(&f.quorums, "quorums", "",
			"sizes of the new quorums, as `PREPARE/ACCEPT`; needed if the present ones are no "+
				"majorities")
	}
	return c
}

// request checks the flags, and makes the request of them.
func (f *memberFlags) request(op string, args []string) (*adminapi.MemberRequest, error) {
	r := &adminapi.MemberRequest{Op: op, Era: f.era, WaitMS: f.wait.Milliseconds(),
		Address: f.address}
	if f.address != "" && (f.witness != "" || !cli.Dialable(f.address)) {
		return nil, fmt.Errorf("--address %q: HOST:PORT is expected, and no --witness", f.address)
	}
	if _, _, err := f.tls.endpoint(f.endpoint); err != nil {
		return nil, err
	}
	if f.wait < 0 || f.wait > time.Hour {
		return nil, fmt.Errorf("--wait %v: up to 1h is expected", f.wait)
	}
	if len(args) == 1 {
		n, err := strconv.Atoi(args[0])
		if err != nil || n < 1 || n >= paxos.MaxNodes {
			return nil, fmt.Errorf("%q: the number of a node, from 1 to %d, is expected", args[0],
				paxos.MaxNodes-1)
		}
		r.Node = uint8(n)
	}
	if f.witness != "" {
		if err := node.CheckWitnessURL(f.witness); err != nil {
			return nil, fmt.Errorf("--witness: %w", err)
		}
		// An older node would pass over the address, and add a machine.
		r.Op, r.Witness = "add witness", f.witness
	}
	if f.quorums == "" {
		return r, nil
	}
	prepare, accept, _ := strings.Cut(f.quorums, "/")
	p, err1 := strconv.ParseUint(prepare, 10, 8)
	a, err2 := strconv.ParseUint(accept, 10, 8)
	if err1 != nil || err2 != nil || p < 1 || a < 1 || p >= paxos.MaxNodes || a >= paxos.MaxNodes {
		return nil, fmt.Errorf("--quorums %q: two sizes are expected, as in 2/2", f.quorums)
	}
	r.Prepare, r.Accept = uint8(p), uint8(a)
	return r, nil
}

// run asks a node, and prints its answer.
func (f *memberFlags) run(ctx context.Context, out, log io.Writer,
	r *adminapi.MemberRequest) error {
	const grace = 5 * time.Second
	ctx, cancel := context.WithTimeout(ctx, f.wait+grace)
	defer cancel()
	end := func() {}
	if r.Op == "add" || r.Op == "replace" {
		end = f.showCatchingUp(ctx, log, r.Node)
	}
	answer, err := askNode(ctx, &f.tls, f.endpoint, r)
	end()
	if err != nil {
		return cli.Failed(fmt.Errorf("%s: %s", f.endpoint, explained(err)))
	}
	if f.json {
		return cli.Failed(json.NewEncoder(out).Encode(answer))
	}
	printMembers(out, answer)
	return nil
}

func askNode(ctx context.Context, t *clientTLS, endpoint string,
	r *adminapi.MemberRequest) (*adminapi.MemberAnswer, error) {
	conn, err := t.connect(endpoint)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	b, err := json.Marshal(r)
	if err != nil {
		return nil, err
	}
	back := new(wrapperspb.BytesValue)
	err = conn.Invoke(ctx, adminapi.MemberMethod, &wrapperspb.BytesValue{Value: b}, back)
	if err != nil {
		return nil, err
	}
	answer := new(adminapi.MemberAnswer)
	return answer, json.Unmarshal(back.Value, answer)
}

func printMembers(out io.Writer, a *adminapi.MemberAnswer) {
	if a.Era == 0 {
		fmt.Fprintln(out, "this node knows of no cluster yet: it has not met all founders, "+
			"or, with --join, no member")
	} else {
		fmt.Fprintf(out, "era %d, from slot %d: quorums of %d to prepare, %d to accept\n", a.Era,
			a.From, a.Prepare, a.Accept)
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	named := slices.ContainsFunc(a.Members, func(m adminapi.MemberLine) bool {
		return m.Name != ""
	})
	column := func(name string) string {
		if !named {
			return ""
		}
		return "\t" + name
	}
	fmt.Fprintln(w, "node\trole\tlife\tdisk\tup\tpeers\tclients"+column("name"))
	for _, m := range a.Members {
		role, life, up := m.ShownRole(), strconv.Itoa(int(m.Life)), "yes"
		if m.Node == a.Leader && m.Life != 0 {
			role = "leader"
		}
		if m.Life == 0 {
			life = "-"
		}
		if !m.Up {
			up = "no"
		}
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%s\t%s\t%s%s\n", m.Node, role, life, m.Disk, up, m.Peer,
			strings.Join(m.Clients, ","), column(m.Name))
	}
	_ = w.Flush() // the command checks its output as a whole
	for _, m := range a.Members {
		if m.Note != "" {
			fmt.Fprintln(out, m.Note)
		}
	}
}
