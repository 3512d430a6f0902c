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
	if write == nil || j.keyMayHaveValue(key, j.traceLog.Names.Bytes(r.VValue), write) {
		j.checkReadOrder(i, r, key, read, write)
		return
	}
	j.sawStaleRead = true
	j.addViolation(propLinearizable, i, int(write.replyEvent), r.Value, " returned ", r.VValue,
		" to ", r.Node, ", although ", write.value, " was confirmed before the read began")
}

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

// keyMayHaveValue reports whether a key can have a value at any time after the given write.
func (j *Judge) keyMayHaveValue(key, value []byte, write *issuedCommand) bool {
	all := j.commands.list
	from := j.repliedHistory.positionOf(write.value)
	for n := range min(len(all), maxCommandsScannedPerRead) {
		v := all[len(all)-1-n].value
		// A command that no client has seen yet can only take effect after all those that one has.
		place := j.repliedHistory.positionOf(v)
		if (place == 0 || place >= from) && bytes.Equal(j.writtenValue(v, key), value) {
			return true
		}
	}
	return len(all) > maxCommandsScannedPerRead // an older command may explain the value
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
