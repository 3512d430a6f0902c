package protocols

import (
	"slices"

	"github.com/synodlab/synod/core/sim"
)

// client is the client of every protocol with servers. It numbers its commands, repeats those that
// are not answered in time, and ignores an answer that it has heard before.
type client struct {
	place        *sim.Place
	servers      []sim.Node // to which retries may go, in order
	initial      []sim.Node // to which a command goes by default
	firstOnly    bool       // of initial, a command goes to the first trusted server
	oneAtATime   bool       // waits for an answer before the next command (Algorithm 1.3)
	sendsNumbers bool       // a request carries the number of the command (E-07)
	commands     []command  // oldest first
	firstOpen    int        // index of the oldest unanswered command
	answers      []heardAnswer
	seen         map[heardAnswer]bool // the same as answers, to look up
	lastAnswer   heardAnswer          // the last answer

	suspected uint64 // set of nodes; only a scenario sets it, as no detector runs at clients
}

type command struct {
	value    sim.Value
	targets  []sim.Node
	sent     bool
	answered bool // answered
}

type heardAnswer struct {
	value sim.Value
	state sim.History
	text  sim.Value
}

func newClient(p *sim.Place, initial []sim.Node) *client {
	servers := p.With(sim.Server)
	if len(servers) == 0 {
		servers = initial
	}
	return &client{place: p, servers: servers, initial: initial, seen: map[heardAnswer]bool{}}
}

// Step implements sim.Process.
func (c *client) Step(in *sim.Input, out *sim.Out) string {
	switch in.Kind {
	case sim.Boot, sim.Durable:
	case sim.Suspect, sim.Trust:
		c.onDetector(in)
	case sim.Request:
		c.onRequest(in, out)
	case sim.Resend:
		return c.onResend(in, out)
	case sim.Fired:
		c.retry(out)
	case sim.Deliver:
		if in.Message.Kind == kindReply {
			c.onReply(in.Message, out)
		}
	default:
		return "a client can only send commands"
	}
	return ""
}

func (c *client) onRequest(in *sim.Input, out *sim.Out) {
	to := c.defaultTargets()
	if len(in.Peers) > 0 {
		to = slices.Clone(in.Peers)
	}
	out.Note(sim.Proposes, in.Value)
	c.commands = append(c.commands, command{value: in.Value, targets: to})
	// With one command at a time, the others wait for its answer: so they are executed in the order
	// in which the client issued them (B-27).
	if !c.oneAtATime || c.firstOpen == len(c.commands)-1 {
		c.send(out, &c.commands[len(c.commands)-1])
	}
}

// defaultTargets returns the servers to which a command goes if the scenario names none.
func (c *client) defaultTargets() []sim.Node {
	if !c.firstOnly {
		return c.initial
	}
	for i, n := range c.initial {
		if c.suspected>>n&1 == 0 {
			return c.initial[i : i+1]
		}
	}
	return c.initial[:1]
}

// onDetector notes which servers the scenario lets this client suspect or trust.
func (c *client) onDetector(in *sim.Input) {
	for _, n := range in.Peers {
		if in.Kind == sim.Suspect {
			c.suspected |= 1 << n
		} else {
			c.suspected &^= 1 << n
		}
	}
}

func (c *client) send(out *sim.Out, x *command) {
	m := sim.NewMessage(kindRequest)
	m.V = x.value
	if c.sendsNumbers {
		_, m.Seq = c.place.Command(x.value)
	}
	x.sent = true
	out.Broadcast(x.targets, m)
	if c.place.Retry.Hi > 0 {
		out.Set(timerRetry, c.place.Retry)
	}
}

// onResend repeats a command because the scenario says so: the one that it names, answered or not,
// or else the oldest unanswered one.
func (c *client) onResend(in *sim.Input, out *sim.Out) string {
	x := c.find(in.Value)
	if x == nil {
		return "the client has no such unanswered command"
	}
	if len(in.Peers) > 0 {
		x.targets = slices.Clone(in.Peers)
	}
	out.Note(sim.Resends, x.value)
	c.send(out, x)
	return ""
}

