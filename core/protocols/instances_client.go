package protocols

import "github.com/synodlab/synod/core/sim"

// perCommandProposer is a client that acts as a Paxos proposer. It competes for one instance after
// another until its own command is decided. It stores its latest instance and ticket (proposal
// number) on disk, because it would otherwise count answers to earlier attempts after a restart
// (E-41). It follows Algorithm 1.13 in Wattenhofer's lecture notes.
type perCommandProposer struct {
	runConfig    *sim.Place
	servers      []sim.Node
	commandQueue []sim.Value // the first command is in progress
	diskLost     bool        // the disk was wiped, so the tickets used so far are unknown

	currentInstance int64
	ballot          int64        // ballot number of this attempt
	proposedCommand sim.Value    // command of this attempt, 0 in phase 1
	promisedBy      responderSet // the servers that accepted the ticket
	adoptedCommand  sim.Value    // the reported command with the highest ticket
	adoptedBallot   int64        // the ticket under which adoptedCommand was stored
	proposedTo      uint64       // set of servers that were sent the proposal
	acceptedBy      responderSet // the servers that stored the command
	awaitsReply     bool         // its command is decided, and no server has answered it yet

	replies     []receivedReply
	seenReplies map[receivedReply]bool // used only for lookups, never iterated
	lastReply   sim.Value
}

// Step implements sim.Process.
func (c *perCommandProposer) Step(in *sim.Input, out *sim.Out) string {
	switch in.Kind {
	case sim.Boot:
		c.diskLost = in.Disk.Wipes() > 0
		if b := in.Disk.Field(0); b != nil {
			c.currentInstance = int64(getUint64(b))
			c.ballot = int64(getUint64(b[8:]))
		}
	case sim.Durable, sim.Suspect, sim.Trust:
	case sim.Request, sim.Propose:
		return c.onPropose(in, out)
	case sim.Deliver:
		c.deliver(in.Message, out)
	case sim.Fired:
		if !c.awaitsReply {
			c.beginPhase1(out)
			break
		}
		c.broadcastChosen(c.commandQueue[0], out)
		out.Set(timerInstanceRetry, c.runConfig.Timeout)
	default:
		return "a client in this protocol can only propose commands"
	}
	return ""
}

// onPropose queues a command. If the input has no command, it starts a new attempt for the current
// one, which is safe at any time (E-29).
func (c *perCommandProposer) onPropose(in *sim.Input, out *sim.Out) string {
	switch {
	case c.diskLost:
		return "the client lost its disk, so it does not know which tickets it has used (E-41)"
	case in.N != sim.NoNumber:
		return "the client numbers its own tickets in every instance"
	case len(in.Peers) > 0:
		return "a client in this protocol always asks every server; remove `to`"
	case in.Value == 0 && len(c.commandQueue) == 0:
		return "the client has no command in progress"
	}
	if in.Value != 0 {
		out.Note(sim.Proposes, in.Value)
		c.commandQueue = append(c.commandQueue, in.Value)
		if len(c.commandQueue) > 1 {
			return ""
		}
	}
	c.beginPhase1(out)
	return ""
}

// beginPhase1 starts phase 1 of the current instance by asking all servers to grant a new ticket
// (proposal number). These are lines 1 and 2 of Wattenhofer's pseudocode for Paxos.
func (c *perCommandProposer) beginPhase1(out *sim.Out) {
	if len(c.commandQueue) == 0 || c.ballot >= maxBallotNumber {
		return
	}
	c.ballot++
	c.proposedCommand = 0
	c.adoptedCommand = 0
	c.adoptedBallot = 0
	c.proposedTo = 0
	c.awaitsReply = false
	c.promisedBy = responderSet{}
	c.acceptedBy = responderSet{}
	out.Write(0, appendUint64(appendUint64(nil, uint64(c.currentInstance)), uint64(c.ballot)))
	out.Round(c.ballot)
	m := sim.NewMessage(msgInstancePrepare)
	m.N = c.ballot
	m.Seq = c.currentInstance
	out.Broadcast(c.servers, m)
	out.Set(timerInstanceRetry, c.runConfig.Timeout)
}

// broadcastChosen asks all servers to execute the decided command v. These are lines 20 and 21 of
// Wattenhofer's pseudocode for Paxos.
func (c *perCommandProposer) broadcastChosen(v sim.Value, out *sim.Out) {
	m := sim.NewMessage(msgInstanceChosen)
	m.V = v
	m.Seq = c.currentInstance
	out.Broadcast(c.servers, m)
}

func (c *perCommandProposer) deliver(m *sim.Message, out *sim.Out) {
	if c.runConfig.Roles[m.From]&sim.Server == 0 {
		return
	}
	// An answer counts only if it is for the current instance and ticket (B-16).
	mine := m.Seq == c.currentInstance && m.N == c.ballot && len(c.commandQueue) > 0 &&
		!c.awaitsReply
	switch {
	case m.Kind == msgReply:
		c.onReply(m, out)
	case m.Kind == msgInstancePromise && mine:
		c.onPromise(m, out)
	case m.Kind == msgInstanceAccepted && mine && c.proposedCommand != 0:
		c.onAccepted(m, out)
	case m.Kind == msgInstanceChosen && m.Seq == c.currentInstance && m.V != 0 && !c.awaitsReply:
		c.onDecided(m.V, out)
	}
}

