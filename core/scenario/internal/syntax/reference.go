package syntax

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// example is a line of the language, and what it says. It stands for all lines of its kind. A test
// parses each, and another looks for every word of the parser's tables among them.
type example struct{ line, means string }

// section is the examples of one sort.
type section struct {
	title    string
	examples []example
}

// wordList is the words that may come in one place.
type wordList struct {
	what  string
	words []string
}

// listed returns the lists of chapter i, from the parser's own tables.
func listed(i int) []wordList {
	switch sections[i].title {
	case headerTitle:
		return []wordList{{"roles", roleWords}, {"machines", machineNames},
			{"words", displayWords}, {"schedules", scheduleWords},
			{"detectors", detectorWords}, {"retries", retryWords}}
	case networkTitle:
		return []wordList{{"shapes", Shapes}}
	case conditionTitle:
		return []wordList{{"states", states}}
	case searchTitle:
		return []wordList{{"bounds", boundWords}, {"counts", searchCounts}}
	}
	return nil
}

const (
	headerTitle    = "Header lines, anywhere; of two of one sort the later wins"
	networkTitle   = "Networks"
	conditionTitle = "Conditions"
	claimTitle     = "Expectations: judged at the end, or where a step stands below"
	searchTitle    = "Exhaustive search, from the state after the steps above it"
)

