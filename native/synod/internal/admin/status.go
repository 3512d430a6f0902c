package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/native/internal/rsm/adminapi"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

const (
	// statusPatience is how long a node may take to answer.
	statusPatience = 3 * time.Second
	// statusEvery is the pause of --watch.
	statusEvery = 2 * time.Second
	// farBehind is how many slots a node may be behind before that is told: a healthy one is behind
	// by what is under way, which is a window of slots at most.
	farBehind = 10_000
	// nearlyFull is the share of the quota from which on it is told, in percent.
	nearlyFull = 80
)

// statusFlags are the flags of `synod status`.
type statusFlags struct {
	memberFlags
	watch bool
}

// StatusCommand returns `synod status`.
func StatusCommand() *cobra.Command {
	var f statusFlags
	c := &cobra.Command{
		Use:   "status",
		Short: "Show the whole cluster: who leads, what is wrong, and what to do",
		Long: `Show the whole cluster, by way of any node.

It tells who leads, which nodes are up, how far each is behind, and how large the store is; then
what is wrong, and what to do about it. The node at --endpoint knows of the others, and these are
asked, too, at the addresses that they gave for clients.

The exit code is 0 if the cluster is healthy, 1 if something needs a person, though clients may
be served, or if there was no answer, and 2 if a flag is wrong.`,
		Example: `  synod status
  synod status --endpoint 10.0.0.1:2379
  synod status --json | jq '.nodes[].behind'`,
		Args: cli.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt)
			defer stop()
			return f.run(ctx, c.OutOrStdout())
		},
	}
	f.define(c.Flags())
	c.Flags().BoolVar(&f.watch, "watch", false, "show it again every 2 seconds, until an interrupt")
	return c
}

func (f *statusFlags) run(ctx context.Context, out io.Writer) error {
	if _, err := f.request("list", nil); err != nil {
		return cli.BadInput(err)
	}
	for {
		s, err := f.look(ctx)
		if !f.watch || ctx.Err() != nil {
			if err != nil {
				return cli.Failed(err)
			}
			return f.show(out, s)
		}
		if cli.IsTerminal(out) && !f.json {
			fmt.Fprint(out, "\x1b[H\x1b[2J")
		}
		if err != nil {
			fmt.Fprintln(out, err)
		} else {
			_ = f.show(out, s) // whether it is healthy is for who reads it
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(statusEvery):
		}
	}
}

// show prints a status. Its error is the exit code.
func (f *statusFlags) show(out io.Writer, s *clusterStatus) error {
	if f.json {
		if err := json.NewEncoder(out).Encode(s); err != nil {
			return cli.Failed(err)
		}
	} else {
		s.print(out)
	}
	if !s.Healthy {
		return &cli.Exit{Code: cli.ExitUnmet, Err: nil}
	}
	return nil
}

// clusterStatus is what `synod status` finds out. Its fields in JSON are for scripts.
type clusterStatus struct {
	Healthy  bool         `json:"healthy"`
	Leader   uint8        `json:"leader,omitempty"`
	Era      uint32       `json:"era"`
	Nodes    []nodeStatus `json:"nodes"`
	Problems []finding    `json:"problems"`
	Notes    []finding    `json:"notes"`
}

// nodeStatus is what is known of one node: by the leader, or who else was asked, and by itself.
type nodeStatus struct {
	adminapi.MemberLine
	Error string              `json:"error,omitempty"` // why it did not answer
	Self  *adminapi.NodeState `json:"self,omitempty"`  // nil if it did not, or is an older version
}

// finding is something that a person should know, and what to do about it.
type finding struct {
	Node uint8  `json:"node,omitempty"` // 0: the cluster
	What string `json:"what"`
	Do   string `json:"do,omitempty"`
}

// look asks the node at the endpoint, and then all that it knows.
func (f *statusFlags) look(ctx context.Context) (*clusterStatus, error) {
	first, err := f.ask(ctx, f.endpoint)
	if err != nil {
		return nil, fmt.Errorf("%s: %s", f.endpoint, explained(err))
	}
	answers := make([]*adminapi.MemberAnswer, len(first.Members))
	s := &clusterStatus{Nodes: make([]nodeStatus, len(first.Members))}
	var all sync.WaitGroup
	for i := range first.Members {
		s.Nodes[i].MemberLine = first.Members[i]
		if first.Members[i].Witness {
			continue
		}
		if first.Self != nil && first.Self.Node == first.Members[i].Node {
			answers[i] = first
			continue
		}
		all.Go(func() {
			answer, err := f.askAny(ctx, first.Members[i].Clients)
			if answers[i] = answer; err != nil {
				s.Nodes[i].Error = err.Error()
			}
		})
	}
	all.Wait()
	s.merge(first, answers)
	s.judge()
	return s, nil
}

// askAny asks a node at the first of its addresses that answers.
func (f *statusFlags) askAny(ctx context.Context,
	addresses []string) (*adminapi.MemberAnswer, error) {
	err := errors.New("it has not told where it serves clients")
	for _, address := range addresses {
		var answer *adminapi.MemberAnswer
		if answer, err = f.ask(ctx, address); err == nil {
			return answer, nil
		}
		err = errors.New(explained(err))
	}
	return nil, err
}

func (f *statusFlags) ask(ctx context.Context, address string) (*adminapi.MemberAnswer, error) {
	ctx, cancel := context.WithTimeout(ctx, statusPatience)
	defer cancel()
	return askNode(ctx, &f.tls, address, &adminapi.MemberRequest{Op: "list"})
}

