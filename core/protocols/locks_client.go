package protocols

import "github.com/synodlab/synod/core/sim"

// lockClient is a client of the locks protocol. For one command at a time, it acquires the servers'
// locks (phase 1) and then sends the command (phase 2). Line numbers in this file refer to
// Wattenhofer's pseudocode, Algorithm 1.10 in his lecture notes.
type lockClient struct {
	place       *sim.Place
	servers     []sim.Node
	locksNeeded int // how many locks it must hold to send its command
	keepsLocks  bool
	retryDelay  delay

	queue          []sim.Value // the first command is in progress
	phase          lockPhase
	attempt        int64      // number of this attempt at phase 1
	heldLocks      responders // the servers whose locks it holds
	refusedBy      responders // the servers that refused in this attempt
	ackedBy        responders // the servers that have acknowledged the command
	pendingUnlocks uint64     // set of servers that have not acknowledged an unlock
	answers        []receivedAnswer
	lastAnswer     sim.Value
}

type lockPhase uint8

const (
	lockIdle    lockPhase = iota
	lockAsking            // phase 1
	lockWaiting           // between an attempt that failed and the next
	lockSending           // phase 2
)

// Step implements sim.Process.
func (c *lockClient) Step(in *sim.Input, out *sim.Out) string {
	switch in.Kind {
	case sim.Boot, sim.Durable, sim.Suspect, sim.Trust:
	case sim.Request:
		if len(in.Peers) > 0 {
			return "a client in this protocol always sends to every server; remove `to`"
		}
		out.Note(sim.Proposes, in.Value)
		c.queue = append(c.queue, in.Value)
		if len(c.queue) == 1 {
			c.beginCommand(out)
		}
	case sim.Deliver:
		c.deliver(in.Message, out)
	case sim.Fired:
		c.onTimer(in.Timer, out)
	default:
		return "a client in this protocol requests locks automatically"
	}
	return ""
}

func (c *lockClient) deliver(m *sim.Message, out *sim.Out) {
	if c.place.Roles[m.From]&sim.Server == 0 {
		return
	}
	switch m.Kind {
	case kindGranted:
		c.onGranted(m, out)
	case kindRefused:
		if c.phase == lockAsking && m.Seq == c.attempt {
			c.refusedBy.add(m.From)
			// Give up if the remaining servers cannot grant enough locks.
			if len(c.servers)-c.refusedBy.size() < c.locksNeeded {
				c.endAttempt(out)
			}
		}
	case kindReply:
		if m.V == 0 {
			c.pendingUnlocks &^= 1 << m.From
			c.stopIfIdle(out)
		} else {
			c.onAck(m, out)
		}
	}
}

// beginCommand starts phase 1 for the next command.
func (c *lockClient) beginCommand(out *sim.Out) {
	out.Note(sim.Waits, c.queue[0])
	c.requestLocks(out)
}

// requestLocks asks every server for its lock, except for locks that the client already holds (line
// 1 of the pseudocode).
func (c *lockClient) requestLocks(out *sim.Out) {
	c.attempt++
	c.phase, c.refusedBy = lockAsking, responders{}
	out.Round(c.attempt)
	out.Set(timerPhase, c.place.Timeout)
	c.resendUnanswered(out)
}

// resendUnanswered sends every message that has not been answered yet.
func (c *lockClient) resendUnanswered(out *sim.Out) {
	ask, command, unlock := sim.NewMessage(kindLock), sim.NewMessage(kindRequest),
		sim.NewMessage(kindUnlock)
	ask.Seq, unlock.Seq = c.attempt, c.attempt
	for _, n := range c.servers {
		switch bit := uint64(1) << n; {
		case c.phase == lockAsking && (c.heldLocks.nodes|c.refusedBy.nodes)&bit == 0:
			out.Send(n, ask)
		case c.phase == lockSending && c.ackedBy.nodes&bit == 0:
			command.V = c.queue[0]
			out.Send(n, command)
		case c.pendingUnlocks&bit != 0:
			out.Send(n, unlock)
		}
	}
	if c.place.Retry.Hi > 0 {
		out.Set(timerRetry, c.place.Retry)
	}
}

// onGranted handles a server's grant of its lock.
func (c *lockClient) onGranted(m *sim.Message, out *sim.Out) {
	switch {
	case m.Seq == c.attempt && c.phase == lockSending:
		c.heldLocks.add(m.From)
	case m.Seq == c.attempt && c.phase == lockAsking:
		c.heldLocks.add(m.From)
		if c.heldLocks.hasAtLeast(c.locksNeeded) {
			c.sendCommand(out)
		}
	case c.phase != lockAsking && c.phase != lockSending && c.heldLocks.nodes>>m.From&1 == 0:
		// The grant arrived after its attempt ended, and no new attempt has begun. Release the
		// lock, which would otherwise block other clients.
		c.pendingUnlocks |= 1 << m.From
		c.resendUnanswered(out)
	}
}

