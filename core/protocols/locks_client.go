package protocols

import "github.com/synodlab/synod/core/sim"

// lockClient is a client of the locks protocol. For one command at a time, it acquires the servers'
// locks (phase 1) and then sends the command (phase 2). Line numbers in this file refer to
// Wattenhofer's pseudocode, Algorithm 1.10 in his lecture notes.
type lockClient struct {
	runConfig           *sim.Place
	servers             []sim.Node
	locksNeeded         int // how many locks it must hold to send its command
	keepsLocksOnFailure bool
	retryDelay          delayOption

	commandQueue   []sim.Value // the first command is in progress
	phase          lockClientPhase
	attemptNumber  int64        // number of this attempt at phase 1
	heldLocks      responderSet // the servers whose locks it holds
	refusedBy      responderSet // the servers that refused in this attempt
	ackedBy        responderSet // the servers that have acknowledged the command
	pendingUnlocks uint64       // set of servers that have not acknowledged an unlock
	replies        []receivedReply
	lastReply      sim.Value
}

type lockClientPhase uint8

const (
	lockPhaseIdle        lockClientPhase = iota
	lockPhaseAcquiring                   // phase 1
	lockPhaseBackoff                     // between an attempt that failed and the next
	lockPhaseSendCommand                 // phase 2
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
		c.commandQueue = append(c.commandQueue, in.Value)
		if len(c.commandQueue) == 1 {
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
	if c.runConfig.Roles[m.From]&sim.Server == 0 {
		return
	}
	switch m.Kind {
	case msgLockGranted:
		c.onGranted(m, out)
	case msgLockRefused:
		if c.phase == lockPhaseAcquiring && m.Seq == c.attemptNumber {
			c.refusedBy.add(m.From)
			// Give up if the remaining servers cannot grant enough locks.
			if len(c.servers)-c.refusedBy.size() < c.locksNeeded {
				c.abandonAttempt(out)
			}
		}
	case msgReply:
		if m.V == 0 {
			c.pendingUnlocks &^= 1 << m.From
			c.stopRetryTimerIfIdle(out)
		} else {
			c.onAck(m, out)
		}
	}
}

// beginCommand starts phase 1 for the next command.
func (c *lockClient) beginCommand(out *sim.Out) {
	out.Note(sim.Waits, c.commandQueue[0])
	c.requestLocks(out)
}

// requestLocks asks every server for its lock, except for locks that the client already holds (line
// 1 of the pseudocode).
func (c *lockClient) requestLocks(out *sim.Out) {
	c.attemptNumber++
	c.phase = lockPhaseAcquiring
	c.refusedBy = responderSet{}
	out.Round(c.attemptNumber)
	out.Set(timerPhaseTimeout, c.runConfig.Timeout)
	c.resendUnanswered(out)
}

// resendUnanswered sends every message that has not been answered yet.
func (c *lockClient) resendUnanswered(out *sim.Out) {
	ask := sim.NewMessage(msgLockRequest)
	command := sim.NewMessage(msgRequest)
	unlock := sim.NewMessage(msgUnlock)
	ask.Seq = c.attemptNumber
	unlock.Seq = c.attemptNumber
	for _, n := range c.servers {
		switch bit := uint64(1) << n; {
		case c.phase == lockPhaseAcquiring && (c.heldLocks.nodes|c.refusedBy.nodes)&bit == 0:
			out.Send(n, ask)
		case c.phase == lockPhaseSendCommand && c.ackedBy.nodes&bit == 0:
			command.V = c.commandQueue[0]
			out.Send(n, command)
		case c.pendingUnlocks&bit != 0:
			out.Send(n, unlock)
		}
	}
	if c.runConfig.Retry.Hi > 0 {
		out.Set(timerClientRetry, c.runConfig.Retry)
	}
}

// onGranted handles a server's grant of its lock.
func (c *lockClient) onGranted(m *sim.Message, out *sim.Out) {
	switch {
	case m.Seq == c.attemptNumber && c.phase == lockPhaseSendCommand:
		c.heldLocks.add(m.From)
	case m.Seq == c.attemptNumber && c.phase == lockPhaseAcquiring:
		c.heldLocks.add(m.From)
		if c.heldLocks.hasAtLeast(c.locksNeeded) {
			c.sendCommand(out)
		}
	case c.phase != lockPhaseAcquiring && c.phase != lockPhaseSendCommand &&
		c.heldLocks.nodes>>m.From&1 == 0:
		// The grant arrived after its attempt ended, and no new attempt has begun. Release the
		// lock, which would otherwise block other clients.
		c.pendingUnlocks |= 1 << m.From
		c.resendUnanswered(out)
	}
}

// sendCommand starts phase 2 once the client holds enough locks (lines 2 and 3 of the pseudocode).
// The command is resent to each server until that server acknowledges it.
func (c *lockClient) sendCommand(out *sim.Out) {
	c.phase = lockPhaseSendCommand
	c.ackedBy = responderSet{}
	out.Stop(timerPhaseTimeout)
	out.Lead(sim.NoNumber)
	c.resendUnanswered(out)
}

// onAck records that a server has executed the command. Once all servers whose locks the client
// holds have done so, it writes their answers to the trace and releases the locks.
func (c *lockClient) onAck(m *sim.Message, out *sim.Out) {
	if c.phase != lockPhaseSendCommand || m.V != c.commandQueue[0] ||
		c.ackedBy.nodes>>m.From&1 == 1 {
		return
	}

	c.ackedBy.add(m.From)
	c.storeReply(receivedReply{m.V, m.H, m.VA})
	// Releasing a lock any earlier would let another client's command reach a server before this
	// one (E-19).
	if c.heldLocks.nodes&^c.ackedBy.nodes != 0 {
		return
	}

	for _, h := range c.replies {
		c.lastReply = h.result
		out.Hear(h.command, h.executedHistory, h.result)
	}
	c.replies = c.replies[:0]

	out.StepDown(sim.NoNumber)
	out.Note(sim.Settled, c.commandQueue[0])
	c.commandQueue = c.commandQueue[1:]
	c.phase = lockPhaseIdle
	c.releaseLocks(out)

	if len(c.commandQueue) > 0 {
		c.beginCommand(out)
	}
	c.stopRetryTimerIfIdle(out)
}

// storeReply stores an answer unless it is a duplicate.
func (c *lockClient) storeReply(h receivedReply) {
	for _, x := range c.replies {
		if x == h {
			return
		}
	}
	c.replies = append(c.replies, h)
}

// abandonAttempt abandons an attempt that got too few locks (lines 4 to 6 of the pseudocode). The
// client releases its locks, unless failed=keep is set, and waits before it retries.
func (c *lockClient) abandonAttempt(out *sim.Out) {
	c.phase = lockPhaseBackoff
	out.Stop(timerPhaseTimeout)
	if !c.keepsLocksOnFailure {
		c.releaseLocks(out)
	}
	c.stopRetryTimerIfIdle(out)
	out.Set(timerRetryLocking, c.retryDelay.timeRange)
}

// releaseLocks releases all locks that the client holds.
func (c *lockClient) releaseLocks(out *sim.Out) {
	c.pendingUnlocks = c.heldLocks.nodes
	c.heldLocks = responderSet{}
	c.resendUnanswered(out)
}

// stopRetryTimerIfIdle stops the retry timer if no message is waiting for an answer.
func (c *lockClient) stopRetryTimerIfIdle(out *sim.Out) {
	if c.pendingUnlocks == 0 && (c.phase == lockPhaseIdle || c.phase == lockPhaseBackoff) {
		out.Stop(timerClientRetry)
	}
}

func (c *lockClient) onTimer(timer uint8, out *sim.Out) {
	switch {
	case timer == timerClientRetry:
		c.resendUnanswered(out)
	case timer == timerPhaseTimeout && c.phase == lockPhaseAcquiring:
		c.abandonAttempt(out)
	case timer == timerRetryLocking && c.phase == lockPhaseBackoff:
		c.requestLocks(out)
	}
}

// AppendState implements sim.Process.
func (c *lockClient) AppendState(dst []byte) []byte {
	for _, x := range [...]uint64{
		uint64(c.attemptNumber), c.heldLocks.nodes, c.refusedBy.nodes,
		c.ackedBy.nodes, c.pendingUnlocks,
	} {
		dst = appendUint64(dst, x)
	}
	dst = append(dst, byte(c.phase))
	for _, v := range c.commandQueue {
		dst = append(append(dst, c.runConfig.Log.Names.Bytes(v)...), 0)
	}
	for _, h := range c.replies {
		dst = append(h.encode(append(dst, '&'), c.runConfig.Log, nil), ';')
	}
	return append(append(dst, '='), c.runConfig.Log.Names.Bytes(c.lastReply)...)
}

// Rows implements sim.Process.
func (c *lockClient) Rows(cells []sim.Cell) {
	cells[lockDisplayRowAttempt] = sim.NumberCell(c.attemptNumber)
	cells[lockDisplayRowHeldCount] = sim.NumberCell(int64(c.heldLocks.size()))
	cells[lockDisplayRowReply] = sim.ValueCell(c.lastReply)
}