// merge takes what each node says of itself, and what the leader says of all, if it answered.
func (s *clusterStatus) merge(first *adminapi.MemberAnswer, answers []*adminapi.MemberAnswer) {
	teller := first
	for i, a := range answers {
		if a != nil {
			s.Nodes[i].Self = a.Self
		}
		if a != nil && a.Leader == s.Nodes[i].Node {
			teller = a
		}
	}
	s.Leader, s.Era = teller.Leader, teller.Era
	for i := range s.Nodes {
		n := &s.Nodes[i]
		for _, m := range teller.Members {
			if m.Node == n.Node && m.Disk == n.Disk {
				n.MemberLine = m
			}
		}
	}
}

// judge finds what is wrong.
func (s *clusterStatus) judge() {
	s.Problems, s.Notes = []finding{}, []finding{}
	voters, up, versions := 0, 0, map[string]bool{}
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if n.Role == "voter" {
			voters++
			if n.Up {
				up++
			}
		}
		switch {
		case n.Witness: // each machine tells if it has trouble with it
		case !n.Up && s.Era == 0:
			s.problem(n.Node, "not met yet", "start it")
		case !n.Up:
			s.problem(n.Node, "down, or the others do not reach it", fmt.Sprintf("start it; if "+
				"its disk is lost, start it with an empty directory, and then: synod member "+
				"replace %d", n.Node))
		case n.Error != "":
			s.Notes = append(s.Notes, finding{n.Node, "up, but it did not answer here: " + n.Error,
				"see its --advertise-client"})
		case n.Self == nil:
			s.Notes = append(s.Notes, finding{n.Node, "an older version, which tells less", ""})
		default:
			versions[n.Self.Version] = true
			s.judgeNode(n)
		}
	}
	if s.Era != 0 && s.Leader == 0 {
		s.problem(0, "no leader is known: writes wait", fmt.Sprintf("%d of %d voters are up; "+
			"start the others, and look at the network between them", up, voters))
	}
	if len(versions) > 1 {
		s.Notes = append(s.Notes, finding{0, "the nodes run several versions",
			"finish the upgrade"})
	}
	s.Healthy = len(s.Problems) == 0
}

// problem notes a problem, unless it is known: what is wrong with the cluster, several nodes tell.
func (s *clusterStatus) problem(node uint8, what, do string) {
	if f := (finding{node, what, do}); !slices.Contains(s.Problems, f) {
		s.Problems = append(s.Problems, f)
	}
}

// judgeNode finds what is wrong with a node that answered.
func (s *clusterStatus) judgeNode(n *nodeStatus) {
	self := n.Self
	for _, text := range self.Troubles { // they say what to do, once there is a cluster
		do := ""
		if s.Era == 0 {
			do = "start all founding nodes; each must reach the others' peer addresses"
		}
		s.problem(n.Node, text, do)
	}
	if !self.Ready && len(self.Troubles) == 0 {
		s.problem(n.Node, "not ready: it has not caught up yet", "wait")
	}
	if n.Behind != nil && *n.Behind > farBehind {
		s.problem(n.Node, fmt.Sprintf("%d slots behind", *n.Behind),
			"wait; if that grows, look at its disk and its link")
	}
	for _, alarm := range self.Alarms {
		do := "make room: delete keys and compact, or raise the quota; then: etcdctl alarm disarm"
		if alarm == "CORRUPT" {
			do = "replace the node whose copy differs (synod member replace NODE); then: etcdctl " +
				"alarm disarm"
		}
		s.problem(0, "alarm "+alarm+": writes are refused", do)
	}
	if q := self.Quota; q > 0 && len(self.Alarms) == 0 && self.Bytes*100 >= q*nearlyFull {
		s.problem(n.Node, fmt.Sprintf("the store takes %d %% of its quota", self.Bytes*100/q),
			"compact, delete keys, or raise the quota")
	}
}

func (s *clusterStatus) print(out io.Writer) {
	word := "healthy"
	if !s.Healthy {
		word = "NOT healthy"
	}
	leads := "nobody leads"
	if s.Leader != 0 {
		leads = fmt.Sprintf("node %d leads", s.Leader)
	}
	fmt.Fprintf(out, "%s: %s\n\n", word, leads)
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "node\trole\tup\tbehind\trevision\tstore\tquota\tversion\tclients")
	for i := range s.Nodes {
		n := &s.Nodes[i]
		role, up, behind := n.ShownRole(), "yes", "-"
		if n.Node == s.Leader && n.Role == "voter" {
			role = "leader"
		}
		if !n.Up {
			up = "no"
		}
		if n.Behind != nil {
			behind = fmt.Sprint(*n.Behind)
		}
		revision, store, quota, version := "-", "-", "-", "-"
		if n.Self != nil {
			version = n.Self.Version
		}
		if n.Self != nil && !n.Self.NoStore {
			revision, store = fmt.Sprint(n.Self.Revision), cli.FormatBytes(n.Self.Bytes)
			if n.Self.Quota > 0 {
				quota = cli.FormatBytes(n.Self.Quota)
			}
		}
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", n.Node, role, up, behind, revision,
			store, quota, version, strings.Join(n.Clients, ","))
	}
	_ = w.Flush() // the command checks its output as a whole
	for _, list := range [...][]finding{s.Problems, s.Notes} {
		for _, f := range list {
			fmt.Fprintln(out)
			if f.Node != 0 {
				fmt.Fprintf(out, "node %d: ", f.Node)
			}
			fmt.Fprintln(out, f.What)
			if f.Do != "" {
				fmt.Fprintln(out, "  -> "+f.Do)
			}
		}
	}
}
