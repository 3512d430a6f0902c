package web

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/etcd"
	"github.com/synodlab/synod/native/internal/engine"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/status"
	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/internal/metric/prom"
	"github.com/synodlab/synod/native/internal/version"
	"github.com/synodlab/synod/native/node"
)

const (
	// healthProbeTimeout is the timeout of a health check's read, as in etcd.
	healthProbeTimeout = 7 * time.Second
	// startingProbeTimeout replaces it at a node that has not caught up since it started, which can
	// take minutes. It is not zero, because most starts end a round trip after a leader is known.
	startingProbeTimeout = 100 * time.Millisecond
)

// ProbeServer returns an http.Server for the client port. It serves the monitoring endpoints that
// etcd has on that port, the JSON gateway and /kv, but not the page.
func ProbeServer(o Options) *http.Server {
	mux := http.NewServeMux()
	o.registerMonitoringRoutes(mux)
	if o.Gateway != nil {
		// Serves the etcd API as JSON over HTTP.
		mux.Handle("/v3/", o.Gateway)
		// Serves the same API under the prefix that older etcd clients use.
		mux.Handle("/v3beta/", o.Gateway)
	}
	o.registerKVWebSocket(mux)
	return newServer(mux)
}

// registerMonitoringRoutes registers the monitoring endpoints: those that etcd has, and /healthz.
// In this package, the comment above each route is its description in the manual; see `make
// reference`.
func (o *Options) registerMonitoringRoutes(mux *http.ServeMux) {
	// Returns 200 and the leader's number if this node can serve clients, and 503 otherwise. Both
	// responses list the node's [conditions](conditions.md) with their remedies.
	mux.HandleFunc("GET /healthz", o.serveHealthz)
	// Reports health as JSON, as etcd does. With `?serializable=true`, it checks only this node and
	// does not need a leader.
	mux.HandleFunc("GET /health", o.serveHealth)
	// Returns 200 unless the disk has stalled or the node has stopped working. Use it as a liveness
	// probe. It does not fail while the node is catching up or its disk is full.
	mux.HandleFunc("GET /livez", o.healthChecksHandler("/livez", o.livenessChecks()))
	// Runs one of the liveness checks.
	mux.HandleFunc("GET /livez/{check}", o.healthChecksHandler("/livez", o.livenessChecks()))
	// Returns 200 if clients can be sent to this node. `?verbose` lists the checks, and
	// `?exclude=non_learner` skips the named check.
	mux.HandleFunc("GET /readyz", o.healthChecksHandler("/readyz", o.readinessChecks()))
	// Runs one of the readiness checks.
	mux.HandleFunc("GET /readyz/{check}", o.healthChecksHandler("/readyz", o.readinessChecks()))
	// Returns the version of the etcd API and the release of Synod, as JSON.
	mux.HandleFunc("GET /version", o.serveVersion)
	// Returns the metrics in the Prometheus format.
	mux.Handle("GET /metrics", o.metricsHandler())
}

// serveHealthz reports whether this node can serve clients.
func (o *Options) serveHealthz(w http.ResponseWriter, _ *http.Request) {
	o.healthStatus().WriteHealth(w)
}

func (o *Options) healthStatus() *status.Status {
	s := engine.Of(o.Node).Health()
	if o.Crowded != nil {
		if err := o.Crowded(); err != nil {
			s.Conditions.Add(health.ConnectionsFull.Saying("%v", err))
		}
	}
	return s
}

// check returns a function that fails if one of the node's conditions fails c.
func (o *Options) check(c health.Check) func(context.Context) error {
	return func(context.Context) error {
		switch failing := o.healthStatus().Conditions.Failing(c); {
		case failing.Has(health.AlarmCorrupt):
			return errors.New("alarm activated: CORRUPT") // as in etcd
		case len(failing) > 0:
			return errors.New(failing[0].What)
		}
		return nil
	}
}

// serveHealth serves /health like etcd. The node is healthy if no alarm is active, apart from those
// named in ?exclude=, and a read succeeds. The read is linearizable unless ?serializable=true is
// given.
func (o *Options) serveHealth(w http.ResponseWriter, r *http.Request) {
	answer := struct {
		Health string `json:"health"`
		Reason string `json:"reason"`
	}{Health: "true"}

	query := r.URL.Query()
	local := query.Get("serializable") == "true"
	conditions := o.healthStatus().Conditions
	if alarm := activeAlarm(conditions, query["exclude"]); alarm != "" {
		answer.Health = "false"
		answer.Reason = "ALARM " + alarm
	} else if !local && conditions.Has(health.NoLeader) {
		answer.Health = "false"
		answer.Reason = "RAFT NO LEADER"
	} else if err := o.check(health.Connections)(r.Context()); err != nil && !local {
		answer.Health = "false"
		answer.Reason = err.Error()
	} else if err := o.checkReadSucceeds(r.Context(), local); err != nil {
		answer.Health = "false"
		answer.Reason = "RANGE ERROR:" + err.Error()
	}

	code := http.StatusOK
	if answer.Health != "true" {
		code = http.StatusServiceUnavailable
	}
	writeJSON(w, code, answer)
}