// sendCommand starts phase 2 once the client holds enough locks (lines 2 and 3 of the pseudocode).
// The command is resent to each server until that server acknowledges it.
func (c *lockClient) sendCommand(out *sim.Out) {
	c.phase, c.ackedBy = lockSending, responders{}
	out.Stop(timerPhase)
	out.Lead(sim.NoNumber)
	c.resendUnanswered(out)
}

// onAck records that a server has executed the command. Once all servers whose locks the client
// holds have done so, it writes their answers to the trace and releases the locks.
func (c *lockClient) onAck(m *sim.Message, out *sim.Out) {
	if c.phase != lockSending || m.V != c.queue[0] || c.ackedBy.nodes>>m.From&1 == 1 {
		return
	}
	c.ackedBy.add(m.From)
	c.keepAnswer(receivedAnswer{m.V, m.H, m.VA})
	// Releasing a lock any earlier would let another client's command reach a server before this
	// one (E-19).
	if c.heldLocks.nodes&^c.ackedBy.nodes != 0 {
		return
	}
	for _, h := range c.answers {
		c.lastAnswer = h.text
		out.Hear(h.value, h.state, h.text)
	}
	c.answers = c.answers[:0]
	out.StepDown(sim.NoNumber)
	out.Note(sim.Settled, c.queue[0])
	c.queue, c.phase = c.queue[1:], lockIdle
	c.releaseLocks(out)
	if len(c.queue) > 0 {
		c.beginCommand(out)
	}
	c.stopIfIdle(out)
}

// keepAnswer stores an answer unless it is a duplicate.
func (c *lockClient) keepAnswer(h receivedAnswer) {
	for _, x := range c.answers {
		if x == h {
			return
		}
	}
	c.answers = append(c.answers, h)
}

// endAttempt abandons an attempt that got too few locks (lines 4 to 6 of the pseudocode). The
// client releases its locks, unless failed=keep is set, and waits before it retries.
func (c *lockClient) endAttempt(out *sim.Out) {
	c.phase = lockWaiting
	out.Stop(timerPhase)
	if !c.keepsLocks {
		c.releaseLocks(out)
	}
	c.stopIfIdle(out)
	out.Set(timerLockWait, c.retryDelay.span)
}

// releaseLocks releases all locks that the client holds.
func (c *lockClient) releaseLocks(out *sim.Out) {
	c.pendingUnlocks, c.heldLocks = c.heldLocks.nodes, responders{}
	c.resendUnanswered(out)
}

// stopIfIdle stops the retry timer if no message is waiting for an answer.
func (c *lockClient) stopIfIdle(out *sim.Out) {
	if c.pendingUnlocks == 0 && (c.phase == lockIdle || c.phase == lockWaiting) {
		out.Stop(timerRetry)
	}
}

func (c *lockClient) onTimer(timer uint8, out *sim.Out) {
	switch {
	case timer == timerRetry:
		c.resendUnanswered(out)
	case timer == timerPhase && c.phase == lockAsking:
		c.endAttempt(out)
	case timer == timerLockWait && c.phase == lockWaiting:
		c.requestLocks(out)
	}
}

// AppendState implements sim.Process.
func (c *lockClient) AppendState(dst []byte) []byte {
	for _, x := range [...]uint64{uint64(c.attempt), c.heldLocks.nodes, c.refusedBy.nodes,
		c.ackedBy.nodes, c.pendingUnlocks} {
		dst = appendUint64(dst, x)
	}
	dst = append(dst, byte(c.phase))
	for _, v := range c.queue {
		dst = append(append(dst, c.place.Log.Names.Bytes(v)...), 0)
	}
	for _, h := range c.answers {
		dst = append(h.append(append(dst, '&'), c.place.Log, nil), ';')
	}
	return append(append(dst, '='), c.place.Log.Names.Bytes(c.lastAnswer)...)
}

// Rows implements sim.Process.
func (c *lockClient) Rows(cells []sim.Cell) {
	cells[rowLockAttempt] = sim.NumberCell(c.attempt)
	cells[rowLocksHeld] = sim.NumberCell(int64(c.heldLocks.size()))
	cells[rowLockAnswer] = sim.ValueCell(c.lastAnswer)
}
