package tests

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/health"
)

// brokenStates lists states of real clusters.
var brokenStates = map[string]struct {
	cause func(*brokenCluster)
	// reports names all problems that `synod status` lists, in alphabetical order.
	reports string
	// fails names the checks that fail at node 3. Load balancers and supervisors act on these
	// answers, so change one only on purpose.
	fails string
}{
	"healthy": {(*brokenCluster).startHealthy,
		"", ""},
	"founder missing": {(*brokenCluster).omitAFounder,
		"node_down not_bootstrapped", failsEverything},
	"nobody to join": {(*brokenCluster).joinNobody,
		"node_down not_joined", failsEverything},
	"peer down": {(*brokenCluster).killAPeer,
		"node_down", "status"},
	"peer frozen": {(*brokenCluster).freezeAPeer,
		"node_down", notProbed},
	"majority down": {(*brokenCluster).killBothPeers,
		"no_leader node_down", failsReads},
	"no address": {(*brokenCluster).forgetAddresses,
		"no_address no_leader node_down", failsReads},
	"refused": {(*brokenCluster).misnameCluster,
		"not_bootstrapped peer_refused", failsEverything},
	"cut off": {cutLinks("13 31 23 32"),
		"link_broken no_leader", failsReads},
	"leader link": {cutLinks("13 31"),
		"leader_unreachable link_broken", failsReads},
	"cannot send": {cutLinks("31"),
		"leader_unreachable link_broken", failsReads},
	"follower link": {cutLinks("23"),
		"link_broken", "status"},
	"learner": {(*brokenCluster).joinAsLearner,
		"learner", failsVoting},
	"new disk": {(*brokenCluster).wipeNode3,
		"new_disk", failsVoting},
	"two new disks": {(*brokenCluster).wipeTwoNodes,
		"new_disk no_leader", notProbed},
	"disk returned": {returnDisks(3),
		"disk_returned", failsVoting},
	"two disks returned": {returnDisks(2, 3),
		"disk_returned no_leader", failsReads},
	"another cluster": {(*brokenCluster).foundAnotherCluster,
		"wrong_cluster", notProbed},
	"old copy": {(*brokenCluster).revertNode3,
		"lost_records", failsReads},
	"two old copies": {(*brokenCluster).revertTwoNodes,
		"majority_lost_records", notProbed},
	"running copy": {(*brokenCluster).startACopy,
		"duplicate no_leader node_down", notProbed},
	"removed": {(*brokenCluster).removeNode3,
		"removed", failsEverything},
	"lost data": {(*brokenCluster).loseData,
		"fetching_lost_data node_down", notProbed},
	"lost vote": {(*brokenCluster).loseAVote,
		"lost_votes no_leader node_down", notProbed},
	"directory moved": {(*brokenCluster).moveDirectory,
		"disk_unwritable", "healthz readyz grpc errors status"},
	"disk stalled": {(*brokenCluster).stallDisk,
		"disk_stalled", "healthz livez readyz errors status"},
	"loop stalled": {(*brokenCluster).stallLoop,
		"loop_stalled", notProbed},
	"disk nearly full": {(*brokenCluster).nearlyFillDisk,
		"disk_nearly_full", "errors status"},
	"disk full": {(*brokenCluster).fillDisk,
		"disk_full", "healthz readyz grpc errors status"},
	"needed disk full": {(*brokenCluster).fillNeededDisk,
		"cluster_out_of_space needed_disk_full node_down", notProbed},
	"diverged": {diverge(3),
		"diverged", failsEverything},
	"peer diverged": {diverge(2),
		"diverged", "errors status"},
	"all diverged": {diverge(1, 2),
		"alarm_corrupt states_differ", "readyz health local errors status"},
	"corruption alarm": {(*brokenCluster).raiseCorruptionAlarm,
		"alarm_corrupt", "readyz health local errors status"},
	"near the quota": {(*brokenCluster).nearlyFillStore,
		"store_nearly_full", "status"},
	"over the quota": {(*brokenCluster).fillStore,
		"alarm_nospace", "health local errors status"},
	"no connections": {(*brokenCluster).useAllConnections,
		"connections_full", failsReads},
	"wrong clock": {(*brokenCluster).advanceAClock,
		"clocks_differ", notProbed},
	"certificate ends": {shortenCertificate(5 * time.Minute),
		"certificate_expiring", notProbed},
	"certificate ended": {shortenCertificate(10 * time.Second),
		"certificate_expired", notProbed},
}

