package protocols

import (
	"slices"

	"github.com/synodlab/synod/core/sim"
)

// client is the client that most protocols use. It numbers its commands, resends those that are not
// answered in time, and ignores duplicate answers.
type client struct {
	runConfig            *sim.Place
	servers              []sim.Node      // possible targets of a retry, in order
	initialTargets       []sim.Node      // default targets of a command
	sendsToOneServer     bool            // send only to the first unsuspected initial target
	sendsSequentially    bool            // waits for an answer before it sends the next command
	sendsSequenceNumbers bool            // a request carries the number of the command (E-07)
	commands             []clientCommand // oldest first
	firstUnanswered      int             // index of the oldest unanswered command
	replies              []receivedReply
	seenReplies          map[receivedReply]bool // answers as a set, for lookups
	lastReply            receivedReply

	suspectedNodes uint64 // set of servers that the scenario has told this client to suspect
}

type clientCommand struct {
	value    sim.Value
	targets  []sim.Node
	sent     bool
	answered bool
}

type receivedReply struct {
	command         sim.Value
	executedHistory sim.History
	result          sim.Value
}

func newClient(p *sim.Place, initial []sim.Node) *client {
	servers := p.With(sim.Server)
	if len(servers) == 0 {
		servers = initial
	}
	return &client{
		runConfig:      p,
		servers:        servers,
		initialTargets: initial,
		seenReplies:    map[receivedReply]bool{},
	}
}

// Step implements sim.Process.
func (c *client) Step(in *sim.Input, out *sim.Out) string {
	switch in.Kind {
	case sim.Boot, sim.Durable:
	case sim.Suspect, sim.Trust:
		c.onFailureDetector(in)
	case sim.Request:
		c.onRequest(in, out)
	case sim.Resend:
		return c.resendOnDemand(in, out)
	case sim.Fired:
		c.retry(out)
	case sim.Deliver:
		if in.Message.Kind == msgReply {
			c.onReply(in.Message, out)
		}
	default:
		return "a client can only send commands"
	}
	return ""
}

func (c *client) onRequest(in *sim.Input, out *sim.Out) {
	to := c.defaultTargetServers()
	if len(in.Peers) > 0 {
		to = slices.Clone(in.Peers)
	}
	out.Note(sim.Proposes, in.Value)
	c.commands = append(c.commands, clientCommand{value: in.Value, targets: to})
	// With sendsSequentially, a command is held until the previous one is answered, so that
	// commands are executed in the order in which the client issued them (B-27).
	if !c.sendsSequentially || c.firstUnanswered == len(c.commands)-1 {
		c.send(out, &c.commands[len(c.commands)-1])
	}
}

// defaultTargetServers returns the servers to which a command goes if the scenario names none.
func (c *client) defaultTargetServers() []sim.Node {
	if !c.sendsToOneServer {
		return c.initialTargets
	}
	for i, n := range c.initialTargets {
		if c.suspectedNodes>>n&1 == 0 {
			return c.initialTargets[i : i+1]
		}
	}
	return c.initialTargets[:1]
}

// onFailureDetector records which servers the scenario makes this client suspect or trust.
func (c *client) onFailureDetector(in *sim.Input) {
	for _, n := range in.Peers {
		if in.Kind == sim.Suspect {
			c.suspectedNodes |= 1 << n
		} else {
			c.suspectedNodes &^= 1 << n
		}
	}
}

func (c *client) send(out *sim.Out, x *clientCommand) {
	m := sim.NewMessage(msgRequest)
	m.V = x.value
	if c.sendsSequenceNumbers {
		_, m.Seq = c.runConfig.Command(x.value)
	}
	x.sent = true
	out.Broadcast(x.targets, m)
	if c.runConfig.Retry.Hi > 0 {
		out.Set(timerClientRetry, c.runConfig.Retry)
	}
}