var sections = []section{
	{headerTitle, []example{
		{"synod 1", "version of the language; the first line, if it is said"},
		{"title Two leaders", "one line, for people"},
		{"about S3 answered; nobody else knows.", "a text; several lines stay side by side"},
		{"cites M-34", "ids of the examples that it shows"},
		{"protocol paxos refuse=nack", "what the nodes run, and its options"},
		{"protocol multi-paxos", "a log of commands: the replica that ships"},
		{"servers S1..S5", "nodes, in order; a server has every role but client"},
		{"proposers P1 P2", "who starts rounds"},
		{"acceptors A1 A2 A3", "who votes: what a majority accepts is chosen"},
		{"learners L1", "who is told what was chosen"},
		{"coordinator K", "who asks for votes on a commit"},
		{"participants R1 R2", "who votes on a commit"},
		{"spares S6", "servers that may `join`"},
		{"clients C1 C2", "who sends commands"},
		{"machine log", "the servers keep the order of commands; default"},
		{"machine register x=0", "they keep a number"},
		{"machine lock", "one client holds it at a time"},
		{"machine bank", "accounts, and transfers between them"},
		{"machine kv", "keys and values"},
		{"machine dice", "not deterministic: each server rolls its own"},
		{"words karp", "the document whose words the picture uses"},
		{"seed 7", "decides all chance; default 1"},
		{"network delay 5ms..20ms loss 2% duplicate 1% reorder self",
			"every link; `self`: a node's messages to itself too"},
		{"network topology chained", "its shape at the start: see Networks"},
		{"network bandwidth 40mbit", "what a link carries in a second: kbit, mbit, gbit"},
		{"link S1 -> S3 delay 80ms bandwidth 10mbit", "overrides one direction; `<->` both"},
		{"disk sync 2ms", "until a write is durable; default 0ms"},
		{"timeout 100ms..200ms", "of the protocol's timers, drawn for each anew"},
		{"detector accurate 50ms", "a crashed node is suspected after this time"},
		{"detector pings 10ms", "a silent node is suspected; `ping` is a message too"},
		{"retry 50ms next", "clients resend: to the same, the next or all; `never`"},
		{"schedule by-hand", "nothing moves unless a line moves it; default `timed`"},
		{"until 2s", "end of a timed run; default: until quiet"},
	}},
	{"Cases, families, controls", []example{
		{"case b a split vote", "a run with a name; lines above the first are in each"},
		{"each seed in 1..1000", "a run for each value; `$n` is the value of `each n`"},
		{"each n k in 3/1 4/1 5/2", "two variables at once; several lines multiply"},
		{"each down in sets of 0..2 from 0..4", "also `splits of … into 2..3`, `orders of …`"},
		{"control paxos", "the same steps on another protocol, then its own lines"},
	}},
	{"Steps; one without a prefix follows the one above at once", []example{
		{"at 40ms heal", "at that time"},
		{"after 5ms heal", "this long after the step above"},
		{"when chosen m1 heal", "once, when that comes true; `whenever`: each time"},
		{"at event 57 try heal", "after that event; `try`: no error if it cannot be done"},
		{"C1 sends m1 m2 to S1 S2",
			"a client's commands; without `to` the protocol decides"},
		{"C1 sends m1 m2 to S1 every 5s", "in turn and without end, each 5s after the last answer"},
		{"C1 sends m1..m9 of 4KiB", "each has this size, on disks and links: B, KiB, MiB"},
		{"C1 sends " + registerCommands, "what a register can be told"},
		{"C1 sends " + lockCommands, "a lock"},
		{"C1 sends " + bankCommands, "a bank"},
		{"C1 sends " + kvCommands, "a kv; a log and dice take any word"},
		{"C1 resends m1 to S2", "the same again; without a name, the oldest unanswered"},
		{"S1 proposes red with 3", "starts a round; `with` forces its number"},
		{"S2 leads with 11", "starts to lead now"},
		{"S1 votes no", "how it will vote; or `yes`"},
		{"transfer S1 to S2", "S1 stops leading, and tells S2 to start"},
		{"pause leader", "in a step, `leader` is whichever node leads then"},
		{"timeout S2 retransmit", "this timer fires now; without a name, the next one"},
		{"S2 suspects S1", "so its detector says, right or wrong; or `trusts`"},
		{"join S4", "it asks to become a member"},
		{"members S2 S3 S4", "the leader is told to make these the members"},
		{"leave S1", "it asks to leave the members"},
		{"note \"here it breaks\"", "a note on the timeline"},
		{"open here", "where a link opens, paused"},
		{"run 100ms", "hand over to the clock; `run` alone: until quiet"},
		{"run until chosen m1", "until that comes true"},
		{"step 3", "lets three events happen"},
		{"rest", "when all above is done: from here on by hand"},
		{"at event 57 rest", "the same, once that has happened"},
	}},
	{"Messages: KIND, KIND(words), #n the n-th ever sent, FROM -> TO", []example{
		{"deliver accept S1 -> S3", "the oldest in flight for each pair, else the next sent"},
		{"deliver all accept", "those in flight; `every`: also those to come"},
		{"lose promise #2 S1 -> S2", "the second one ever sent from S1 to S2"},
		{"duplicate accept(m1) S1 -> *", "`*`: any node; `m1` in any field, `seq=2` in that one"},
		{"hold every accept until 80ms", "those in flight and those to come"},
		{"release accept", "ends a `hold`"},
		{"delay accept by 50ms", "it arrives so much later"},
		{"corrupt accept", "it fails its checksum when it arrives"},
		{"forge promise(n=2) S1 -> S2", "a message that its sender's code never sent"},
	}},
	{"Crashes and restarts", []example{
		{"crash S1 S2", "memory, timers and unsynced writes are gone"},
		{"crash S1 after sending accept to S3",
			"between two effects of one event; or `before sending`"},
		{"crash S1 before writing accepted",
			"everything written before that record is durable"},
		{"crash S1 while writing accepted #2",
			"the second from now on is torn, and cut at restart"},
		{"crash S1 after writing 2 records", "both are durable, and S1 said nothing of them"},
		{"crash S1 keeping all", "a kill: the page cache survives"},
		{"crash S1 keeping 2 records", "of the writes that wait, the first two"},
		{"crash S1 losing promised accepted #2",
			"all but these; `losing 1 record`: all but the last"},
		{"restart S1", "from its disk; a node that is up crashes first"},
		{"restart S1 losing promised",
			"without this field; `2 records`: without the last two"},
		{"restart S1 from backup", "with its disk as `disk S1 backup` copied it"},
		{"wipe S1", "a crash, and a new, empty disk"},
		{"pause S1", "messages and timers wait, in order"},
		{"resume S1", "ends the pause"},
	}},
	{"Disks and clocks", []example{
		{"sync S1", "its waiting writes end now; `sync` alone: of all nodes"},
		{"disk S1 sync 50ms", "its writes take this long, from now on"},
		{"disk S1 sync never", "it stalls: only `sync S1` ends a write"},
		{"disk S1 lies", "calls writes durable that the next crash takes"},
		{"disk S1 behaves", "it is neither slow nor lying any more"},
		{"disk S1 corrupts accepted #2",
			"a written record is damaged: S1 will refuse to start"},
		{"disk S1 backup", "copies what is durable now; the last copy counts"},
		{"clock S1 rate 110%", "its clock and timers run this fast, 1% to 1000%"},
		{"clock S1 jumps 50ms", "its timers fire earlier; `jumps back 50ms`: later"},
	}},
	{networkTitle, []example{
		{"partition S1 C1 | S2 S3 C2",
			"other nodes keep all links; a new one replaces it"},
		{"cut S1 -> S3", "one direction; `<->` both"},
		{"mend S1 -> S3", "ends a cut"},
		{"topology chained S3 S1 S2",
			"each reaches its neighbours; without names: servers"},
		{"topology quorum-loss", "all reach the first, and nobody else; also `hub`"},
		{"topology constrained", "the same, and the last is cut off"},
		{"topology ring", "as `chained`, and the ends reach each other"},
		{"topology deaf", "nobody reaches the first; `mute`: it reaches nobody"},
		{"heal", "ends partition, topology and cuts"},
		{"calm", "from here on chance neither loses nor copies messages"},
	}},
	{"Expectations of the named checks: each holds at the end of the run", []example{
		{"expect agree", "no two nodes learn different values for one slot"},
		{"expect chosen-once", "at most one value is ever chosen in a slot"},
		{"expect valid", "what is accepted, chosen or learnt was proposed"},
		{"expect learn", "what a node learns is chosen"},
		{"expect stable", "what a node has learnt or executed never changes"},
		{"expect promise", "acceptors keep their promises, which only grow"},
		{"expect unique", "each number has at most one proposal"},
		{"expect safe-proposal", "later proposals have the value that was chosen"},
		{"expect order", "all servers execute in the same order"},
		{"expect prefix", "all that clients are shown is one history"},
		{"expect once", "no server executes a command twice"},
		{"expect reply-durable", "what a client was shown is never lost"},
		{"expect lock", "a lock never has two holders"},
		{"expect one-primary", "no view ever has two primaries"},
		{"expect atomic", "no site commits what another one aborts"},
		{"expect linearizable", "clients see what one server alone could show"},
		{"expect invariants", "multi-paxos sends only what the disks justify"},
		{"expect decides 3", "something is chosen within three rounds"},
		{"expect no-progress 100", "nothing was done for 100 ticks of 10ms"},
		{"expect livelock 50", "50 rounds on end are pre-empted; nothing is chosen"},
		{"expect blocked 10", "a live node has waited for ten timeouts"},
		{"expect all-execute", "what one server executes, all live ones execute"},
	}},
	{conditionTitle, []example{
		{"expect chosen m1 at 2", "a quorum has accepted it (in that slot)"},
		{"expect S1 executed m2 m1", "exactly these, in this order; or `nothing`"},
		{"expect S1 has executed m1", "among others; behind `when` and `not` without `has`"},
		{"expect S1 accepted m1", "a value"},
		{"expect S1 promised 2", "a number"},
		{"expect C2 heard m2, m1 m2", "the states that it was shown"},
		{"expect C1 has heard m1", "in a state that it was shown"},
		{"expect S1 sent accept #2 to S3", "the second one, to that node"},
		{"expect S1 received accept from S2", "a message"},
		{"expect S1 alarmed",
			"it refused to go on"},
		{"expect S1 leads", "this and those below are about now, not the past"},
		{"expect S2 suspects S1", "so its detector says"},
		{"expect S1 is down", "or up, or paused"},
		{"expect S1.n_h >= 11", "a row of the table of state: = != < <= > >="},
		{"expect quiet", "nothing will happen by itself"},
	}},
	{claimTitle, []example{
		{"expect breaks prefix", "a named check is violated"},
		{"expect not S1 executed m1", "any condition"},
		{"expect nothing chosen", "no value at all"},
		{"expect chosen m1 before S1 executed m1", "both happened, in this order"},
		{"expect *.n_a = 11 11 _ -1 -1", "a row at all nodes"},
		{"expect leader S2", "exactly these act as leader; `nobody`"},
		{"expect sent accept S1 -> * = 2", "so many messages were sent"},
		{"expect delivered accept = 3", "messages that arrived"},
		{"expect lost accept >= 1", "messages that did not"},
		{"expect rounds = 2", "rounds that began"},
		{"expect preempted = 1", "rounds that a higher number stopped"},
		{"expect rolled-back = 0", "replies to withdraw until the rest is one history"},
		{"expect events < 100", "all events of the run"},
		{"expect latency m1 <= 40ms", "from the command to its answer"},
		{"expect by 200ms chosen m1", "a deadline"},
		{"at 200ms expect quiet", "at that time"},
		{"expect same-state S1 S2", "or `different-state`, `same-chosen with case a`"},
		{"expect no-progress 100 for C1", "judged at these nodes alone"},
		{"expect in at least 990 runs agree",
			"also `in some run`, `in no run`, `in 2 runs`"},
		{"measure rounds", "min, median, p99, max of a figure over the family"},
	}},
	{searchTitle, []example{
		{"explore numbers 0..2 values red blue crashes 1 losing promised messages once",
			"tries all orders; what no bound names does not happen"},
		{"explore attempts 2 values c1 c2",
			"each proposer has one value, and takes its next number"},
		{"explore timeouts 1 restarts 1 losses 2 depth 20", "depth: levels, the beginning is one"},
		{"explore suspicions 1", "a node may suspect a server, rightly or not"},
		{"explore numbers 0..1 values red crashes 1 restarts 0",
			"crashed nodes stay down; else they may return"},
		{"expect safe", "no safety check breaks, and the search is complete"},
		{"expect safe chosen-once learn", "these hold; no other check is judged then"},
		{"expect violation chosen-once", "the search looks for this one"},
		{"expect shortest 17", "transitions to that violation"},
		{"expect states 185369", "distinct; `generated` counts each transition"},
		{"expect every end chosen red", "where nothing more can happen; `some end`"},
		{"expect reachable S1.promised = 2 and chosen red",
			"all are true in one state, anywhere in a run"},
		{"expect unreachable S1 accepted red and S2 accepted blue", "in none"},
	}},
}