const (
	failsVoting     = "readyz grpc errors status"
	failsReads      = "healthz readyz health grpc errors status"
	failsEverything = "healthz readyz health local grpc errors status"
	notProbed       = "-"
)

func TestBrokenStatesAreReportedAndTheirRemediesWork(t *testing.T) {
	testenv.Soak(t)
	for name, state := range brokenStates {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := &brokenCluster{processCluster: newProcessCluster(t)}
			state.cause(c)
			report := c.awaitProblems(state.reports)
			if state.fails != notProbed {
				c.awaitFailingChecks(state.fails)
			}
			c.followRemedies(report.Problems)
			// Both the command and the page must find the cluster as good as new.
			for _, c.page = range []string{"", c.addrs[2].http} {
				c.awaitProblems("")
				c.eventually("a spare voter", func() bool { return c.assess().Survives == 1 })
			}
			for n := 1; n <= clusterSize; n++ {
				put(t, c.client(n), "k", "v")
				c.requireGreeting(n)
			}
		})
	}
}

// assess returns the result of `synod status`, or the zero value if no node answers.
func (c *brokenCluster) assess() health.Assessment {
	var page struct{ Health health.Assessment }
	if c.page != "" {
		_ = json.Unmarshal([]byte(getWithTLS(c.tls, c.page, "/cluster.json")), &page)
	} else {
		out, _, _ := run(c.t, c.command("status --json")...)
		_ = json.Unmarshal([]byte(out), &page.Health)
	}
	return page.Health
}

// command adds the flags with which a command reaches the cluster.
func (c *brokenCluster) command(line string) []string {
	return slices.Concat(strings.Fields(line), c.clientFlags,
		[]string{"--endpoint", c.addrs[cmp.Or(c.endpoint, 1)-1].client})
}

func (c *brokenCluster) awaitProblems(want string) (a health.Assessment) {
	c.t.Helper()
	for end := time.Now().Add(waitLimit); ; time.Sleep(time.Second / 2) {
		a = c.assess()
		names := map[string]bool{}
		for _, p := range a.Problems {
			names[string(p.Name)] = true
		}
		// A full disk may or may not have hit a snapshot too.
		delete(names, string(health.SnapshotFailed))
		text := strings.Join(a.Problems.Lines(), "\n")
		if a.Problems != nil && strings.Join(slices.Sorted(maps.Keys(names)), " ") == want {
			c.t.Log(text)
			return a
		}
		require.True(c.t, time.Now().Before(end), "expected %q, but got %v\n%s", want, names, text)
	}
}

// awaitFailingChecks waits until exactly the given checks fail at node 3.
func (c *brokenCluster) awaitFailingChecks(want string) {
	client := c.client(3)
	probe := func(path string) func(context.Context) bool {
		return func(ctx context.Context) bool {
			r, _ := testenv.Fetch(ctx, http.DefaultClient, "GET", "http://"+c.addrs[2].http+path,
				"")
			return r.Status == http.StatusOK
		}
	}
	checks := []struct {
		name   string
		passes func(context.Context) bool
	}{
		{"healthz", probe("/healthz")}, {"livez", probe("/livez")}, {"readyz", probe("/readyz")},
		{"health", probe("/health")}, {"local", probe("/health?serializable=true")},
		{"grpc", func(ctx context.Context) bool {
			r, _ := healthpb.NewHealthClient(client.ActiveConnection()).Check(ctx,
				&healthpb.HealthCheckRequest{})
			return r.GetStatus() == healthpb.HealthCheckResponse_SERVING
		}},
		{"errors", func(ctx context.Context) bool {
			r, err := client.Status(ctx, c.addrs[2].client)
			return err == nil && len(r.Errors) == 0
		}},
		{"status", func(ctx context.Context) bool {
			return synod(ctx, "status", "--endpoint", c.addrs[2].client).Run() == nil
		}},
	}
	require.EventuallyWithT(c.t, func(t *assert.CollectT) {
		var failing []string
		for _, check := range checks {
			patience := waitLimit / 2
			if slices.Contains(strings.Fields(want), check.name) {
				patience = 5 * time.Second // it may fail by not answering
			}
			ctx, cancel := context.WithTimeout(c.t.Context(), patience)
			if !check.passes(ctx) {
				failing = append(failing, check.name)
			}
			cancel()
		}
		assert.Equal(t, want, strings.Join(failing, " "))
	}, waitLimit, time.Second/2)
}
