package fuzz

import (
	"slices"
	"strconv"
	"strings"
)

// Millis is virtual time in milliseconds, the unit of a plan.
type Millis int

// Plan describes one run: a cluster, its network and disks, and a sequence of steps. It is a
// scenario in a structured form that can be shrunk.
type Plan struct {
	Seed     uint64
	Protocol string   // name and options
	Servers  int      // number of initial members: S1, S2, …
	Spares   int      // number of further servers, which are not members at first
	Clients  []int    // client numbers; shrinking may leave gaps
	World    []Option // scenario lines for the network, disks and timeouts
	Steps    []Step   // sorted by time
	Until    Millis   // when the run ends at the latest
	Recovers bool     // the steps end all faults, so the cluster must recover
	Measured bool     // measure the time to the first decision after the faults
	Rest     Millis   // idle time before the run ends, if Recovers; 0 means run to Until
	Patience Millis   // how long a cluster may take to recover
	Claims   []string // expectations, in the scenario language
	// ByHand marks a manually scheduled plan, as the adversary produces. Its steps have no times,
	// and nothing happens unless a step says so. Running it adds a recovery phase, whose lines are
	// stored in recoveryScenarioLines.
	ByHand                bool
	ending                ending
	recoveryScenarioLines []string
	Title                 string
	About                 []string
}

// Option is a header line of a scenario, with simpler alternatives for shrinking.
type Option struct {
	Line    string
	Simpler []string // simplest first; "" leaves the line out
}

// Step is a scenario statement and the time at which it runs.
type Step struct {
	At   Millis
	Text string
	Try  bool // skip the step if it is impossible at that time
}

// recoveryDeadlineText is the text of the trace annotation that is written when the cluster must
// have recovered. It is part of the trace, so changing it changes the trace hash of every seed.
const recoveryDeadlineText = "what is up must hold the same now"

// Text returns the plan as the scenario that the fuzzer runs. Each step's time is written relative
// to the previous step.
func (p *Plan) Text() string { return p.scenarioText(false) }

// Shown returns the plan as a more readable scenario, with an absolute time on each step.
func (p *Plan) Shown() string { return p.scenarioText(true) }

func (p *Plan) scenarioText(shown bool) string {
	w := &planWriter{absoluteTimes: shown, manualSchedule: p.ByHand}
	w.writeHeader(p)
	for i := range p.Steps {
		w.writeStep(&p.Steps[i])
	}
	w.writeEndOfRunLines(p)
	for _, claim := range p.Claims {
		w.writeLine("expect ", claim)
	}
	return w.buf.String()
}

// planWriter writes a plan as a scenario.
type planWriter struct {
	buf            strings.Builder
	lastStepTime   Millis
	absoluteTimes  bool
	manualSchedule bool
}

func (w *planWriter) writeLine(parts ...string) {
	for _, part := range parts {
		w.buf.WriteString(part)
	}
	w.buf.WriteByte('\n')
}

func (w *planWriter) writeHeader(p *Plan) {
	if p.Title != "" {
		w.writeLine("title ", p.Title)
	}
	for _, about := range p.About {
		w.writeLine("about ", about)
	}

	w.writeLine("protocol ", p.Protocol)
	w.writeLine("servers S1..S", strconv.Itoa(p.Servers))
	if p.Spares > 0 {
		w.writeLine("spares ", serverName(p.Servers+1), "..", serverName(p.serverCount()))
	}
	if len(p.Clients) > 0 {
		w.writeLine("clients ", nodeNames("C", p.Clients))
	}

	w.writeLine("machine kv")
	w.writeLine("seed ", strconv.FormatUint(p.Seed, 10))
	if p.ByHand {
		w.writeLine("schedule by-hand")
		w.writeLine("timeout ", adversaryElectionTimeout.String(), "..",
			(2 * adversaryElectionTimeout).String())
	}

	for _, o := range p.World {
		if o.Line != "" {
			w.writeLine(o.Line)
		}
		if strings.HasPrefix(o.Line, "network bandwidth") && len(p.Clients) > 0 {
			w.writeLine("link ", nodeNames("C", p.Clients), " <-> S1..",
				serverName(p.serverCount()),
				" bandwidth 100gbit") // only the links between servers are slow
		}
	}
}

func (w *planWriter) writeStep(s *Step) {
	switch {
	case w.manualSchedule:
	case w.absoluteTimes:
		w.buf.WriteString("at " + s.At.String() + " ")
	case s.At > w.lastStepTime:
		w.buf.WriteString("after " + (s.At - w.lastStepTime).String() + " ")
	}
	w.lastStepTime = s.At
	if s.Try {
		w.buf.WriteString("try ")
	}
	w.writeLine(s.Text)
}

// writeEndOfRunLines writes the lines that end the run. It ends either at a fixed time, or some
// time after the cluster has gone quiet, so that followers can learn about the last command.
func (w *planWriter) writeEndOfRunLines(p *Plan) {
	if p.ByHand {
		for _, line := range p.recoveryScenarioLines {
			w.writeLine(line)
		}
		return
	}
	if p.Recovers && p.Rest > 0 {
		w.writeLine("run")
		w.writeLine("after ", p.Rest.String(), " note \"", recoveryDeadlineText, "\"")
	}
	w.writeLine("until ", p.Until.String())
}

// String formats m as in the scenario language, such as "20ms".
func (m Millis) String() string { return strconv.Itoa(int(m)) + "ms" }

// nodeNames returns a space-separated list of node names, such as "S1 S3".
func nodeNames(letter string, numbers []int) string {
	var b strings.Builder
	for i, n := range numbers {
		if i > 0 {
			b.WriteByte(' ')
		}
		b.WriteString(letter + strconv.Itoa(n))
	}
	return b.String()
}

// serverCount returns the number of servers, including those that are not members at first.
func (p *Plan) serverCount() int { return p.Servers + p.Spares }

// protocolOption returns the value of an option of the protocol, or "" if the plan does not set it.
func (p *Plan) protocolOption(name string) string {
	_, value, _ := strings.Cut(p.Protocol, " "+name+"=")
	value, _, _ = strings.Cut(value, " ")
	return value
}

// numericOption returns the value of a numeric option of the protocol, or 0 if the plan does not
// set it.
func (p *Plan) numericOption(name string) int {
	n, _ := strconv.Atoi(p.protocolOption(name))
	return n
}

// faultTolerance returns how many initial members can be down while the rest still form both a
// prepare and an accept quorum.
func (p *Plan) faultTolerance() int {
	if accept, err := strconv.Atoi(p.protocolOption("accept-quorum")); err == nil {
		return min(p.Servers-accept, accept-1)
	}
	return (p.Servers - 1) / 2
}

// sortStepsByTime orders the steps by time, keeping the order of steps with the same time.
func (p *Plan) sortStepsByTime() {
	slices.SortStableFunc(p.Steps, func(a, b Step) int { return int(a.At - b.At) })
}

// clone returns a copy that can be changed without changing p.
func (p *Plan) clone() *Plan {
	c := *p
	c.Clients = slices.Clone(p.Clients)
	c.World = slices.Clone(p.World)
	c.Steps = slices.Clone(p.Steps)
	c.Claims = slices.Clone(p.Claims)
	c.About = slices.Clone(p.About)
	return &c
}

// serverName and clientName return the name of a node.
func serverName(n int) string { return "S" + strconv.Itoa(n) }
func clientName(n int) string { return "C" + strconv.Itoa(n) }
