package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/health"
)

// reportLimit is the time after the start or the end of a fault at which the reports must be right.
// Nodes need about 5 s, and the rest leaves room for a busy machine.
const reportLimit = 10 * sec

// These paths are relative to the directory of the module.
const alertRules, unpackedPromtool = "../monitoring/alerts.yaml", "../../bin/promtool/promtool"

// A symptom is what an operator must see during a fault. It is zero for a fault that is too brief.
type symptom struct {
	// `synod status` must name one of the causes. If there is none, no node can answer it.
	causes []health.Name
	alert  string // a regular expression
	// note is set instead if the cluster must stay healthy, with another leader than the victim.
	note health.Name
}

func shows(alert string, causes ...health.Name) symptom {
	return symptom{causes: causes, alert: alert}
}

var (
	nodeDown    = shows("SynodNodeDown", health.NodeDown)
	allDown     = shows("SynodNodeDown")
	noLeader    = shows("SynodNoLeader", health.NoLeader)
	nodeCutOff  = shows("SynodNoLeader|SynodNodeCannotServe", health.LinkBroken)
	linkBroken  = shows("SynodLinkBroken", health.LinkBroken)
	replicaAway = shows("SynodReplicaAway", health.ReplicaAway)
	linksSlow   = symptom{note: health.LinkSlow}
	stalled     = shows("SynodDiskStalled", health.DiskStalled)
	unwritable  = shows("SynodDiskUnwritable", health.DiskUnwritable)
	storeFull   = shows("SynodAlarm", health.AlarmNoSpace)
	diskFull    = shows("SynodDiskFull", health.DiskFull, health.DiskNearlyFull,
		health.NeededDiskFull, health.ClusterOutOfSpace)
)

// awaitReport repeats a check until it passes, which must happen in one that begins in time.
func (r *round) awaitReport(ctx context.Context, what string, check func() error) error {
	for began := time.Now(); r.checksReports; sleep(ctx, sec) {
		after := time.Since(began)
		err := check()
		if err == nil {
			r.details += fmt.Sprintf("  %s in a check from %.1f to %.1f s\n", what, after.Seconds(),
				time.Since(began).Seconds())
			break
		}
		if time.Since(began)+sec > reportLimit || ctx.Err() != nil {
			return fmt.Errorf("not %s after %.1f s: %w", what, after.Seconds(), err)
		}
	}
	return nil
}

// status runs `synod status` with the endpoints of all nodes.
func (r *round) status(ctx context.Context) (a health.Assessment, err error) {
	var endpoints []string
	for i := range r.Size() {
		endpoints = append(endpoints, r.Endpoint(i))
	}
	args := append(r.ClientFlags(), "--json", "--endpoint", strings.Join(endpoints, ","))
	if r.Password != "" {
		args = append(args, "--user", "root:"+r.Password)
	}
	var log strings.Builder
	command := exec.CommandContext(ctx, r.Program, append([]string{"status"}, args...)...)
	command.Stderr = &log
	out, err := command.Output()
	if json.Unmarshal(out, &a) != nil || a.Healthy != (err == nil) {
		return a, fmt.Errorf("synod status: %v: %s%s", err, out, &log)
	}
	return a, nil
}

// awaitNoTrouble waits until all reports say that the cluster is as good as new.
func (r *round) awaitNoTrouble(ctx context.Context, what string) error {
	return r.awaitReport(ctx, what, func() error {
		a, err := r.status(ctx)
		if err == nil && (!a.Healthy || a.Survives != r.countVoters()/2) {
			err = fmt.Errorf("it survives %d failures: %q %q", a.Survives, a.Problems, a.Notes)
		}
		return errors.Join(err, forEach(r.nodes(), func(i int) error {
			code, body := httpGet(ctx, r.Health(i), "/healthz")
			if code != http.StatusOK || strings.Count(body, "\n") > 1 {
				return fmt.Errorf("/healthz of node %d: %d %q", i+1, code, body)
			}
			return nil
		}))
	})
}

// checkReports checks the status, the probes and the alerts while a fault lasts.
func (r *round) checkReports(ctx context.Context) error {
	if r.row.shows.note != "" {
		sleep(ctx, adaptationTime-reportLimit)
		return r.awaitReport(ctx, "noted", func() error { return r.checkNote(ctx) })
	}
	if r.row.shows.alert == "" || !r.checksReports {
		return nil
	}
	probes := make(chan error, 1)
	go func() {
		sleep(ctx, reportLimit-readPatience)
		probes <- forEach(r.nodes(), func(i int) error { return r.checkProbes(ctx, i) })
	}()
	await := func(what string, check func(context.Context) error) error {
		return r.awaitReport(ctx, what, func() error {
			err := check(ctx)
			// A node on a full disk may free enough of its own files to go on. It may then report
			// nothing, provided that it really accepts writes.
			if err != nil && r.row.setup.has(withSmallDisks) &&
				forEach(r.victims, func(i int) error { return r.probe(ctx, i) }) == nil {
				r.note("not " + what + ", because the nodes had freed space and accepted writes")
				return nil
			}
			return err
		})
	}
	return errors.Join(await("reported", r.checkCause), <-probes, await("alerted", r.checkAlert))
}

