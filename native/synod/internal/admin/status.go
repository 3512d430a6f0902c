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

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/engine/adminapi"
	"github.com/synodlab/synod/native/internal/engine/peer"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

const (
	// statusTimeout is the timeout for a request to a node. It allows for the five round trips
	// of a new connection on a slow link. downNodeStatusTimeout is for a node that is reported to
	// be down.
	statusTimeout, downNodeStatusTimeout = 15 * time.Second, 3 * time.Second
	// statusRefreshInterval is the refresh interval of --watch.
	statusRefreshInterval = 2 * time.Second
	// maxHealthyLagSlots is the lag, in slots, above which a node is reported as a problem. A
	// healthy node lags only by the slots in flight, whose number the leader limits.
	maxHealthyLagSlots = 10_000
	// quotaWarningPercent is the percentage of the quota at which the store is reported as nearly
	// full.
	quotaWarningPercent = 80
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
		Short: "Show the health of the whole cluster, and how to fix any problems",
		Long: `Show the health of the whole cluster.

The command prints the leader, which nodes are up, how many log slots each is behind and how large
its store is. It then lists any problems and how to fix them. It gets the member list from the
node at --endpoint, which can be any node, and queries the others at their advertised client
addresses.

The exit code is 0 if the cluster is healthy. It is 1 if there was no response or if a problem
needs attention, even though clients may still be served. It is 2 if a flag is invalid.`,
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
	f.register(c.Flags())
	c.Flags().BoolVar(&f.watch, "watch", false, "refresh every 2 seconds until interrupted")
	return c
}

func (f *statusFlags) run(ctx context.Context, out io.Writer) error {
	if _, err := f.buildRequest("list", nil); err != nil {
		return cli.BadInput(err)
	}
	for {
		s, err := f.queryCluster(ctx)
		if !f.watch || ctx.Err() != nil {
			if err != nil {
				return cli.Failed(err)
			}
			return f.printStatus(out, s)
		}
		if cli.IsTerminal(out) && !f.json {
			fmt.Fprint(out, "\x1b[H\x1b[2J")
		}
		if err != nil {
			fmt.Fprintln(out, err)
		} else {
			_ = f.printStatus(out, s) // with --watch, an unhealthy cluster does not end the command
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(statusRefreshInterval):
		}
	}
}

// printStatus prints a status. If the cluster is not healthy, it returns an error with the exit
// code.
func (f *statusFlags) printStatus(out io.Writer, s *clusterStatus) error {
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

// clusterStatus is the result of `synod status`. Scripts rely on its JSON field names.
type clusterStatus struct {
	Healthy  bool            `json:"healthy"`
	Leader   uint8           `json:"leader,omitempty"`
	Era      uint32          `json:"era"`
	Nodes    []nodeStatus    `json:"nodes"`
	Problems []healthFinding `json:"problems"`
	Notes    []healthFinding `json:"notes"`
}

// nodeStatus combines two views of a node: that of the leader (or of the node at --endpoint, if the
// leader did not respond), and the node's own.
type nodeStatus struct {
	adminapi.MemberLine
	Error string              `json:"error,omitempty"` // why the node did not respond
	Self  *adminapi.NodeState `json:"self,omitempty"`  // nil: no response, or an older version
}

// healthFinding is a problem, or a remark that does not affect health, with the recommended action.
type healthFinding struct {
	Node uint8  `json:"node,omitempty"` // 0 means the whole cluster
	What string `json:"what"`
	Do   string `json:"do,omitempty"`
}

// queryCluster queries the node at the endpoint, and then every other member that this node lists.
func (f *statusFlags) queryCluster(ctx context.Context) (*clusterStatus, error) {
	if err := f.chooseEndpoint(ctx); err != nil {
		return nil, err
	}
	first, err := f.queryNode(ctx, f.endpoint)
	if err != nil {
		return nil, fmt.Errorf("%s: %s", f.endpoint, errorWithHint(err))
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
			answer, err := f.queryAnyAddress(ctx, &first.Members[i])
			if answers[i] = answer; err != nil {
				s.Nodes[i].Error = err.Error()
			}
		})
	}
	all.Wait()
	s.mergeResponses(first, answers)
	s.diagnose()
	return s, nil
}