// resendOnDemand resends a command at the scenario's request. If the scenario names a command, it
// is resent even if it was answered. Otherwise the oldest unanswered command is resent.
func (c *client) resendOnDemand(in *sim.Input, out *sim.Out) string {
	x := c.findCommand(in.Value)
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

func (c *client) findCommand(v sim.Value) *clientCommand {
	if v == 0 && c.firstUnanswered < len(c.commands) {
		return &c.commands[c.firstUnanswered]
	}
	for i := range c.commands {
		if v != 0 && c.commands[i].value == v {
			return &c.commands[i]
		}
	}
	return nil
}

// retry resends every command that was sent and has not been answered.
func (c *client) retry(out *sim.Out) {
	for i := c.firstUnanswered; i < len(c.commands); i++ {
		if x := &c.commands[i]; x.sent && !x.answered {
			x.targets = c.retryTargets(x.targets)
			out.Note(sim.Resends, x.value)
			c.send(out, x)
		}
	}
}

func (c *client) retryTargets(last []sim.Node) []sim.Node {
	switch c.runConfig.RetryTo {
	case sim.RetryNext:
		i := slices.Index(c.servers, last[len(last)-1])
		i = (i + 1) % len(c.servers)
		return c.servers[i : i+1]
	case sim.RetryAll:
		return c.servers
	}
	return last
}

// onReply handles a server's answer.
func (c *client) onReply(m *sim.Message, out *sim.Out) {
	c.markAnswered(m.V, out)
	c.traceReply(receivedReply{command: m.V, executedHistory: m.H, result: m.VA}, out)
}

// traceReply records an answer in the trace, unless this client has already received an identical
// one. Duplicates occur because several servers answer the same command, and because the network
// duplicates messages.
func (c *client) traceReply(h receivedReply, out *sim.Out) {
	if c.seenReplies[h] {
		return
	}
	c.seenReplies[h] = true
	c.replies = append(c.replies, h)
	c.lastReply = h
	out.Hear(h.command, h.executedHistory, h.result)
}

// markAnswered marks command v as answered and, if commands go one at a time, sends the next.
func (c *client) markAnswered(v sim.Value, out *sim.Out) {
	for i := c.firstUnanswered; i < len(c.commands); i++ {
		if c.commands[i].value == v {
			c.commands[i].answered = true
			break
		}
	}
	// Answers can arrive in any order, so advance firstUnanswered past all answered commands.
	for c.firstUnanswered < len(c.commands) && c.commands[c.firstUnanswered].answered {
		c.firstUnanswered++
	}
	if c.firstUnanswered == len(c.commands) {
		out.Stop(timerClientRetry)
	} else if c.sendsSequentially && !c.commands[c.firstUnanswered].sent {
		c.send(out, &c.commands[c.firstUnanswered])
	}
}

// AppendState implements sim.Process.
func (c *client) AppendState(dst []byte) []byte {
	names := &c.runConfig.Log.Names
	for _, x := range c.commands {
		if x.answered {
			continue
		}
		dst = append(append(dst, names.Bytes(x.value)...), '?')
		for _, n := range x.targets {
			dst = append(dst, byte(n))
		}
	}
	if c.suspectedNodes != 0 {
		dst = appendUint64(append(dst, '!'), c.suspectedNodes)
	}
	var seen map[sim.History]int
	if len(c.replies) > replyDeltaEncodingThreshold {
		seen = map[sim.History]int{0: 0}
	}
	for _, h := range c.replies {
		dst = append(h.encode(dst, c.runConfig.Log, seen), ';')
	}
	return dst
}

// encode appends the encoding of answer r to dst. An answer includes the list of commands that the
// server had executed. If seen is not nil, that list is encoded as an extension of a list in seen.
func (r receivedReply) encode(dst []byte, log *sim.Log, seen map[sim.History]int) []byte {
	dst = append(append(dst, log.Names.Bytes(r.command)...), '=')
	dst = append(append(dst, log.Names.Bytes(r.result)...), ':')
	if seen == nil {
		return encodeCommandHistory(dst, log, r.executedHistory)
	}
	return encodeCommandHistoryDelta(dst, log, r.executedHistory, seen)
}

// replyDeltaEncodingThreshold is the largest number of answers for which AppendState encodes each
// answer's list of executed commands in full. With more answers, it is shorter to encode only the
// differences.
const replyDeltaEncodingThreshold = 8

// encodeCommandHistoryDelta encodes h, a list of executed commands, as an extension of a list in
// seen. It appends the additional commands, last to first, and then the ID of the list that they
// extend. If each list extends the previous one, the total size is thus linear rather than
// quadratic.
func encodeCommandHistoryDelta(
	dst []byte, log *sim.Log, h sim.History, seen map[sim.History]int,
) []byte {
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