// activeAlarm returns the name of an active alarm that is not excluded, or "" if there is none.
func activeAlarm(conditions health.Set, excluded []string) string {
	names := map[health.Name]string{health.AlarmCorrupt: "CORRUPT", health.AlarmNoSpace: "NOSPACE"}
	for _, c := range conditions.Failing(health.NoAlarm) {
		if !slices.Contains(excluded, names[c.Name]) {
			return names[c.Name]
		}
	}
	return ""
}

func writeJSON(w http.ResponseWriter, code int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(v) // it fails only if the client has gone
}

// checkReadSucceeds performs a test read, whose result is ignored. It fails immediately if the
// node's status shows that the read cannot succeed, because a health check that times out gives its
// caller no reason.
func (o *Options) checkReadSucceeds(ctx context.Context, local bool) error {
	command := kv.AppendRequest(nil, &kv.Request{
		Op:    kv.OpRange,
		Range: kv.Range{Key: []byte("health"), Limit: 1, CountOnly: true},
	})
	if local {
		_, err := o.Node.ReadLocal(command)
		return err
	}
	if err := o.check(health.Reads)(ctx); err != nil {
		return err
	}

	limit := base.ScaleTimeout(healthProbeTimeout, o.Node.ElectionTimeout())
	starting := !o.Node.CaughtUp()
	if starting {
		limit = startingProbeTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	_, err := o.Node.Read(base.AsProbe(ctx), command)
	if starting && errors.Is(err, context.DeadlineExceeded) {
		return errors.New(health.Starting.New().What)
	}
	return err
}

// healthCheck is one of the checks of /livez and /readyz. Checks that etcd also has use etcd's
// names.
type healthCheck struct {
	name string
	run  func(context.Context) error
}

// livenessChecks returns the checks for /livez, which fail only if a restart might help. A node
// that is catching up, has a full disk or has a diverged store counts as alive, because a restart
// would only make it start over.
func (o *Options) livenessChecks() []healthCheck {
	return []healthCheck{
		{
			"serializable_read",
			func(ctx context.Context) error {
				err := o.checkReadSucceeds(ctx, true)
				if errors.Is(err, node.ErrNoLeader) { // every deliberate refusal to serve wraps it
					return nil
				}
				return err
			},
		},
		{"not_stalled", o.check(health.NotStalled)},
	}
}

// readinessChecks returns the checks for /readyz, which pass if clients may be sent to this node.
func (o *Options) readinessChecks() []healthCheck {
	return []healthCheck{
		{"data_corruption", o.check(health.Intact)},
		{
			"serializable_read",
			func(ctx context.Context) error {
				return o.checkReadSucceeds(ctx, true)
			},
		},
		{
			"linearizable_read",
			func(ctx context.Context) error {
				return o.checkReadSucceeds(ctx, false)
			},
		},
		{"non_learner", o.check(health.Votes)},
		{"not_stalled", o.check(health.NotStalled)},
		{"connections", o.check(health.Connections)},
		{"caught_up", o.check(health.CaughtUp)},
	}
}

// healthChecksHandler returns a handler that runs the checks. It responds with "ok" or, if any
// check fails, with the result of each. ?verbose always lists the results, ?exclude=NAME skips a
// check, and the path may name a single check.
func (o *Options) healthChecksHandler(path string, all []healthCheck) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		only := r.PathValue("check")
		excluded := r.URL.Query()["exclude"]

		var text strings.Builder
		failed := false
		known := only == ""
		for _, c := range all {
			if (only != "" && c.name != only) || (only == "" && slices.Contains(excluded, c.name)) {
				continue
			}
			known = true
			if err := c.run(r.Context()); err != nil {
				failed = true
				text.WriteString("[-]" + c.name + " failed: " + err.Error() + "\n")
			} else {
				text.WriteString("[+]" + c.name + " ok\n")
			}
		}

		w.Header().Set("Cache-Control", "no-store")
		switch {
		case !known:
			http.Error(w, "no such check; "+path+"?verbose lists them", http.StatusNotFound)
		case failed:
			http.Error(w, strings.TrimSuffix(text.String(), "\n"), http.StatusServiceUnavailable)
		default:
			w.Header().Set("Content-Type", "text/plain; charset=utf-8")
			if !r.URL.Query().Has("verbose") {
				text.Reset()
			}
			_, _ = w.Write([]byte(text.String() + "ok\n"))
		}
	}
}

// serveVersion reports the emulated etcd version in etcd's fields, and this program's own version.
func (o *Options) serveVersion(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, struct {
		Server  string `json:"etcdserver"`
		Cluster string `json:"etcdcluster"`
		Storage string `json:"storage"`
		Synod   string `json:"synod"`
	}{etcd.ServerVersion, etcd.APIVersion, etcd.APIVersion, version.Get().Version})
}

func (o *Options) metricsHandler() http.Handler {
	registry := prometheus.NewRegistry()
	registry.MustRegister(o.Node, prom.Collector(version.Get().Collect),
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	registry.MustRegister(o.Metrics...)
	return promhttp.HandlerFor(registry, promhttp.HandlerOpts{})
}