func (c *client) find(v sim.Value) *command {
	if v == 0 && c.firstOpen < len(c.commands) {
		return &c.commands[c.firstOpen]
	}
	for i := range c.commands {
		if v != 0 && c.commands[i].value == v {
			return &c.commands[i]
		}
	}
	return nil
}

// retry repeats every command that was sent and is unanswered.
func (c *client) retry(out *sim.Out) {
	for i := c.firstOpen; i < len(c.commands); i++ {
		if x := &c.commands[i]; x.sent && !x.answered {
			x.targets = c.retryTargets(x.targets)
			out.Note(sim.Resends, x.value)
			c.send(out, x)
		}
	}
}

func (c *client) retryTargets(last []sim.Node) []sim.Node {
	switch c.place.RetryTo {
	case sim.RetryNext:
		i := slices.Index(c.servers, last[len(last)-1])
		i = (i + 1) % len(c.servers)
		return c.servers[i : i+1]
	case sim.RetryAll:
		return c.servers
	}
	return last
}

// onReply takes in an answer.
func (c *client) onReply(m *sim.Message, out *sim.Out) {
	c.markAnswered(m.V, out)
	c.noteAnswer(heardAnswer{value: m.V, state: m.H, text: m.VA}, out)
}

// noteAnswer reports an answer to the trace, unless this client has heard an identical one. Several
// servers answer one command, and the network duplicates messages.
func (c *client) noteAnswer(h heardAnswer, out *sim.Out) {
	if c.seen[h] {
		return
	}
	c.seen[h] = true
	c.answers = append(c.answers, h)
	c.lastAnswer = h
	out.Hear(h.value, h.state, h.text)
}

// markAnswered marks command v as answered and, if commands go one at a time, sends the next.
func (c *client) markAnswered(v sim.Value, out *sim.Out) {
	for i := c.firstOpen; i < len(c.commands); i++ {
		if c.commands[i].value == v {
			c.commands[i].answered = true
			break
		}
	}
	// Answers come in any order: firstOpen moves over all that are answered by now.
	for c.firstOpen < len(c.commands) && c.commands[c.firstOpen].answered {
		c.firstOpen++
	}
	if c.firstOpen == len(c.commands) {
		out.Stop(timerRetry)
	} else if c.oneAtATime && !c.commands[c.firstOpen].sent {
		c.send(out, &c.commands[c.firstOpen])
	}
}

// AppendState implements sim.Process.
func (c *client) AppendState(dst []byte) []byte {
	names := &c.place.Log.Names
	for _, x := range c.commands {
		if x.answered {
			continue
		}
		dst = append(append(dst, names.Bytes(x.value)...), '?')
		for _, n := range x.targets {
			dst = append(dst, byte(n))
		}
	}
	if c.suspected != 0 {
		dst = appendUint64(append(dst, '!'), c.suspected)
	}
	var seen map[sim.History]int
	if len(c.answers) > maxFullAnswers {
		seen = map[sim.History]int{0: 0}
	}
	for _, h := range c.answers {
		dst = append(h.append(dst, c.place.Log, seen), ';')
	}
	return dst
}

// append appends an answer. With a map of seen histories, the state is written as its difference to
// these.
func (h heardAnswer) append(dst []byte, log *sim.Log, seen map[sim.History]int) []byte {
	dst = append(append(dst, log.Names.Bytes(h.value)...), '=')
	dst = append(append(dst, log.Names.Bytes(h.text)...), ':')
	if seen == nil {
		return appendHistory(dst, log, h.state)
	}
	return appendNewHistory(dst, log, h.state, seen)
}

// maxFullAnswers is how many answers are written with their whole history. From then on the
// differences take less.
const maxFullAnswers = 8

// appendNewHistory appends history h as the number of its longest prefix that was written before,
// and the commands after that, last to first. Ten thousand answers, each one command longer than
// the last, so take no more bytes than the longest of them.
func appendNewHistory(dst []byte, log *sim.Log, h sim.History, seen map[sim.History]int) []byte {
	for {
		if n, ok := seen[h]; ok {
			return appendUint64(dst, uint64(n))
		}
		seen[h] = len(seen)
		var v sim.Value
		v, h = log.Histories.Last(h)
		dst = append(append(dst, log.Names.Bytes(v)...), ' ')
	}
}
