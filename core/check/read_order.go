package check

import (
	"bytes"

	"github.com/synodlab/synod/core/trace"
)

// This file checks that the reads of a key do not go backwards. Once a read has returned the value
// of a write, that write has taken effect, even if its own client never gets a reply.

// checkReadOrder checks "linearizable" for a reply to get(key) that has no state, by comparing it
// with the reads that ended before it began. confirmed is the result of lastConfirmedWrite.
func (j *Judge) checkReadOrder(i int, r *trace.Record, key []byte, read, confirmed *issuedCommand) {
	earlier := j.furthestEarlierRead(key, read)
	floor := 0
	if earlier != nil {
		j.markApplicable(propLinearizable)
		floor = int(earlier.observedLen)
	}
	if confirmed != nil && !j.executionsDiverged {
		floor = max(floor, j.executedHistory.positionOf(confirmed.value))
	}

	value := j.traceLog.Names.Bytes(r.VValue)
	if length, ok := j.shortestHistoryWithValue(key, value, floor); ok {
		read.observe(i, length)
		return
	}
	if earlier == nil || j.reversedRead.violations > 0 {
		return
	}
	if source := j.findUnorderedWrite(key, value, earlier); source != nil {
		j.checkSourceWasExecuted(i, r, source)
		return
	}

	j.reportViolation(&j.reversedRead, propLinearizable, i, int(earlier.replyEvent),
		Finding{Kind: ReversedRead, Second: readerOf(r)})
}

// observe records that reply i reflects the given number of executed commands. Only the first reply
// to a command counts.
func (c *issuedCommand) observe(i, length int) {
	if int(c.replyEvent) == i {
		c.observedLen = int32(length)
	}
}

// furthestEarlierRead returns the read of a key that observed the most commands, among those that
// ended before the given one began. It returns nil if none observed any.
func (j *Judge) furthestEarlierRead(key []byte, read *issuedCommand) (furthest *issuedCommand) {
	all := j.commands.list
	longest := int32(0)
	for n := range min(len(all), maxCommandsScannedPerRead) {
		c := &all[len(all)-1-n]
		if c.observedLen <= longest || c.replyEvent > read.issueEvent {
			continue
		}
		if name, k, _ := j.parseCommand(c.value); string(name) == "get" && bytes.Equal(k, key) {
			furthest = c
			longest = c.observedLen
		}
	}
	return furthest
}

// shortestHistoryWithValue returns the smallest number of executed commands, from floor on, after
// which a key has the given value.
func (j *Judge) shortestHistoryWithValue(key, value []byte, floor int) (length int, ok bool) {
	history := j.executedHistory.prefixes
	for n := len(history); n > 0; n-- {
		// An older command may explain the value.
		if len(history)-n == maxCommandsScannedPerRead {
			return floor, true
		}

		command, _ := j.traceLog.Histories.Last(history[n-1])
		written := j.writtenValue(command, key)
		if written == nil {
			continue
		}
		if bytes.Equal(written, value) {
			length = max(n, floor)
			ok = true
		}
		// This write has replaced all earlier ones.
		if n <= floor {
			return length, ok
		}
	}

	if bytes.Equal(value, missingKeyReply) {
		return floor, true
	}
	return length, ok
}

// findUnorderedWrite returns a write without a known place in the order of execution, which could
// give a key the value after the earlier read. It returns nil if there is none.
func (j *Judge) findUnorderedWrite(key, value []byte, earlier *issuedCommand) *issuedCommand {
	return j.findWrite(key, value, func(c *issuedCommand) bool {
		hasPlace := j.executedHistory.positionOf(c.value) > 0
		// Once the servers disagree about the order, only a reply pins a write down.
		if j.executionsDiverged {
			hasPlace = hasPlace && c.answered && c.replyEvent < earlier.issueEvent
		}
		return !hasPlace
	})
}
