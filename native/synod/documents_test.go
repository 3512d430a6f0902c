package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/scenario/library"
	"github.com/synodlab/synod/native/etcd"
	"github.com/synodlab/synod/native/internal/version"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/wire"
)

const operating = "../README.md"

func document(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	require.NoError(t, err)
	return string(text)
}

// manuals are all documents of the repository.
func manuals(t *testing.T) (names []string) {
	t.Helper()
	require.NoError(t, filepath.WalkDir("../..", func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && (d.Name() == "node_modules" || d.Name() == ".git") {
			return filepath.SkipDir
		}
		if filepath.Ext(path) == ".md" {
			names = append(names, path)
		}
		return err
	}))
	return names
}

var (
	continued = regexp.MustCompile(`\s*\\\n\s*`)
	called    = regexp.MustCompile("(?m)(?:^    |^|`|[;&|] |do +)" +
		"(?:go run \\./native/synod|(?:bin/|\\./)?synod)((?: [^\\s`|;&>#]+)+)")
	inProse = regexp.MustCompile("(?m)^[^ `\\n].*$")
	inCode  = regexp.MustCompile("`[^`\\n]+`")
)

// commands are the lines of a document that call synod: its code, and what it quotes in a sentence.
func commands(text string) (all []string) {
	text = continued.ReplaceAllString(text, " ")
	quoted := func(line string) string { return strings.Join(inCode.FindAllString(line, -1), "\n") }
	for _, c := range called.FindAllStringSubmatch(inProse.ReplaceAllStringFunc(text, quoted), -1) {
		all = append(all, strings.ReplaceAll(c[1], "$i", "1"))
	}
	return all
}

// accepted says what is wrong with a command line, without running it.
func accepted(line string) error {
	root := rootCommand()
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	c, args, err := root.Find(strings.Fields(line))
	if err != nil {
		return err
	}
	c.InitDefaultHelpFlag()
	if err := c.ParseFlags(args); err != nil {
		return err
	}
	if c.Flags().NArg() == 0 {
		return nil // a sentence may name a command alone
	}
	return c.ValidateArgs(c.Flags().Args())
}

func TestTheCommandAcceptsEveryLineOfTheDocuments(t *testing.T) {
	id := regexp.MustCompile(`\b[A-Z]-[0-9][0-9]\b`)
	seen := 0
	for _, name := range manuals(t) {
		for _, line := range commands(document(t, name)) {
			require.NoError(t, accepted(line), "%s: synod%s", name, line)
			for _, id := range id.FindAllString(line, -1) {
				_, ok := library.Find(id)
				require.True(t, ok, "%s: synod%s", name, line)
			}
			seen++
		}
	}
	require.Greater(t, seen, 30)
	require.Error(t, accepted(" serve --nonsense"))
	require.Error(t, accepted(" nonsense"))
	require.Equal(t, []string{" run K-15", " serve --node 1 --join"},
		commands("See `synod run K-15`; synod runs.\n\n    synod serve --node $i \\\n"+
			"      --join & # x\n"))
}

func TestTheManualNamesEveryFlagOfANode(t *testing.T) {
	text := document(t, operating)
	serve, _, err := rootCommand().Find([]string{"serve"})
	require.NoError(t, err)
	member, _, err := rootCommand().Find([]string{"member", "add"})
	require.NoError(t, err)
	status, _, err := rootCommand().Find([]string{"status"})
	require.NoError(t, err)
	for _, c := range []*cobra.Command{serve, status, member, member.Parent()} {
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden {
				require.Contains(t, text, "`--"+f.Name, c.CommandPath())
			}
		})
	}
}

// column returns the names in the first column of the tables below a heading.
func column(text, heading string, name *regexp.Regexp) (all []string) {
	_, text, _ = strings.Cut(text, "\n## "+heading+"\n")
	text, _, _ = strings.Cut(text, "\n## ")
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "| `") {
			first, _, _ := strings.Cut(line[1:], "|")
			all = append(all, name.FindAllString(first, -1)...)
		}
	}
	slices.Sort(all)
	return all
}

func TestTheManualListsTheMetricsThatThereAre(t *testing.T) {
	n, err := node.Open(node.Config{Dir: t.TempDir(), Cluster: "manual", Node: 1,
		Peers: map[paxos.NodeID]string{1: "127.0.0.1:1", 2: "127.0.0.1:2"}})
	require.NoError(t, err)
	defer func() { require.NoError(t, n.Close()) }()
	registry := prometheus.NewRegistry()
	registry.MustRegister(n, version.Get().Collector(), etcd.NewMetrics())
	families, err := registry.Gather()
	require.NoError(t, err)
	// A replica counts only once there is a cluster, peers and clients only when they are there.
	there := []string{"synod_certificate_expiry_timestamp_seconds",
		"synod_witness_can_vote", "synod_single_copy_slots",
		"synod_client_connections", "synod_client_connections_limit",
		"synod_refused_total", "synod_replica_total", "synod_peer_behind_slots",
		"synod_snapshot_bytes", "synod_snapshot_timestamp_seconds",
		"etcd_network_peer_round_trip_time_seconds", "etcd_debugging_mvcc_watch_stream_total",
		"etcd_debugging_mvcc_watcher_total", "etcd_debugging_mvcc_slow_watcher_total",
		"etcd_network_client_grpc_received_bytes_total",
		"etcd_network_client_grpc_sent_bytes_total",
		"grpc_server_started_total", "grpc_server_handled_total", "grpc_server_handling_seconds",
		"grpc_server_msg_received_total", "grpc_server_msg_sent_total"}
	for _, f := range families {
		there = append(there, f.GetName())
	}
	slices.Sort(there)
	require.Equal(t, there,
		column(document(t, operating), "Metrics", regexp.MustCompile(`\w+_\w+`)))
}

func TestTheManualNamesEveryEndpoint(t *testing.T) {
	text := document(t, operating)
	handled := regexp.MustCompile(`mux\.Handle(?:Func)?\("(?:GET )?([^"]+)"`)
	paths := handled.FindAllStringSubmatch(document(t, "../web/web.go")+
		document(t, "../web/probes.go"), -1)
	require.Greater(t, len(paths), 10)
	for _, path := range append(paths, []string{"", wire.PeerPath}) {
		require.Regexp(t, "\\| (`\\S+`, )?`"+regexp.QuoteMeta(path[1])+"`[, |]", text)
	}
}

// What a node says is looked up in the manual word by word.
func TestTheManualQuotesWhatANodeSays(t *testing.T) {
	var source strings.Builder
	for _, dir := range []string{"../node", "../web", "../disk", "../wire", "../internal/certs",
		"../internal/rsm/*", "internal/serve"} {
		names, err := filepath.Glob(dir + "/*.go")
		require.NoError(t, err)
		for _, name := range names {
			source.WriteString(document(t, name))
		}
	}
	says := regexp.MustCompile(`" \+\s*"`).ReplaceAllString(source.String(), "")
	_, table, found := strings.Cut(document(t, operating), "\n| it says | do |\n|---|---|\n")
	require.True(t, found)
	table, _, _ = strings.Cut(table, "\n\n")
	differs := regexp.MustCompile(`…|\bN\b|[0-9]`)
	for line := range strings.Lines(table) {
		for _, part := range differs.Split(strings.Split(line, "|")[1], -1) {
			if part = strings.TrimSpace(part); part != "" {
				require.Contains(t, says, part)
			}
		}
	}
}
