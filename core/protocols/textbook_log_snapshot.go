package protocols

import (
	"bytes"
	"strings"

	"github.com/synodlab/synod/core/sim"
)

// sendsSnapshots reports whether a lagging server catches up from a snapshot rather than one slot
// at a time.
func (s *textbookLogServer) sendsSnapshots() bool {
	return strings.HasSuffix(s.catchUpRule, "snapshot")
}

// snapshotMessage returns a message with the executed values, slot by slot.
func (s *textbookLogServer) snapshotMessage() sim.Message {
	m := sim.NewMessage(msgTextbookSnapshot)
	m.Seq = int64(s.executedCount)
	s.encodeBuf = s.encodeBuf[:0]
	for i := range s.executedCount {
		s.encodeBuf = append(append(s.encodeBuf, s.runConfig.Log.Names.Bytes(s.log[i].value)...), 0)
	}
	m.Body = s.encodeBuf
	return m
}

// onSnapshot applies a snapshot from another server.
func (s *textbookLogServer) onSnapshot(m *sim.Message, out *sim.Out) {
	ahead := m.Seq > int64(s.executedCount)
	// taken=any-snapshot is deliberately wrong: an older state replaces the newer one, but the
	// server continues from its current slot, so the commands in between are lost (B-37).
	if !ahead && s.catchUpRule == "any-snapshot" {
		twice := s.executesDuplicates
		s.commandExecutor = newCommandExecutor(s.runConfig, s.self)
		s.executesDuplicates = twice
	}
	for slot, b := int64(1), m.Body; len(b) > 0; slot++ {
		text, rest, _ := bytes.Cut(b, []byte{0})
		v := s.runConfig.Log.Names.OfBytes(text)
		b = rest
		switch {
		case ahead:
			s.learn(slot, v, out)
		case s.catchUpRule == "any-snapshot" && s.isStateMachineCommand(v):
			s.executeUntraced(v, slot)
		}
	}
}
