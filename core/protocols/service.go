package protocols

import "github.com/synodlab/synod/core/sim"

// service is the protocol-independent part of a server: the state machine, the commands executed so
// far, and the answer to each. A duplicate command is answered again but not executed again (X-01,
// E-07).
type service struct {
	place           *sim.Place
	machine         machine
	history         sim.History
	answered        map[sim.Value]answer // never iterated, because map order is random
	executesRepeats bool                 // deliberately wrong: execute duplicates again (E-06)
}

type answer struct {
	state sim.History // the commands executed up to this one
	text  sim.Value
	slot  int64
}

func newService(p *sim.Place, self sim.Node) *service {
	return &service{place: p, machine: newMachine(p, self), answered: map[sim.Value]answer{}}
}

// stepOnMessages implements Step for a server that only reacts to messages. If a scenario requests
// any other action, it returns theyDo as the error message, which should explain what such servers
// can do.
func stepOnMessages(
	in *sim.Input, out *sim.Out, deliver func(*sim.Message, *sim.Out), theyDo string,
) string {
	switch in.Kind {
	case sim.Boot, sim.Durable, sim.Suspect, sim.Trust:
		return ""
	case sim.Deliver:
		deliver(in.Message, out)
		return ""
	}
	return theyDo
}

// hasExecuted reports whether this server has executed command v.
func (s *service) hasExecuted(v sim.Value) bool {
	_, ok := s.answered[v]
	return ok
}

// execute executes v, which is chosen in slot, unless this server has executed it before.
func (s *service) execute(out *sim.Out, v sim.Value, slot int64) {
	if s.hasExecuted(v) && !s.executesRepeats {
		return
	}
	text := s.apply(v, slot)
	out.Execute(slot, v, s.history, text)
}

// apply runs v on the machine, remembers the answer, and returns it. It writes nothing to the
// trace.
func (s *service) apply(v sim.Value, slot int64) sim.Value {
	client, _ := s.place.Command(v)
	s.history = s.place.Log.Histories.Then(s.history, v)
	text := s.place.Log.Names.Of(s.runCommand(s.place.Word(v), s.nodeName(client)))
	s.answered[v] = answer{state: s.history, text: text, slot: slot}
	return text
}

// runCommand runs a command on the state machine. An invalid command can only come from a forged
// message. It leaves the state unchanged, so that all servers stay consistent.
func (s *service) runCommand(command, client string) (answer string) {
	if CheckCommand(&s.place.Machine, command) != "" {
		return "no command"
	}
	return s.machine.execute(command, client)
}

func (s *service) nodeName(n sim.Node) string {
	if int(n) >= len(s.place.Nodes) {
		return ""
	}
	return s.place.Nodes[n]
}

// reply sends the answer of v to the client that issued it.
func (s *service) reply(out *sim.Out, v sim.Value) {
	client, _ := s.place.Command(v)
	// No client is waiting if a server proposed the value itself or if it came from a forged
	// message.
	if client == sim.NoNode {
		return
	}
	m := sim.NewMessage(kindReply)
	m.V, m.H, m.VA = v, s.answered[v].state, s.answered[v].text
	out.Send(client, m)
}

// replyRead answers a read from the state of this server. The reply reveals the state shown.
func (s *service) replyRead(v sim.Value, shown sim.History, out *sim.Out) {
	client, _ := s.place.Command(v)
	if client == sim.NoNode {
		return // the read came from a forged message
	}
	m := sim.NewMessage(kindReply)
	m.V, m.H = v, shown
	m.VA = s.place.Log.Names.Of(s.runCommand(s.place.Word(v), s.nodeName(client)))
	out.Send(client, m)
}

// appendState appends the executed commands and the state of the machine.
func (s *service) appendState(dst []byte) []byte {
	dst = appendHistory(dst, s.place.Log, s.history)
	return s.machine.appendState(append(dst, '|'))
}

// AppendMachine appends the canonical encoding of the state machine, without any protocol state.
// For a logMachine, that is the list of executed commands.
func (s *service) AppendMachine(dst []byte) []byte {
	if _, isLog := s.machine.(logMachine); isLog {
		return appendHistory(dst, s.place.Log, s.history)
	}
	return s.machine.appendState(dst)
}

func appendHistory(dst []byte, log *sim.Log, h sim.History) []byte {
	for _, v := range log.Histories.Append(nil, h) {
		dst = append(append(dst, log.Names.Bytes(v)...), ' ')
	}
	return dst
}