// queryAnyAddress tries a node's addresses in order, and returns the first response.
func (f *statusFlags) queryAnyAddress(ctx context.Context,
	m *adminapi.MemberLine) (*adminapi.MemberAnswer, error) {
	if !m.Up {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, downNodeStatusTimeout)
		defer cancel()
	}
	err := errors.New("it has not advertised a client address")
	for _, address := range m.Clients {
		var answer *adminapi.MemberAnswer
		if answer, err = f.queryNode(ctx, address); err == nil {
			return answer, nil
		}
		err = errors.New(errorWithHint(err))
	}
	return nil, err
}

func (f *statusFlags) queryNode(ctx context.Context,
	address string) (*adminapi.MemberAnswer, error) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	return sendMemberRequest(ctx, &f.connection, address, &adminapi.MemberRequest{Op: "list"})
}

// mergeResponses records each node's own state. It takes the member list from the leader if the
// leader responded, and otherwise from first.
func (s *clusterStatus) mergeResponses(first *adminapi.MemberAnswer,
	answers []*adminapi.MemberAnswer) {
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

// diagnose fills in Problems, Notes and Healthy.
func (s *clusterStatus) diagnose() {
	s.Problems, s.Notes = []healthFinding{}, []healthFinding{}
	versions := map[string]bool{}
	for i := range s.Nodes {
		n := &s.Nodes[i]
		switch {
		case n.Witness: // the other nodes report any problems with the witness
		case !n.Up && s.Era == 0:
			s.addProblem(n.Node, "has not connected yet", "start it")
		case !n.Up && s.getsVoteAutomatically(n.Node): // the new disk's own message says when
		case !n.Up && s.isNodeUpWithAnotherDisk(n):
			s.addProblem(n.Node, "has a new disk, which does not vote yet",
				fmt.Sprintf("run: synod member replace %d", n.Node))
		case !n.Up:
			s.addProblem(n.Node, "down, or unreachable from the other nodes", fmt.Sprintf("start "+
				"it; if its disk is lost, start it with an empty data directory and run: synod "+
				"member replace %d", n.Node))
		case n.Error != "":
			s.Notes = append(s.Notes,
				healthFinding{n.Node, "up, but unreachable from here: " + n.Error,
					"check its --advertise-client"})
		case n.Self == nil:
			s.Notes = append(s.Notes, healthFinding{n.Node,
				"runs an older version, which reports fewer details", ""})
		default:
			versions[n.Self.Version] = true
			s.checkNode(n)
		}
	}
	if s.Era != 0 && s.Leader == 0 {
		up, voters := s.countVoters()
		s.addProblem(0, "no leader is known: writes are blocked",
			fmt.Sprintf("%d of %d voters are up; start the others, and check the network between "+
				"them. No disk can be replaced without a leader, so if most disks are lost, see: "+
				"synod restore --help", up, voters))
	}
	if len(versions) > 1 {
		s.Notes = append(s.Notes, healthFinding{0, "the nodes run different versions",
			"finish the upgrade"})
	}
	s.recommendLevel()
	s.Healthy = len(s.Problems) == 0
}

// recommendLevel adds a note if the cluster lacks features that a new one would have.
func (s *clusterStatus) recommendLevel() {
	level := -1
	for i := range s.Nodes {
		switch n := &s.Nodes[i]; {
		case n.Witness || !n.Up || n.Error != "":
		case n.Self == nil || n.Self.NoStore || n.Self.MaxLevel < node.DefaultInitialLevel:
			return // this node may not support the level
		case n.Self.Ready:
			level = max(level, int(n.Self.Level))
		}
	}
	if level >= 0 && level < node.DefaultInitialLevel {
		s.Notes = append(s.Notes, healthFinding{0,
			fmt.Sprintf("the cluster is at feature level %d, so it lacks some features while a "+
				"voter is down", level),
			fmt.Sprintf("unless you still need release 0.1 or 0.2, run this while all voters are "+
				"up: synod level raise %d", node.DefaultInitialLevel)})
	}
}

func (s *clusterStatus) countVoters() (up, all int) {
	for i := range s.Nodes {
		if n := &s.Nodes[i]; n.Role == "voter" {
			if all++; n.Up {
				up++
			}
		}
	}
	return up, all
}

// isNodeUpWithAnotherDisk reports whether a node with the same number as n is up with another disk.
func (s *clusterStatus) isNodeUpWithAnotherDisk(n *nodeStatus) bool {
	return slices.ContainsFunc(s.Nodes, func(other nodeStatus) bool {
		return other.Node == n.Node && other.Disk != n.Disk && other.Up
	})
}

// getsVoteAutomatically reports whether a node has a new disk that expects to need no operator.
func (s *clusterStatus) getsVoteAutomatically(node uint8) bool {
	return slices.ContainsFunc(s.Nodes, func(n nodeStatus) bool {
		return n.Node == node && n.Up && n.Self != nil &&
			slices.ContainsFunc(n.Self.Troubles, func(text string) bool {
				return strings.HasPrefix(text, peer.OutlookPrefix)
			})
	})
}

// addProblem adds a problem unless it is already listed. Several nodes may report the same
// cluster-wide problem.
func (s *clusterStatus) addProblem(node uint8, what, do string) {
	if f := (healthFinding{node, what, do}); !slices.Contains(s.Problems, f) {
		s.Problems = append(s.Problems, f)
	}
}

// checkNode adds the problems of a node that responded.
func (s *clusterStatus) checkNode(n *nodeStatus) {
	self := n.Self
	for _, text := range self.Troubles { // after bootstrap, each text already includes advice
		do := ""
		if s.Era == 0 {
			do = "start all initial members; each must reach the others' peer addresses"
		}
		s.addProblem(n.Node, text, do)
	}
	if o := self.Overload; o.Refused > 0 {
		text := o.Message()
		if o.Client != "" {
			text += "; the heaviest is " + o.Client
		}
		if o.User != "" {
			text += fmt.Sprintf(", user %q", o.User)
		}
		s.addProblem(n.Node, text, "make that client send less; a restart would not help")
	}
	if !self.Ready && len(self.Troubles) == 0 {
		s.addProblem(n.Node, "not ready: it has not caught up yet", "wait")
	}
	if n.Behind != nil && *n.Behind > maxHealthyLagSlots {
		s.addProblem(n.Node, fmt.Sprintf("%d slots behind", *n.Behind),
			"wait; if the lag grows, check its disk and its network link")
	}
	for _, alarm := range self.Alarms {
		do := "raise the quota, or save a backup, delete keys and compact; then run: " +
			"etcdctl alarm disarm (with automatic compaction, an alarm for the quota ends by " +
			"itself below 80 %)"
		if alarm == "CORRUPT" {
			do = "replace the node whose data differs (synod member replace NODE); then run: " +
				"etcdctl alarm disarm"
		}
		s.addProblem(0, "alarm "+alarm+": writes are refused", do)
	}
	if self.Quota <= 0 || len(self.Alarms) > 0 {
		return
	}
	if percent := quotaUsed(self) * 100 / self.Quota; percent >= quotaWarningPercent {
		s.addProblem(n.Node, fmt.Sprintf("the store uses %d %% of its quota", percent),
			"compact, or raise the quota; if you delete keys, compact after each small step")
	}
}

// quotaUsed returns the size of a node's store as its quota counts it.
func quotaUsed(n *adminapi.NodeState) int64 {
	if n.QuotaUsed > 0 {
		return n.QuotaUsed
	}
	// Releases up to 0.4 report no overhead. Each key has at least one version, which gives a lower
	// bound.
	return node.QuotaNeeded(kv.Stats{Bytes: n.Bytes, Keys: n.Keys, Versions: n.Keys})
}

func (s *clusterStatus) print(out io.Writer) {
	word := "healthy"
	if !s.Healthy {
		word = "NOT healthy"
	}
	leads := "no leader"
	if s.Leader != 0 {
		leads = fmt.Sprintf("node %d leads", s.Leader)
	}
	if up, voters := s.countVoters(); up < voters {
		leads += fmt.Sprintf(", and %d of %d voters are up", up, voters)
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
		if n.Priority != 0 {
			role += fmt.Sprintf(" (priority %d)", n.Priority)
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
			revision, store = fmt.Sprint(n.Self.Revision), cli.FormatBytes(quotaUsed(n.Self))
			if n.Self.Quota > 0 {
				quota = cli.FormatBytes(n.Self.Quota)
			}
		}
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", n.Node, role, up, behind, revision,
			store, quota, version, strings.Join(n.Clients, ","))
	}
	_ = w.Flush() // main reports write errors
	for _, list := range [...][]healthFinding{s.Problems, s.Notes} {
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
