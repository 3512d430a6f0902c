package protocols

import "github.com/synodlab/synod/core/sim"

// instanceClient is a client that acts as a Paxos proposer. It competes for one instance after
// another until its own command is decided. It stores its latest instance and ticket (proposal
// number) on disk, because it would otherwise count answers to earlier attempts after a restart
// (E-41). The names t and c come from Algorithm 1.13 in Wattenhofer's lecture notes.
type instanceClient struct {
	place    *sim.Place
	servers  []sim.Node
	queue    []sim.Value // the first command is in progress
	diskLost bool        // the disk was wiped, so the tickets used so far are unknown

	instance       int64
	ticket         int64      // ticket number of this attempt
	command        sim.Value  // command of this attempt, 0 in phase 1
	grantedBy      responders // the servers that accepted the ticket
	adoptedCommand sim.Value  // the reported command with the highest ticket
	adoptedTicket  int64      // the ticket under which adoptedCommand was stored
	proposedTo     uint64     // set of servers that were sent the proposal
	storedBy       responders // the servers that stored the command
	awaitsReply    bool       // its command is decided, and no server has answered it yet

	answers     []receivedAnswer
	seenAnswers map[receivedAnswer]bool // used only for lookups, never iterated
	lastAnswer  sim.Value
}

// Step implements sim.Process.
func (c *instanceClient) Step(in *sim.Input, out *sim.Out) string {
	switch in.Kind {
	case sim.Boot:
		c.diskLost = in.Disk.Wipes() > 0
		if b := in.Disk.Field(0); b != nil {
			c.instance, c.ticket = int64(getUint64(b)), int64(getUint64(b[8:]))
		}
	case sim.Durable, sim.Suspect, sim.Trust:
	case sim.Request, sim.Propose:
		return c.onPropose(in, out)
	case sim.Deliver:
		c.deliver(in.Message, out)
	case sim.Fired:
		if !c.awaitsReply {
			c.beginAttempt(out)
			break
		}
		c.sendExecute(c.queue[0], out)
		out.Set(timerAttempt, c.place.Timeout)
	default:
		return "a client in this protocol can only propose commands"
	}
	return ""
}

// onPropose queues a command. If the input has no command, it starts a new attempt for the current
// one, which is safe at any time (E-29).
func (c *instanceClient) onPropose(in *sim.Input, out *sim.Out) string {
	switch {
	case c.diskLost:
		return "the client lost its disk, so it does not know which tickets it has used (E-41)"
	case in.N != sim.NoNumber:
		return "the client numbers its own tickets in every instance"
	case len(in.Peers) > 0:
		return "a client in this protocol always asks every server; remove `to`"
	case in.Value == 0 && len(c.queue) == 0:
		return "the client has no command in progress"
	}
	if in.Value != 0 {
		out.Note(sim.Proposes, in.Value)
		c.queue = append(c.queue, in.Value)
		if len(c.queue) > 1 {
			return ""
		}
	}
	c.beginAttempt(out)
	return ""
}

// beginAttempt starts phase 1 of the current instance by asking all servers to grant a new ticket
// (proposal number). These are lines 1 and 2 of Wattenhofer's pseudocode for Paxos.
func (c *instanceClient) beginAttempt(out *sim.Out) {
	if len(c.queue) == 0 || c.ticket >= maxNumber {
		return
	}
	c.ticket++
	c.command, c.adoptedCommand, c.adoptedTicket, c.proposedTo, c.awaitsReply = 0, 0, 0, 0, false
	c.grantedBy, c.storedBy = responders{}, responders{}
	out.Write(0, appendUint64(appendUint64(nil, uint64(c.instance)), uint64(c.ticket)))
	out.Round(c.ticket)
	m := sim.NewMessage(kindInstanceAsk)
	m.N, m.Seq = c.ticket, c.instance
	out.Broadcast(c.servers, m)
	out.Set(timerAttempt, c.place.Timeout)
}

// sendExecute asks all servers to execute the decided command v. These are lines 20 and 21 of
// Wattenhofer's pseudocode for Paxos.
func (c *instanceClient) sendExecute(v sim.Value, out *sim.Out) {
	m := sim.NewMessage(kindInstanceExecute)
	m.V, m.Seq = v, c.instance
	out.Broadcast(c.servers, m)
}

func (c *instanceClient) deliver(m *sim.Message, out *sim.Out) {
	if c.place.Roles[m.From]&sim.Server == 0 {
		return
	}
	// An answer counts only if it is for the current instance and ticket (B-16).
	mine := m.Seq == c.instance && m.N == c.ticket && len(c.queue) > 0 && !c.awaitsReply
	switch {
	case m.Kind == kindReply:
		c.onReply(m, out)
	case m.Kind == kindInstanceOK && mine:
		c.onOK(m, out)
	case m.Kind == kindInstanceSuccess && mine && c.command != 0:
		c.onSuccess(m, out)
	case m.Kind == kindInstanceExecute && m.Seq == c.instance && m.V != 0 && !c.awaitsReply:
		c.onDecided(m.V, out)
	}
}

