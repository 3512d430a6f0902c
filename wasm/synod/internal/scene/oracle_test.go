package scene

import (
	"slices"
	"strings"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// An oracle knows the truth about a run of Play. It asks the simulator and the servers, and counts
// the votes and replies in the trace. It uses neither a Timeline nor the core's checks.
type oracle struct {
	run       *scenario.Run
	now       int64
	seen      int // the number of records that it has read
	processes map[string]sim.Process
	unsound   map[string]bool // the servers whose disks lie or are damaged now
	damaged   map[string]bool // the servers whose disks have ever been damaged
	lying     map[string]bool

	learned  map[string]map[int64]trace.Value // by server and slot, since its last start
	leading  map[string]int64                 // the ballot of each server that acts as a leader
	started  map[string]trace.Record          // the last ballot that each server has started
	voters   map[ballotVote][]string
	chosen   map[int64][]trace.Value
	eras     []era
	issued   map[trace.Value]int64 // when each request was sent
	slots    map[trace.Value]int64 // where each request was executed
	answered []trace.Record        // the first reply to each request
}

type ballotVote struct {
	slot, ballot int64
	value        trace.Value
}

type era struct {
	from    int64
	members []string
}

func newOracle(run *scenario.Run) *oracle {
	o := &oracle{run: run, processes: map[string]sim.Process{}, unsound: map[string]bool{},
		damaged: map[string]bool{}, lying: map[string]bool{},
		learned: map[string]map[int64]trace.Value{}, leading: map[string]int64{},
		started: map[string]trace.Record{}, voters: map[ballotVote][]string{},
		chosen: map[int64][]trace.Value{}, issued: map[trace.Value]int64{},
		slots: map[trace.Value]int64{}, eras: []era{{1, strings.Fields("S1 S2 S3 S4 S5")}}}
	handled := run.World.Hooks.Handled
	run.World.Hooks.Handled = func(n trace.Node, p sim.Process, d *sim.Disk) {
		o.processes[run.Log.Nodes[n]] = p
		handled(n, p, d)
	}
	return o
}

func (o *oracle) text(v trace.Value) string { return o.run.Log.Names.Text(v) }

func (o *oracle) node(name string) trace.Node {
	return trace.Node(slices.Index(o.run.Log.Nodes, name))
}

// advanceTo runs the scenario up to a time in microseconds.
func (o *oracle) advanceTo(now int64) {
	o.run.AdvanceTo(scenario.Micros(now))
	for o.now = now; o.seen < len(o.run.Log.Records); o.seen++ {
		if r := o.run.Log.Records[o.seen]; r.Type == 0 && r.Kind != trace.Violation {
			o.read(r)
		}
	}
}

func (o *oracle) read(r trace.Record) {
	if int(r.Node) >= len(o.run.Log.Nodes) {
		return
	}
	switch name, note := o.run.Log.Nodes[r.Node], o.text(r.Note); {
	case r.Kind == trace.Accept:
		v := ballotVote{r.Slot, r.Ballot, r.Value}
		members := o.membersOfSlot(r.Slot)
		if slices.Contains(members, name) && !slices.Contains(o.voters[v], name) {
			o.voters[v] = append(o.voters[v], name)
		}
		if 2*len(o.voters[v]) > len(members) && !slices.Contains(o.chosen[r.Slot], r.Value) {
			o.chosen[r.Slot] = append(o.chosen[r.Slot], r.Value)
		}
	case r.Kind == trace.Execute:
		if o.learned[name] == nil {
			o.learned[name] = map[int64]trace.Value{}
		}
		o.learned[name][r.Slot], o.slots[r.Value] = r.Value, r.Slot
	case r.Kind == trace.Restart:
		delete(o.learned, name)
	case r.Kind == trace.Lead:
		o.leading[name] = r.Ballot
	case r.Kind == trace.StepDown, r.Kind == trace.Crash:
		delete(o.leading, name)
	case r.Kind == trace.Configure && r.Slot > o.eras[len(o.eras)-1].from:
		o.eras = append(o.eras, era{r.Slot, serverNames.FindAllString(o.text(r.Value), -1)})
	case r.Kind == trace.Reply:
		if !slices.ContainsFunc(o.answered,
			func(a trace.Record) bool { return a.Value == r.Value }) {
			o.answered = append(o.answered, r)
		}
	case note == trace.Proposes:
		o.issued[r.Value] = r.At
	case note == trace.Round:
		o.started[name] = r
	case note == "disk lies":
		o.unsound[name], o.lying[name] = true, true
	case strings.HasPrefix(note, "disk corrupts"):
		o.unsound[name], o.damaged[name] = true, true
	case note == "has repaired its disk" && !o.lying[name]:
		delete(o.unsound, name)
	}
}

func (o *oracle) membersOfSlot(slot int64) []string {
	i := len(o.eras) - 1
	for o.eras[i].from > slot {
		i--
	}
	return o.eras[i].members
}

func (o *oracle) members() []string { return o.eras[len(o.eras)-1].members }
func (o *oracle) majority() int     { return len(o.members())/2 + 1 }

func (o *oracle) isUp(name string) bool { return o.run.World.Up(o.node(name)) }

func (o *oracle) isLinked(a, b string) bool {
	w := o.run.World
	return a == b || (w.Linked(o.node(a), o.node(b)) && w.Linked(o.node(b), o.node(a)))
}

func (o *oracle) countMembers(is func(name string) bool) (count int) {
	for _, name := range o.members() {
		if is(name) {
			count++
		}
	}
	return count
}

func (o *oracle) reachesMajority(from string) bool {
	return o.isUp(from) && o.countMembers(func(to string) bool {
		return o.isUp(to) && o.isLinked(from, to)
	}) >= o.majority()
}

func (o *oracle) isLeader(name string) bool {
	_, leads := o.leading[name]
	return leads
}

func (o *oracle) isCandidate(name string) bool {
	_, campaigning := o.processes[name].(replicatedLogServer).Election()
	return campaigning && o.isUp(name)
}

// logOf returns the values in a server's log, by slot. A stopped server has the log with which it
// stopped. lost lists the slots that a server is fetching after damage to its disk.
func (o *oracle) logOf(name string) (log map[int64]trace.Value, lost []int64) {
	log = map[int64]trace.Value{}
	for slot, v := range o.learned[name] {
		log[slot] = v
	}
	if server, ok := o.processes[name].(replicatedLogServer); ok {
		server.Entries(func(slot, _ int64, v trace.Value, _ bool) {
			log[slot] = v
			if v == 0 {
				lost = append(lost, slot)
			}
		})
	}
	return log, lost
}

// command splits a request such as You:put(x,1)#2. A read has no value.
func (o *oracle) command(v trace.Value) (key, value string) {
	if m := commandText.FindStringSubmatch(o.text(v)); m != nil {
		return m[1], m[2]
	}
	return "", ""
}

// isCalled reports whether a sentence may refer to a value by the given words.
func (o *oracle) isCalled(v trace.Value, words string) bool {
	if key, value := o.command(v); value != "" {
		return words == key+"="+value
	}
	return v != 0 && !strings.Contains(words, "=")
}

func (o *oracle) wasChosen(slot int64, words string) bool {
	return slices.ContainsFunc(o.chosen[slot],
		func(v trace.Value) bool { return o.isCalled(v, words) })
}

// writesMissingFrom returns the confirmed writes that are in none of the logs that count.
func (o *oracle) writesMissingFrom(counts func(name string) bool) (missing []trace.Value) {
	held := map[trace.Value]bool{}
	for name := range o.processes {
		if log, _ := o.logOf(name); counts(name) {
			for _, v := range log {
				held[v] = true
			}
		}
	}
	for _, r := range o.answered {
		if _, value := o.command(r.Value); value != "" && !held[r.Value] {
			missing = append(missing, r.Value)
		}
	}
	return missing
}

func (o *oracle) lostWrites() []trace.Value {
	return o.writesMissingFrom(func(string) bool { return true })
}

// staleRead returns the first answer that is older than a write confirmed before its read began.
func (o *oracle) staleRead() (answer string, found bool) {
	for _, read := range o.answered {
		key, value := o.command(read.Value)
		if value != "" {
			continue
		}
		var newest int64
		for _, w := range o.answered {
			if k, v := o.command(w.Value); k == key && v != "" && w.At <= o.issued[read.Value] {
				newest = max(newest, o.slots[w.Value])
			}
		}
		isFresh := newest == 0
		for slot := range o.chosen {
			isFresh = isFresh || (slot >= newest && o.wasChosen(slot, key+"="+o.text(read.VValue)))
		}
		if !isFresh {
			return o.answerText(read), true
		}
	}
	return "", false
}

func (o *oracle) answerText(r trace.Record) string {
	key, _ := o.command(r.Value)
	return key + " is " + strings.Replace(o.text(r.VValue), "nothing", "not set", 1)
}

// guarantees returns the marks that the three guarantees deserve.
func (o *oracle) guarantees() map[string]string {
	marks := map[string]string{"agreement": "holds", "durability": "holds", "freshness": "holds"}
	isReliable := func(name string) bool { return o.isUp(name) || !o.unsound[name] }
	if len(o.unsound) > 0 && len(o.writesMissingFrom(isReliable)) > 0 {
		marks["durability"] = "unknown"
	}
	if len(o.lostWrites()) > 0 {
		marks["durability"] = "broken"
	}
	for _, values := range o.chosen {
		if len(values) == 1 {
			continue
		}
		marks["agreement"] = "broken"
		if slices.ContainsFunc(o.answered,
			func(r trace.Record) bool { return r.Value == values[0] }) {
			marks["durability"] = "broken"
		}
	}
	if _, found := o.staleRead(); found {
		marks["freshness"] = "broken"
	}
	return marks
}

// happened reports whether a matching record lies between two times, in microseconds.
func (o *oracle) happened(from, to int64, matches func(r *trace.Record) bool) bool {
	for i := o.seen - 1; i >= 0 && o.run.Log.Records[i].At >= from; i-- {
		if r := &o.run.Log.Records[i]; r.At <= to && matches(r) {
			return true
		}
	}
	return false
}

// recently reports whether a node has had an event of some kind in the last few seconds.
func (o *oracle) recently(kind trace.Kind, name string) bool {
	return o.happened(o.now-3e6, o.now,
		func(r *trace.Record) bool { return r.Kind == kind && r.Node == o.node(name) })
}

// lastVote returns the last value that a server has accepted in a slot, or 0.
func (o *oracle) lastVote(name string, slot int64) (v trace.Value) {
	o.happened(0, o.now, func(r *trace.Record) bool {
		if r.Kind == trace.Accept && r.Node == o.node(name) && r.Slot == slot {
			v = r.Value
		}
		return v != 0
	})
	return v
}