// onPromise counts a server's promise, and proposes a command once a majority has promised. A
// server that answers later is sent the proposal when its answer arrives. These are lines 7 to 13
// of Wattenhofer's pseudocode for Paxos.
func (c *perCommandProposer) onPromise(m *sim.Message, out *sim.Out) {
	c.promisedBy.add(m.From)
	if c.proposedCommand == 0 {
		if m.VA != 0 && m.NA > c.adoptedBallot {
			c.adoptedCommand = m.VA
			c.adoptedBallot = m.NA
		}
		if !c.promisedBy.hasAtLeast(len(c.servers)/2 + 1) {
			return
		}
		c.proposedCommand = c.commandQueue[0]
		if c.adoptedCommand != 0 {
			c.proposedCommand = c.adoptedCommand
		}
	}

	proposal := sim.NewMessage(msgInstanceAccept)
	proposal.N = c.ballot
	proposal.V = c.proposedCommand
	proposal.Seq = c.currentInstance
	for _, n := range c.servers {
		if (c.promisedBy.nodes&^c.proposedTo)>>n&1 == 1 {
			c.proposedTo |= 1 << n
			out.Send(n, proposal)
		}
	}
}

// onAccepted counts a server that has stored the command. The command is decided once a majority
// has stored it. This is line 19 of Wattenhofer's pseudocode for Paxos.
func (c *perCommandProposer) onAccepted(m *sim.Message, out *sim.Out) {
	c.acceptedBy.add(m.From)
	if !c.acceptedBy.hasAtLeast(len(c.servers)/2 + 1) {
		return
	}
	c.broadcastChosen(c.proposedCommand, out)
	c.onDecided(c.proposedCommand, out)
}

// onDecided handles the decision of the current instance.
func (c *perCommandProposer) onDecided(v sim.Value, out *sim.Out) {
	if len(c.commandQueue) > 0 && c.commandQueue[0] == v {
		if client, _ := c.runConfig.Command(v); client != sim.NoNode {
			// The decision may not have reached any server yet, so the client resends it until a
			// server replies.
			c.awaitsReply = true
			out.Set(timerInstanceRetry, c.runConfig.Timeout)
			return
		}
		// The scenario proposed a plain value rather than a client command, so no server will
		// reply.
		out.Hear(v, 0, 0)
		c.commandQueue = c.commandQueue[1:]
	}
	c.nextInstance(out)
}

// nextInstance moves on to the next instance. If another client's command was decided, the client
// retries its own.
func (c *perCommandProposer) nextInstance(out *sim.Out) {
	c.currentInstance++
	c.ballot = 0
	c.proposedCommand = 0
	c.awaitsReply = false
	out.Stop(timerInstanceRetry)
	c.beginPhase1(out)
}

// onReply records a server's answer unless it is a duplicate, and moves on if it answers the
// current command.
func (c *perCommandProposer) onReply(m *sim.Message, out *sim.Out) {
	if h := (receivedReply{m.V, m.H, m.VA}); !c.seenReplies[h] {
		c.seenReplies[h] = true
		c.replies = append(c.replies, h)
		c.lastReply = m.VA
		out.Hear(h.command, h.executedHistory, h.result)
	}
	if len(c.commandQueue) > 0 && c.commandQueue[0] == m.V {
		c.commandQueue = c.commandQueue[1:]
		c.nextInstance(out)
	}
}

// AppendState implements sim.Process.
func (c *perCommandProposer) AppendState(dst []byte) []byte {
	for _, x := range [...]uint64{
		uint64(c.currentInstance), uint64(c.ballot), c.promisedBy.nodes,
		uint64(c.adoptedBallot), c.proposedTo, c.acceptedBy.nodes,
	} {
		dst = appendUint64(dst, x)
	}
	if c.awaitsReply {
		dst = append(dst, '!')
	}
	for _, v := range append([]sim.Value{c.proposedCommand, c.adoptedCommand}, c.commandQueue...) {
		dst = append(append(dst, c.runConfig.Log.Names.Bytes(v)...), 0)
	}
	var seen map[sim.History]int
	if len(c.replies) > replyDeltaEncodingThreshold {
		seen = map[sim.History]int{0: 0}
	}
	for _, h := range c.replies {
		dst = append(h.encode(append(dst, '&'), c.runConfig.Log, seen), ';')
	}
	return dst
}

// Rows implements sim.Process.
func (c *perCommandProposer) Rows(cells []sim.Cell) {
	own := c.proposedCommand
	if own == 0 && len(c.commandQueue) > 0 {
		own = c.commandQueue[0]
	}
	cells[instanceDisplayRowNumber] = sim.NumberCell(c.currentInstance)
	cells[instanceDisplayRowBallot] = sim.NumberCell(c.ballot)
	cells[instanceDisplayRowProposed] = sim.ValueCell(own)
	cells[instanceDisplayRowReply] = sim.ValueCell(c.lastReply)
}