// Reference returns a short reference of the language, complete in its words: for each a line as it
// may stand in a text, and what it says.
func Reference() string {
	var b strings.Builder
	b.WriteString("One text is one reproducible run: one statement a line, read like a sentence. " +
		"`#` begins a\ncomment, times are whole us, ms or s, `S1..S3` is a list. No node may " +
		"have a word of the\nlanguage as its name, except these, which then mean the node:\n")
	fold100(&b, "    ", freeWords())
	for i, c := range sections {
		b.WriteString("\n" + c.title + "\n")
		for _, s := range c.examples {
			s.write(&b)
		}
		for _, l := range listed(i) {
			fold100(&b, "    "+l.what+": ", l.words)
		}
	}
	return b.String()
}

// tokens returns every word of the language, those that begin most steps first.
func tokens() []string {
	all := slices.Clone(often)
	seen := map[string]bool{}
	add := func(words []string) {
		for _, w := range words {
			if !seen[w] && w == strings.ToLower(w) && !strings.ContainsAny(w, "0123456789") {
				seen[w] = true
				all = append(all, w)
			}
		}
	}
	for i, c := range sections {
		for _, x := range c.examples {
			add(strings.Fields(x.line))
			add(x.quoted())
		}
		for _, l := range listed(i) {
			add(l.words)
		}
	}
	return append(all, "sets of", "splits of", "orders of", "<->", "kept")
}

