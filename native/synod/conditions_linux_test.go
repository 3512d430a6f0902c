package main

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/synodlab/synod/.ci/testenv"
)

// brokenStates lists states of real clusters, and the checks that fail at node 3 in each. Load
// balancers and supervisors act on these answers, so change one only on purpose.
var brokenStates = map[string]struct {
	cause func(*brokenCluster)
	fails string
}{
	"healthy":          {(*brokenCluster).startHealthy, ""},
	"founder missing":  {(*brokenCluster).omitAFounder, failsEverything},
	"nobody to join":   {(*brokenCluster).joinNobody, failsEverything},
	"peer down":        {(*brokenCluster).killAPeer, "status"},
	"majority down":    {(*brokenCluster).killBothPeers, failsReads},
	"cut off":          {cutLinks("13 31 23 32"), failsReads},
	"leader link":      {cutLinks("13 31"), failsReads},
	"cannot send":      {cutLinks("31"), failsReads},
	"follower link":    {cutLinks("23"), "status"},
	"new disk":         {(*brokenCluster).wipeNode3, "readyz grpc errors status"},
	"old copy":         {(*brokenCluster).revertNode3, failsReads},
	"removed":          {(*brokenCluster).removeNode3, failsEverything},
	"directory moved":  {(*brokenCluster).moveDirectory, "healthz readyz grpc errors status"},
	"disk stalled":     {(*brokenCluster).stallDisk, "healthz livez readyz errors status"},
	"disk nearly full": {(*brokenCluster).nearlyFillDisk, "errors status"},
	"disk full":        {(*brokenCluster).fillDisk, "healthz readyz grpc errors status"},
	"diverged":         {diverge(3), failsEverything},
	"peer diverged":    {diverge(2), "errors status"},
	"all diverged":     {diverge(1, 2), "readyz health local errors status"},
	"near the quota":   {(*brokenCluster).nearlyFillStore, "status"},
	"over the quota":   {(*brokenCluster).fillStore, "health local errors status"},
	"no connections":   {(*brokenCluster).useAllConnections, failsReads},
}

const (
	failsReads      = "healthz readyz health grpc errors status"
	failsEverything = "healthz readyz health local grpc errors status"
)

func TestProbesInEachBrokenState(t *testing.T) {
	testenv.Soak(t)
	for name, state := range brokenStates {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := &brokenCluster{processCluster: newProcessCluster(t)}
			state.cause(c)
			c.awaitFailingChecks(state.fails)
		})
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
			ctx, cancel := context.WithTimeout(c.t.Context(), 5*time.Second)
			if !check.passes(ctx) {
				failing = append(failing, check.name)
			}
			cancel()
		}
		assert.Equal(t, want, strings.Join(failing, " "))
	}, waitLimit, time.Second/2)
}
