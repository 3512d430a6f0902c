package check

import (
	"bytes"

	"github.com/synodlab/synod/core/trace"
)

// maxCommandsScannedPerRead is the number of commands that checkReadValue examines for one read. It
// keeps the cost of a run with many reads from becoming quadratic.
const maxCommandsScannedPerRead = 4096

// missingKeyReply is the answer to a read of a key that has no value.
var missingKeyReply = []byte("nothing")

// checkReadValue checks "linearizable" for a reply to get(k) that has an answer but no state. Its
// server has either executed nothing, or does not reveal its state. The answer must come from the
// last write of k that was confirmed before the read was issued, or from a later write.
func (j *Judge) checkReadValue(i int, r *trace.Record, read *issuedCommand) {
	if read == nil || r.VValue == 0 || !j.propertyStillHolds(propLinearizable) {
		return
	}
	name, key, _ := j.parseCommand(r.Value)
	if string(name) != "get" {
		return
	}
	if read.minHistoryLen > 0 {
		j.markApplicable(propLinearizable)
	}

	write := j.lastConfirmedWrite(key, read)
	// In a long run, a command that is too old to be examined may explain the value.
	if write == nil || len(j.commands.list) > maxCommandsScannedPerRead {
		j.checkReadOrder(i, r, key, read, write)
		return
	}

	source := j.findWriteSince(key, j.traceLog.Names.Bytes(r.VValue), write)
	if source == nil {
		j.sawStaleRead = true
		j.addViolation(propLinearizable, i, int(write.replyEvent),
			Finding{Kind: StaleValue, First: Party{Value: write.value}, Second: readerOf(r)})
		return
	}
	j.checkReadOrder(i, r, key, read, write)
	j.checkSourceWasExecuted(i, r, source)
}

// checkSourceWasExecuted checks the write that best explains the answer in reply i, when all others
// are too old. A server answers from the commands that it has executed. If no server has executed
// this write, the answer is a stale value that merely equals the one that the write would store.
func (j *Judge) checkSourceWasExecuted(i int, r *trace.Record, source *issuedCommand) {
	// A protocol that records no executions leaves it open which writes have taken effect.
	if !j.executions.nonEmpty || j.wasExecuted(source.value) {
		return
	}
	if j.reversedRead.violations > 0 || j.unexecutedSource.violations > 0 {
		return
	}

	j.reportViolation(&j.unexecutedSource, propLinearizable, i, int(source.issueEvent),
		Finding{Kind: UnexecutedWrite, First: Party{Value: source.value}, Second: readerOf(r)})
}

// readerOf returns the client that receives reply r, with its command and the answer.
func readerOf(r *trace.Record) Party { return Party{Node: r.Node, Value: r.Value, Answer: r.VValue} }

// lastConfirmedWrite returns the last write of a key, in the order of execution, that was answered
// before a read was issued. It returns nil if there is none.
func (j *Judge) lastConfirmedWrite(key []byte, read *issuedCommand) *issuedCommand {
	oldest := max(read.minHistoryLen-maxCommandsScannedPerRead, 0)
	for d := read.minHistoryLen - 1; d >= oldest; d-- {
		v, _ := j.traceLog.Histories.Last(j.repliedHistory.prefixes[d])
		c := j.commands.get(v)
		if c != nil && c.answered && c.replyEvent < read.issueEvent &&
			j.writtenValue(v, key) != nil {
			return c
		}
	}
	return nil
}

// findWriteSince returns a write that can give a key the value, and that does not precede the
// confirmed one. It returns nil if there is none.
func (j *Judge) findWriteSince(key, value []byte, confirmed *issuedCommand) *issuedCommand {
	from := j.repliedHistory.positionOf(confirmed.value)
	return j.findWrite(key, value, func(c *issuedCommand) bool {
		// A command that no client has seen yet can only take effect after all those that one has.
		place := j.repliedHistory.positionOf(c.value)
		return place == 0 || place >= from
	})
}

// findWrite returns an eligible write that gives a key the value, or nil if there is none among the
// recent commands. It prefers a write that has been executed.
func (j *Judge) findWrite(
	key, value []byte, eligible func(*issuedCommand) bool,
) (found *issuedCommand) {
	all := j.commands.list
	for n := range min(len(all), maxCommandsScannedPerRead) {
		c := &all[len(all)-1-n]
		if !eligible(c) || !bytes.Equal(j.writtenValue(c.value, key), value) {
			continue
		}
		if j.wasExecuted(c.value) {
			return c
		}
		found = c
	}
	return found
}

// writtenValue returns the value that command v gives to a key, or nil if it does not write that
// key.
func (j *Judge) writtenValue(v trace.Value, key []byte) []byte {
	switch name, k, value := j.parseCommand(v); {
	case !bytes.Equal(k, key):
	case string(name) == "put":
		return value
	case string(name) == "delete":
		return missingKeyReply
	}
	return nil
}

// parseCommand splits a command of the key-value store, such as put(k,v) or C1:put(k,v)#7.
func (j *Judge) parseCommand(v trace.Value) (name, key, value []byte) {
	name, rest, _ := bytes.Cut(j.traceLog.Names.Bytes(v), []byte("("))
	key, value, _ = bytes.Cut(rest[:max(bytes.LastIndexByte(rest, ')'), 0)], []byte(","))
	return name[bytes.IndexByte(name, ':')+1:], key, value
}