// quoted returns the words of the language in what an example says.
func (x *example) quoted() []string {
	var words []string
	for i, said := range strings.Split(x.means, "`") {
		if i%2 == 1 {
			words = append(words, strings.Fields(said)...)
		}
	}
	return words
}

// following returns the words that stand behind a word in the examples.
func following(word string) []string {
	var found []string
	for _, c := range sections {
		for _, x := range c.examples {
			words := strings.Fields(x.line)
			if i := slices.Index(words, word) + 1; i > 0 && i < len(words) {
				found = append(found, words[i])
			}
		}
	}
	return found
}

// nearest returns the example that says most of a word behind the words of a line, and its number;
// -1 if none does.
func nearest(line []string, word string) (best example, number int) {
	most, n := 1, -1
	number = -1
	if len(line) > 1 && fold([]string{"at", "after"}, line[0]) != "" { // a prefix says little
		line = line[2:]
	}
	for _, c := range sections {
		for _, x := range c.examples {
			n++
			words := strings.Fields(x.line)
			at := slices.Index(words, word)
			// What conditions mean is told where they have a line of their own.
			if at > 0 && words[0] == "when" || at > 1 && words[0] == "run" {
				continue
			}
			score := 0
			for _, w := range line {
				if w == strings.ToLower(w) && slices.Contains(words, w) {
					score += 2
				}
			}
			switch {
			case at >= 0:
				score += 3
			case slices.Contains(x.quoted(), word):
				score += 2
			}
			if at == 0 && len(line) == 0 {
				score++
			}
			if score > most {
				best, most, number = x, score, n
			}
		}
	}
	return best, number
}

// meansAt is the column of what a line says.
const meansAt = 46 // column of what a line says

func (s *example) write(b *strings.Builder) {
	b.WriteString("  " + s.line)
	if s.means != "" {
		gap := meansAt - 2 - utf8.RuneCountInString(s.line)
		if gap < 2 {
			b.WriteString("\n  ")
			gap = meansAt - 2
		}
		b.WriteString(strings.Repeat(" ", gap) + s.means)
	}
	b.WriteByte('\n')
}

// fold100 writes words behind a head, in lines of at most 100 columns.
func fold100(b *strings.Builder, head string, words []string) {
	line := head
	for _, w := range words {
		if len(line)+len(w) > 100 {
			b.WriteString(strings.TrimRight(line, " ") + "\n")
			line = strings.Repeat(" ", len(head))
		}
		line += w + " "
	}
	b.WriteString(strings.TrimRight(line, " ") + "\n")
}

// freeWords returns the words of the language that a node may have as its name.
func freeWords() []string {
	all := slices.Concat(faultWords, crashWords, wearWords, clockWords, []string{freeCheck})
	return slices.DeleteFunc(all, isReserved)
}
