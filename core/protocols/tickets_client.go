package protocols

import "github.com/synodlab/synod/core/sim"

// ticketClient is a client of the tickets protocol. It gets tickets (revocable locks) from the
// servers, asks them to store a command, and then asks them to execute it. Line numbers in this
// file refer to Wattenhofer's pseudocode, Algorithm 1.12 in his lecture notes.
type ticketClient struct {
	runConfig           *sim.Place
	servers             []sim.Node
	commandAdoptionRule string

	ownCommand         sim.Value    // the command that it wants to have executed
	proposedCommand    sim.Value    // the command to store in this attempt; 0 in phase 1
	attemptNumber      int64        // number of this attempt
	ticketByServer     []int64      // by server: the ticket received in this attempt, or 0
	ticketIssuers      responderSet // the servers that issued a ticket
	reportedCommand    sim.Value    // the reported command to adopt; 0 if none
	reportedTicket     int64        // the ticket with which that command was stored
	storeAcks          responderSet // the servers that stored the command
	requestedExecution bool         // it has asked the servers to execute (phase 3)
	lastReply          sim.Value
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

// beginAttempt discards the tickets of earlier attempts and asks every server for a new one (line 1
// of the pseudocode). It also runs after a timeout (lines 6 and 11).
func (c *ticketClient) beginAttempt(out *sim.Out) {
	c.attemptNumber++
	clear(c.ticketByServer)
	c.ticketIssuers = responderSet{}
	c.storeAcks = responderSet{}
	c.proposedCommand = 0
	c.reportedCommand = 0
	c.reportedTicket = 0
	c.requestedExecution = false
	out.Round(c.attemptNumber)
	ask := sim.NewMessage(msgTicketRequest)
	ask.Body = appendUint64(nil, uint64(c.attemptNumber))
	out.Broadcast(c.servers, ask)
	out.Set(timerRetryTicketRequest, c.runConfig.Timeout)
}

func (c *ticketClient) deliver(m *sim.Message, out *sim.Out) {
	// Ignore replies to earlier attempts, so that old tickets are not mixed with new ones.
	late := len(m.Body) > 0 && messageAttemptNumber(m) != c.attemptNumber
	if late || c.attemptNumber == 0 || c.runConfig.Roles[m.From]&sim.Server == 0 {
		return
	}
	switch m.Kind {
	case msgTicketIssued:
		c.onTicket(m, out)
	case msgCommandStored:
		c.onCommandStored(m, out)
	}
}

// onTicket records a ticket, and starts phase 2 once a majority has issued one (lines 2 and 3 of
// the pseudocode). A server that answers later is asked to store the same command when its ticket
// arrives (E-24).
func (c *ticketClient) onTicket(m *sim.Message, out *sim.Out) {
	if m.N < 1 || c.ticketByServer[m.From] != 0 {
		return
	}

	c.ticketByServer[m.From] = m.N
	c.ticketIssuers.add(m.From)
	switch {
	case c.proposedCommand != 0:
		c.sendStoreCommand(m.From, out)
		return
	case m.VA != 0 &&
		(c.reportedCommand == 0 || (c.commandAdoptionRule == "largest" && m.NA > c.reportedTicket)):
		c.reportedCommand = m.VA
		c.reportedTicket = m.NA
	}

	if !c.ticketIssuers.hasAtLeast(len(c.servers)/2 + 1) {
		return
	}
	c.proposedCommand = c.ownCommand
	if c.commandAdoptionRule != "own" && c.reportedCommand != 0 {
		c.proposedCommand = c.reportedCommand
	}

	for _, n := range c.servers {
		if c.ticketByServer[n] != 0 {
			c.sendStoreCommand(n, out)
		}
	}
}

// sendStoreCommand sends the command to a server, with the ticket of that server.
func (c *ticketClient) sendStoreCommand(to sim.Node, out *sim.Out) {
	m := sim.NewMessage(msgStoreCommand)
	m.N = c.ticketByServer[to]
	m.V = c.proposedCommand
	m.Body = appendUint64(nil, uint64(c.attemptNumber))
	out.Send(to, m)
}

// onCommandStored counts a server that has stored this client's command. Once a majority has done
// so, it asks all servers to execute their stored command (lines 8 and 9 of the pseudocode). By
// then a server may have stored a different command (E-23).
func (c *ticketClient) onCommandStored(m *sim.Message, out *sim.Out) {
	c.storeAcks.add(m.From)
	if c.requestedExecution || !c.storeAcks.hasAtLeast(len(c.servers)/2+1) {
		return
	}
	c.requestedExecution = true
	out.Stop(timerRetryTicketRequest)
	out.Broadcast(c.servers, sim.NewMessage(msgExecuteCommand))
	c.traceCommandSuccess(out)
}

// traceCommandSuccess records in the trace that the client's attempt has succeeded. If clients
// adopt commands that servers have already stored, the record also names the command that the
// client believes to be chosen, so that the checks can verify it.
func (c *ticketClient) traceCommandSuccess(out *sim.Out) {
	if c.lastReply == c.proposedCommand {
		return
	}
	c.lastReply = c.proposedCommand
	state := sim.History(0)
	if c.commandAdoptionRule != "own" {
		state = c.runConfig.Log.Histories.Then(0, c.proposedCommand)
	}
	out.Hear(c.ownCommand, state, 0)
}

// AppendState implements sim.Process.
func (c *ticketClient) AppendState(dst []byte) []byte {
	names := &c.runConfig.Log.Names
	for _, x := range [...]uint64{
		uint64(c.attemptNumber),
		c.ticketIssuers.nodes,
		c.storeAcks.nodes,
		uint64(c.reportedTicket),
	} {
		dst = appendUint64(dst, x)
	}
	for _, n := range c.ticketByServer {
		dst = appendUint64(dst, uint64(n))
	}

	for _, v := range [...]sim.Value{
		c.ownCommand,
		c.proposedCommand,
		c.reportedCommand,
		c.lastReply,
	} {
		dst = append(append(dst, names.Bytes(v)...), 0)
	}
	if c.requestedExecution {
		dst = append(dst, 1)
	}
	return dst
}

// Rows implements sim.Process.
func (c *ticketClient) Rows(cells []sim.Cell) {
	own := c.proposedCommand
	if own == 0 {
		own = c.ownCommand
	}
	cells[ticketDisplayRowProposed] = sim.ValueCell(own)
	cells[ticketDisplayRowReply] = sim.ValueCell(c.lastReply)
}