func (r *round) checkNote(ctx context.Context) error {
	a, err := r.status(ctx)
	victim := paxos.NodeID(r.victims[0] + 1)
	named := slices.ContainsFunc(a.Notes, func(c health.Condition) bool {
		return c.Name == r.row.shows.note && (c.From == victim || c.To == victim)
	})
	switch {
	case err != nil:
		return err
	case !a.Healthy || !named:
		return fmt.Errorf("expected only the note %v, but got %q and %q", r.row.shows.note,
			a.Problems, a.Notes)
	case a.Leader == victim:
		return fmt.Errorf("node %d still leads", victim)
	}
	return nil
}

func (r *round) checkCause(ctx context.Context) error {
	a, err := r.status(ctx)
	causes := r.row.shows.causes
	if err != nil && len(causes) == 0 {
		return nil
	}
	isVictim := func(id paxos.NodeID) bool { return slices.Contains(r.victims, int(id)-1) }
	named := slices.ContainsFunc(a.Problems, func(c health.Condition) bool {
		return slices.Contains(causes, c.Name) &&
			(c.Node+c.From == 0 || isVictim(c.Node) || isVictim(c.From) || isVictim(c.To))
	})
	switch {
	case err != nil:
		return err
	case !named:
		return fmt.Errorf("expected %v, but got %q", causes, a.Problems)
	case causes[0] == health.LinkBroken && a.Problems.Has(health.NodeDown),
		causes[0] == health.NodeDown && a.Problems.Has(health.LinkBroken):
		return fmt.Errorf("a link and a node are confused in %q", a.Problems)
	}
	return nil
}

// readPatience is the time after which checkProbes takes a request for unanswered.
const readPatience = 3 * sec

// checkProbes compares the probes of node i with what a client experiences there.
func (r *round) checkProbes(ctx context.Context, i int) error {
	requests, cancel := context.WithTimeout(ctx, readPatience)
	defer cancel()
	readErr := r.call(requests, i, func(ctx context.Context, kv pb.KVClient) error {
		_, err := kv.Range(ctx, &pb.RangeRequest{Key: []byte("probe/")})
		return err
	})
	// A victim may rightly fail its probes while it still serves, for example with a stalled disk.
	mustPass := readErr == nil && !slices.Contains(r.victims, i) && r.probe(requests, i) == nil
	for _, path := range []string{"/healthz", "/readyz"} {
		code, body := httpGet(ctx, r.Health(i), path)
		if passes := code == http.StatusOK; (passes && readErr != nil) || (!passes && mustPass) {
			return fmt.Errorf("a read at node %d returns %v, but %s returns %d %q", i+1, readErr,
				path, code, body)
		}
	}
	return nil
}

// scrapeTimeout is the default of Prometheus.
const scrapeTimeout = 10 * sec

var sampleLine = regexp.MustCompile(`(?m)^(synod_\w+)(?:\{(.*)\})? (\S+)$`)

// checkAlert scrapes the nodes once, and has promtool check that the row's alert would fire if
// those samples lasted for two minutes.
func (r *round) checkAlert(ctx context.Context) error {
	type object = map[string]any
	scraping, cancel := context.WithTimeout(ctx, scrapeTimeout)
	defer cancel()
	pages := make([]string, r.Size())
	scrapeErr := forEach(r.nodes(), func(i int) error {
		page, err := testenv.Fetch(scraping, http.DefaultClient, "GET",
			"http://"+r.Health(i)+"/metrics", "")
		pages[i] = page.Body
		return err
	})

	var series []object
	for i, page := range pages {
		add := func(name, labels, value string) {
			series = append(series, object{
				"values": strings.Repeat(" "+value, 3)[1:],
				"series": fmt.Sprintf(`%s{job="faults",instance="%d",%s}`, name, i+1, labels),
			})
		}
		if page == "" {
			add("up", "", "0")
			add("synod_build_info", "", "1") // from before the fault
		}
		for _, m := range sampleLine.FindAllStringSubmatch(page, -1) {
			add(m[1], m[2], m[3])
		}
	}

	rules, err := filepath.Abs(alertRules)
	if err != nil {
		return err
	}
	query := fmt.Sprintf(`group(ALERTS{alertstate="firing",alertname=~%q})`, r.row.shows.alert)
	// JSON is also YAML, and these types can always be encoded.
	test, _ := json.Marshal(object{
		"rule_files": []string{rules},
		"tests": []object{{
			"interval":     "1m",
			"input_series": series,
			"promql_expr_test": []object{{
				"expr":        query,
				"eval_time":   "2m",
				"exp_samples": []object{{"labels": "{}", "value": 1}},
			}},
		}},
	})

	file := filepath.Join(r.Dir, "alerts.yaml")
	if err := os.WriteFile(file, test, 0o600); err != nil {
		return err
	}
	if err := runCommand(ctx, promtool(), "test", "rules", file); err != nil {
		return errors.Join(scrapeErr, err)
	}
	return nil
}

func promtool() string {
	if _, err := os.Stat(unpackedPromtool); err == nil {
		return unpackedPromtool
	}
	return "promtool"
}
