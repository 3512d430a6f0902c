package protocols

import "github.com/synodlab/synod/core/sim"

// In clientServerProtocol, a client sends each command to every server, resends it until all
// servers have acknowledged it, and only then sends the next command.
//
// Without acknowledgments (ack=no), the protocol fails when a command is lost (scenario E-03).
// Without sequence numbers (seqno=no), it fails when an acknowledgment is lost (E-06). Every
// variant fails when the commands of two clients reach the servers in different orders (E-10).
//
// The protocol comes from Wattenhofer's lecture notes (E-02 to E-11), where the default variant is
// Algorithm 1.5 and ack=no is Algorithm 1.3. client.onRequest and client.markAnswered send one
// command at a time, commandAckingServer.deliver acknowledges it, and client.retry resends it.
var clientServerProtocol = Protocol{
	Name:  "client-server",
	Title: "Clients and servers, with acknowledgments",
	Seeds: []string{"A-E1", "A-E2"},
	Options: []Option{
		{
			Name:   "ack",
			Values: []string{"yes", "no"},
			Doc:    "whether servers acknowledge commands; if not, clients neither wait nor retry",
		},
		{
			Name:   "seqno",
			Values: []string{"yes", "no"},
			Doc:    "whether commands are numbered, so that servers can detect duplicates",
		},
	},
	Kinds: []Kind{
		{Name: "request", Words: Words{4: "command", 0: "request"}, Fields: []string{"v", "seq"}},
		{Name: "reply", Words: Words{4: "ack", 0: "reply"}, Fields: []string{"state"}},
	},
	Rows:   []Row{commandHistoryDisplayRow, replyDisplayRow},
	Timers: []string{"retry"},
	Checks: append(commandExecutionCheckNames, "valid", "blocked"),
	Acts:   Executes,
	To:     "all servers",
	Client: true,
	Open:   openClientServerProtocol,
}

func openClientServerProtocol(p *sim.Place, o Options) (func(sim.Node) sim.Process, error) {
	servers := p.With(sim.Server)
	if len(servers) == 0 {
		return nil, Error("client-server needs a server: servers s1")
	}

	acks := o.Word("ack") == "yes"
	numbered := o.Word("seqno") == "yes"
	own := *p
	p = &own
	own.RetryTo = sim.RetrySame
	if !acks {
		own.Retry = sim.Range{}
	}

	return func(n sim.Node) sim.Process {
		if p.Roles[n]&sim.Server != 0 {
			s := &commandAckingServer{commandExecutor: newCommandExecutor(p, n), sendsAcks: acks}
			s.executesDuplicates = !numbered
			return s
		}

		c := newClient(p, servers)
		c.sendsSequentially = acks
		c.sendsSequenceNumbers = numbered
		if !acks {
			return &clientWithLastReplyRow{c, clientDisplayRowReply}
		}
		base := clientWithLastReplyRow{c, clientDisplayRowReply}
		return &waitForAllAcksClient{clientWithLastReplyRow: base}
	}, nil
}

// commandAckingServer executes each command on arrival and acknowledges it. It does not execute a
// duplicate, but acknowledges it again because the first acknowledgment may have been lost (E-07).
type commandAckingServer struct {
	*commandExecutor
	sendsAcks bool
}

// Step implements sim.Process.
func (s *commandAckingServer) Step(in *sim.Input, out *sim.Out) string {
	return stepReactiveServer(in, out, s.deliver,
		"servers in this protocol only execute commands")
}

func (s *commandAckingServer) deliver(m *sim.Message, out *sim.Out) {
	if m.Kind != msgRequest || m.V == 0 {
		return
	}
	s.execute(out, m.V, sim.NoNumber)
	if s.sendsAcks {
		s.reply(out, m.V)
	}
}

// AppendState implements sim.Process.
func (s *commandAckingServer) AppendState(dst []byte) []byte { return s.encodeState(dst) }

// Rows implements sim.Process.
func (s *commandAckingServer) Rows(cells []sim.Cell) {
	cells[serverDisplayRowHistory] = sim.HistoryCell(s.history)
	s.machine.fillDisplayRows(cells[serverDisplayRowMachine:])
}

// waitForAllAcksClient is a client that considers a command complete once all of its target servers
// have acknowledged it (E-08). It resends the command only to servers that have not yet done so.
type waitForAllAcksClient struct {
	clientWithLastReplyRow
	bufferedReplies []receivedReply // answers held until the last server acknowledges the command
}

// Step implements sim.Process.
func (c *waitForAllAcksClient) Step(in *sim.Input, out *sim.Out) string {
	switch in.Kind {
	case sim.Deliver:
		if in.Message.Kind != msgReply || !c.onAck(in.Message, out) {
			return ""
		}
	case sim.Request:
		out.Note(sim.Waits, in.Value)
	case sim.Resend:
		return c.resendCommand(in, out)
	}
	return c.client.Step(in, out)
}

// resendCommand resends a command at the scenario's request, possibly to only some of the servers.
// The client still waits for acknowledgments from the other servers.
func (c *waitForAllAcksClient) resendCommand(in *sim.Input, out *sim.Out) string {
	x := c.findCommand(in.Value)
	if x == nil {
		return c.client.Step(in, out)
	}
	unacked := x.targets
	why := c.client.Step(in, out)
	if !x.answered {
		x.targets = unacked
	}
	return why
}

// onAck handles an acknowledgment. It reports whether the command is complete, which is true for
// the last outstanding acknowledgment and for any duplicate after that.
func (c *waitForAllAcksClient) onAck(m *sim.Message, out *sim.Out) bool {
	x := c.findCommand(m.V)
	if m.V == 0 || x == nil {
		return false
	}
	if x.answered {
		return true
	}

	unacked := withoutNode(x.targets, m.From)
	if len(unacked) > 0 {
		if len(unacked) < len(x.targets) {
			c.bufferedReplies = append(c.bufferedReplies, receivedReply{m.V, m.H, m.VA})
		}
		x.targets = unacked
		return false
	}

	kept := c.bufferedReplies[:0]
	for _, h := range c.bufferedReplies {
		if h.command == m.V {
			c.traceReply(h, out)
		} else {
			kept = append(kept, h)
		}
	}
	c.bufferedReplies = kept

	out.Note(sim.Settled, m.V)
	return true
}

// withoutNode returns a copy of nodes with the given node removed.
func withoutNode(nodes []sim.Node, one sim.Node) []sim.Node {
	var rest []sim.Node
	for _, n := range nodes {
		if n != one {
			rest = append(rest, n)
		}
	}
	return rest
}

// AppendState implements sim.Process.
func (c *waitForAllAcksClient) AppendState(dst []byte) []byte {
	dst = c.client.AppendState(dst)
	for _, h := range c.bufferedReplies {
		dst = append(h.encode(append(dst, '&'), c.runConfig.Log, nil), ';')
	}
	return dst
}
