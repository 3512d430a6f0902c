package tests

import (
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// A scraper scrapes real nodes as Prometheus would, and has promtool evaluate the shipped rules on
// those samples. The label "instance" is the number of the node.
//
// The rules wait for minutes or days, so the scraper stretches the clock. It scrapes several times
// a second, but dates the samples one interval apart, and no time passes between two of its calls.
// That lowers all rates alike, which changes the meaning of no rule: each compares a rate with zero
// or with another rate, or counts events. Durations that a node has measured are not stretched.
type scraper struct {
	t        *testing.T
	nodes    []*scrapeTarget
	interval time.Duration
	// beforeScrape, if set, runs before each scrape. It keeps up a condition that consists of
	// events, so that a busy machine leaves no gaps that the clock would stretch.
	beforeScrape func()

	wanted  []string            // the metrics that the alerts or the dashboard use
	scrapes int                 // the number of rounds so far
	series  map[string][]string // the samples of each series, in promtool's notation
	checks  []map[string]any    // for promtool
	fired   []string            // the alerts that a check expects
}

type scrapeTarget struct {
	number int
	fetch  func() string       // returns "" if the node does not answer
	times  map[float64]float64 // maps the real times in its samples to the stretched clock
}

// scrapePause is the real time between two scrapes while the clock is stretched.
const scrapePause = 50 * time.Millisecond

func newScraper(t *testing.T) *scraper {
	return &scraper{t: t, interval: 15 * time.Second, series: map[string][]string{},
		wanted: metricName.FindAllString(strings.Join(prometheusQueries(t), " "), -1)}
}

// addTargets adds nodes of a cluster to those that are scraped.
func (s *scraper) addTargets(c *processCluster, numbers ...int) {
	for _, n := range numbers {
		s.nodes = append(s.nodes, &scrapeTarget{number: n, times: map[float64]float64{},
			fetch: func() string { return c.httpGet(n, "/metrics") }})
	}
}

// now returns the time of the latest scrape.
func (s *scraper) now() time.Duration { return time.Duration(s.scrapes-1) * s.interval }

var sampleLine = regexp.MustCompile(`(?m)^(\w+)(?:\{(.*)\})? (\S+)$`)

func (s *scraper) scrape() {
	s.scrapes++
	for _, node := range s.nodes {
		add := func(name, labels string, value float64) {
			id := fmt.Sprintf(`%s{job="test",instance="%d",%s}`, name, node.number, labels)
			for len(s.series[id]) < s.scrapes-1 {
				s.series[id] = append(s.series[id], "_")
			}
			s.series[id] = append(s.series[id], strconv.FormatFloat(value, 'f', -1, 64))
		}
		page, up := node.fetch(), 0.0
		for _, m := range sampleLine.FindAllStringSubmatch(page, -1) {
			value, err := strconv.ParseFloat(m[3], 64)
			if err != nil || !slices.Contains(s.wanted, m[1]) {
				continue
			}
			if strings.HasSuffix(m[1], "_timestamp_seconds") ||
				strings.HasSuffix(m[1], "_time_seconds") {
				value = node.convertTime(value, s.now())
			}
			add(m[1], m[2], value)
			up = 1
		}
		add("up", "", up)
	}
	for id, samples := range s.series {
		if len(samples) < s.scrapes {
			s.series[id] = append(samples, "stale")
		}
	}
}

// convertTime converts a Unix time to promtool's clock, which starts at zero. The result is as far
// from the first scrape that had it as it was in reality.
func (n *scrapeTarget) convertTime(unix float64, now time.Duration) float64 {
	if _, seen := n.times[unix]; !seen {
		n.times[unix] = unix - float64(time.Now().Unix()) + now.Seconds()
	}
	return n.times[unix]
}

// wait scrapes until d has passed on the stretched clock.
func (s *scraper) wait(d time.Duration) {
	for range (d + s.interval - 1) / s.interval {
		time.Sleep(scrapePause)
		if s.beforeScrape != nil {
			s.beforeScrape()
		}
		s.scrape()
	}
}

// inRealTime scrapes on the real clock while f runs. It is for events whose duration matters.
func (s *scraper) inRealTime(f func()) {
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for ticks := time.Tick(s.interval); ; {
			select {
			case <-ticks:
				s.scrape()
			case <-stop:
				return
			}
		}
	}()
	defer func() {
		close(stop)
		<-stopped
	}()
	f()
}

// expectAfter waits for d, and expects exactly the given alerts to be firing then. An alert is
// written as its name, followed by the numbers of the nodes that it is about, if any.
func (s *scraper) expectAfter(d time.Duration, alerts ...string) {
	s.wait(d)
	var labels []string
	for _, alert := range alerts {
		words := strings.Fields(alert)
		s.fired = append(s.fired, words[0])
		if len(words) == 1 {
			labels = append(labels, fmt.Sprintf(`{alertname=%q}`, words[0]))
		}
		for _, node := range words[1:] {
			labels = append(labels, fmt.Sprintf(`{alertname=%q,node=%q}`, words[0], node))
		}
	}
	// An alert with the label "peer" is about that node, whichever node reports it.
	const firing = `label_replace(ALERTS{alertstate="firing"}, "node", "$0", "instance", ".+")`
	s.expectSeries(`group by (alertname, node) (label_replace(`+firing+
		`, "node", "$0", "peer", ".+"))`, labels...)
}

// expectNoAlertSoFar expects that no alert has fired at any time.
func (s *scraper) expectNoAlertSoFar() {
	s.expectSeries(`count_over_time(ALERTS{alertstate="firing"}[1y])`)
}

// expectSeries expects a query to return the value 1 for each set of labels, and nothing else.
func (s *scraper) expectSeries(query string, labels ...string) {
	samples := []map[string]any{}
	for _, l := range labels {
		samples = append(samples, map[string]any{"labels": l, "value": 1})
	}
	s.checks = append(s.checks,
		map[string]any{"expr": query, "eval_time": promDuration(s.now()), "exp_samples": samples})
}

// expectPanel expects each query of a panel of the dashboard to have a result that meets a
// condition, such as "> 0".
func (s *scraper) expectPanel(panel dashboardPanel, condition string) {
	variables := strings.NewReplacer("$job", "test", "$__rate_interval", "5m")
	for _, target := range panel.Targets {
		query := variables.Replace(target.Expr)
		s.expectSeries(fmt.Sprintf("group((%s) %s)", query, condition), "{}")
	}
}

func promDuration(d time.Duration) string { return fmt.Sprint(d.Milliseconds(), "ms") }

// evaluate runs promtool on the samples, and fails the test unless all expectations are met.
func (s *scraper) evaluate() {
	var input []map[string]string
	for _, id := range slices.Sorted(maps.Keys(s.series)) {
		input = append(input,
			map[string]string{"series": id, "values": strings.Join(s.series[id], " ")})
	}
	rules, err := filepath.Abs(alertsFile)
	require.NoError(s.t, err)
	file := filepath.Join(s.t.TempDir(), "scrapes.yaml") // JSON is also YAML
	// Prometheus also evaluates rules between two scrapes, where increase() extrapolates.
	testenv.WriteJSON(s.t, file, map[string]any{
		"rule_files": []string{rules}, "evaluation_interval": promDuration(s.interval / 2),
		"tests": []map[string]any{{"interval": promDuration(s.interval), "input_series": input,
			"promql_expr_test": s.checks}}})
	testRules(s.t, file)
}