// onOK counts a server's promise, and proposes a command once a majority has promised. A server
// that answers later is sent the proposal when its answer arrives. These are lines 7 to 13 of
// Wattenhofer's pseudocode for Paxos.
func (c *instanceClient) onOK(m *sim.Message, out *sim.Out) {
	c.grantedBy.add(m.From)
	if c.command == 0 {
		if m.VA != 0 && m.NA > c.adoptedTicket {
			c.adoptedCommand, c.adoptedTicket = m.VA, m.NA
		}
		if !c.grantedBy.hasAtLeast(len(c.servers)/2 + 1) {
			return
		}
		if c.command = c.queue[0]; c.adoptedCommand != 0 {
			c.command = c.adoptedCommand
		}
	}
	proposal := sim.NewMessage(kindInstancePropose)
	proposal.N, proposal.V, proposal.Seq = c.ticket, c.command, c.instance
	for _, n := range c.servers {
		if (c.grantedBy.nodes&^c.proposedTo)>>n&1 == 1 {
			c.proposedTo |= 1 << n
			out.Send(n, proposal)
		}
	}
}

// onSuccess counts a server that has stored the command. The command is decided once a majority has
// stored it. This is line 19 of Wattenhofer's pseudocode for Paxos.
func (c *instanceClient) onSuccess(m *sim.Message, out *sim.Out) {
	c.storedBy.add(m.From)
	if !c.storedBy.hasAtLeast(len(c.servers)/2 + 1) {
		return
	}
	c.sendExecute(c.command, out)
	c.onDecided(c.command, out)
}

// onDecided handles the decision of the current instance.
func (c *instanceClient) onDecided(v sim.Value, out *sim.Out) {
	if len(c.queue) > 0 && c.queue[0] == v {
		if client, _ := c.place.Command(v); client != sim.NoNode {
			// The decision may not have reached any server yet, so the client resends it until a
			// server replies.
			c.awaitsReply = true
			out.Set(timerAttempt, c.place.Timeout)
			return
		}
		// The scenario proposed a plain value rather than a client command, so no server will
		// reply.
		out.Hear(v, 0, 0)
		c.queue = c.queue[1:]
	}
	c.nextInstance(out)
}

// nextInstance moves on to the next instance. If another client's command was decided, the client
// retries its own.
func (c *instanceClient) nextInstance(out *sim.Out) {
	c.instance, c.ticket, c.command, c.awaitsReply = c.instance+1, 0, 0, false
	out.Stop(timerAttempt)
	c.beginAttempt(out)
}

// onReply records a server's answer unless it is a duplicate, and moves on if it answers the
// current command.
func (c *instanceClient) onReply(m *sim.Message, out *sim.Out) {
	if h := (receivedAnswer{m.V, m.H, m.VA}); !c.seenAnswers[h] {
		c.seenAnswers[h] = true
		c.answers = append(c.answers, h)
		c.lastAnswer = m.VA
		out.Hear(h.value, h.state, h.text)
	}
	if len(c.queue) > 0 && c.queue[0] == m.V {
		c.queue = c.queue[1:]
		c.nextInstance(out)
	}
}

// AppendState implements sim.Process.
func (c *instanceClient) AppendState(dst []byte) []byte {
	for _, x := range [...]uint64{uint64(c.instance), uint64(c.ticket), c.grantedBy.nodes,
		uint64(c.adoptedTicket), c.proposedTo, c.storedBy.nodes} {
		dst = appendUint64(dst, x)
	}
	if c.awaitsReply {
		dst = append(dst, '!')
	}
	for _, v := range append([]sim.Value{c.command, c.adoptedCommand}, c.queue...) {
		dst = append(append(dst, c.place.Log.Names.Bytes(v)...), 0)
	}
	var seen map[sim.History]int
	if len(c.answers) > maxFullAnswers {
		seen = map[sim.History]int{0: 0}
	}
	for _, h := range c.answers {
		dst = append(h.append(append(dst, '&'), c.place.Log, seen), ';')
	}
	return dst
}

// Rows implements sim.Process.
func (c *instanceClient) Rows(cells []sim.Cell) {
	own := c.command
	if own == 0 && len(c.queue) > 0 {
		own = c.queue[0]
	}
	cells[rowInstance] = sim.NumberCell(c.instance)
	cells[rowInstanceNumber] = sim.NumberCell(c.ticket)
	cells[rowInstanceOwn] = sim.ValueCell(own)
	cells[rowInstanceAnswer] = sim.ValueCell(c.lastAnswer)
}
