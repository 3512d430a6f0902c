package protocols

import "github.com/synodlab/synod/core/sim"

// ticketClient takes one command through the three phases of Algorithm 1.12.
type ticketClient struct {
	place   *sim.Place
	servers []sim.Node
	support string

	ownCommand     sim.Value  // the command that it wants to be executed
	command        sim.Value  // what it stores in this attempt; 0 in phase 1
	attempt        int64      // number of this attempt
	tickets        []int64    // by server: its ticket in this attempt; 0: none came
	issuedBy       responders // the servers that issued one
	reported       sim.Value  // the stored command that it is to support; 0: none
	reportedTicket int64      // the ticket that this was stored with
	storedBy       responders // the servers that stored the command
	announced      bool       // phase 3: it told the servers to execute
	lastHeard      sim.Value
}

// Step implements sim.Process.
func (c *ticketClient) Step(in *sim.Input, out *sim.Out) string {
	switch in.Kind {
	case sim.Boot, sim.Durable, sim.Suspect, sim.Trust:
	case sim.Request, sim.Propose:
		return c.onPropose(in, out)
	case sim.Deliver:
		c.deliver(in.Message, out)
	case sim.Fired:
		c.beginAttempt(out)
	default:
		return "a client in this protocol can only propose a command"
	}
	return ""
}

func (c *ticketClient) onPropose(in *sim.Input, out *sim.Out) string {
	switch {
	case in.N != sim.NoNumber:
		return "ticket numbers are chosen by the servers"
	case len(in.Peers) > 0:
		return "a client in this protocol always asks every server; remove `to`"
	case in.Value == 0 && c.ownCommand == 0:
		return "the client has no command yet"
	}
	if in.Value != 0 {
		c.ownCommand = in.Value
		out.Note(sim.Proposes, in.Value)
	}
	c.beginAttempt(out)
	return ""
}

// beginAttempt is phase 1, line 1: it asks every server for a ticket. Lines 6 and 11 lead back to
// it after a wait. Tickets of an earlier attempt are void.
func (c *ticketClient) beginAttempt(out *sim.Out) {
	c.attempt++
	clear(c.tickets)
	c.issuedBy, c.storedBy = responders{}, responders{}
	c.command, c.reported, c.reportedTicket = 0, 0, 0
	c.announced = false
	out.Round(c.attempt)
	ask := sim.NewMessage(kindAsk)
	ask.Body = appendUint64(nil, uint64(c.attempt))
	out.Broadcast(c.servers, ask)
	out.Set(timerTicketWait, c.place.Timeout)
}

func (c *ticketClient) deliver(m *sim.Message, out *sim.Out) {
	// An answer to an earlier attempt would mix its tickets with the new ones.
	late := len(m.Body) > 0 && attemptOf(m) != c.attempt
	if late || c.attempt == 0 || c.place.Roles[m.From]&sim.Server == 0 {
		return
	}
	switch m.Kind {
	case kindOK:
		c.onTicket(m, out)
	case kindSuccess:
		c.onSuccess(m, out)
	}
}

// onTicket takes in a ticket. A majority of them begins phase 2, lines 2 and 3. A server that
// answers later is asked later to store the same command (E-24).
func (c *ticketClient) onTicket(m *sim.Message, out *sim.Out) {
	if m.N < 1 || c.tickets[m.From] != 0 {
		return
	}
	c.tickets[m.From] = m.N
	c.issuedBy.add(m.From)
	switch {
	case c.command != 0:
		c.sendStore(m.From, out)
		return
	case m.VA != 0 && (c.reported == 0 || c.support == "largest" && m.NA > c.reportedTicket):
		c.reported, c.reportedTicket = m.VA, m.NA
	}
	if !c.issuedBy.reached(len(c.servers)/2 + 1) {
		return
	}
	c.command = c.ownCommand
	if c.support != "own" && c.reported != 0 {
		c.command = c.reported
	}
	for _, n := range c.servers {
		if c.tickets[n] != 0 {
			c.sendStore(n, out)
		}
	}
}

// sendStore sends the command to a server, with the ticket of that server.
func (c *ticketClient) sendStore(to sim.Node, out *sim.Out) {
	m := sim.NewMessage(kindStore)
	m.N, m.V, m.Body = c.tickets[to], c.command, appendUint64(nil, uint64(c.attempt))
	out.Send(to, m)
}

// onSuccess is phase 3, lines 8 and 9: once a majority has stored the command, all servers are told
// to execute what they store. By then that may be another command (E-23).
func (c *ticketClient) onSuccess(m *sim.Message, out *sim.Out) {
	c.storedBy.add(m.From)
	if c.announced || !c.storedBy.reached(len(c.servers)/2+1) {
		return
	}
	c.announced = true
	out.Stop(timerTicketWait)
	out.Broadcast(c.servers, sim.NewMessage(kindExecute))
	c.noteOutcome(out)
}

// noteOutcome reports the outcome to the trace. With support for stored commands, the stored one is
// the only one that will ever be executed.
func (c *ticketClient) noteOutcome(out *sim.Out) {
	if c.lastHeard == c.command {
		return
	}
	c.lastHeard = c.command
	state := sim.History(0)
	if c.support != "own" {
		state = c.place.Log.Histories.Then(0, c.command)
	}
	out.Hear(c.ownCommand, state, 0)
}

// AppendState implements sim.Process.
func (c *ticketClient) AppendState(dst []byte) []byte {
	names := &c.place.Log.Names
	for _, x := range [...]uint64{uint64(c.attempt), c.issuedBy.nodes, c.storedBy.nodes,
		uint64(c.reportedTicket)} {
		dst = appendUint64(dst, x)
	}
	for _, n := range c.tickets {
		dst = appendUint64(dst, uint64(n))
	}
	for _, v := range [...]sim.Value{c.ownCommand, c.command, c.reported, c.lastHeard} {
		dst = append(append(dst, names.Bytes(v)...), 0)
	}
	if c.announced {
		dst = append(dst, 1)
	}
	return dst
}

// Rows implements sim.Process.
func (c *ticketClient) Rows(cells []sim.Cell) {
	own := c.command
	if own == 0 {
		own = c.ownCommand
	}
	cells[rowTicketOwn] = sim.ValueCell(own)
	cells[rowTicketAnswer] = sim.ValueCell(c.lastHeard)
}
