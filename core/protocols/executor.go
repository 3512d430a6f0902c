package protocols

import "github.com/synodlab/synod/core/sim"

// commandExecutor is the protocol-independent part of a server: the state machine, the commands
// executed so far, and the answer to each. A duplicate command is answered again but not executed
// again (X-01, E-07).
type commandExecutor struct {
	runConfig       *sim.Place
	machine         stateMachine
	history         sim.History
	resultByCommand map[sim.Value]commandResult // never iterated, because map order is random
	// Deliberately wrong: execute duplicates again (E-06).
	executesDuplicates bool
}

type commandResult struct {
	executedHistory sim.History // the commands executed up to this one
	text            sim.Value
	slot            int64
}

func newCommandExecutor(p *sim.Place, self sim.Node) *commandExecutor {
	return &commandExecutor{
		runConfig:       p,
		machine:         newStateMachine(p, self),
		resultByCommand: map[sim.Value]commandResult{},
	}
}

// stepReactiveServer implements Step for a server that only reacts to messages. If a scenario
// requests any other action, it returns theyDo as the error message, which should explain what such
// servers can do.
func stepReactiveServer(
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
func (e *commandExecutor) hasExecuted(v sim.Value) bool {
	_, ok := e.resultByCommand[v]
	return ok
}

// execute executes v, which is chosen in slot, unless this server has executed it before.
func (e *commandExecutor) execute(out *sim.Out, v sim.Value, slot int64) {
	if e.hasExecuted(v) && !e.executesDuplicates {
		return
	}
	text := e.executeUntraced(v, slot)
	out.Execute(slot, v, e.history, text)
}

// executeUntraced runs v on the machine, remembers the answer, and returns it. It writes nothing to
// the trace.
func (e *commandExecutor) executeUntraced(v sim.Value, slot int64) sim.Value {
	client, _ := e.runConfig.Command(v)
	e.history = e.runConfig.Log.Histories.Then(e.history, v)
	text := e.runConfig.Log.Names.Of(e.runCommand(e.runConfig.Word(v), e.nodeName(client)))
	e.resultByCommand[v] = commandResult{executedHistory: e.history, text: text, slot: slot}
	return text
}

// runCommand runs a command on the state machine. An invalid command can only come from a forged
// message. It leaves the state unchanged, so that all servers stay consistent.
func (e *commandExecutor) runCommand(command, client string) (answer string) {
	if CheckCommand(&e.runConfig.Machine, command) != "" {
		return "no command"
	}
	return e.machine.execute(command, client)
}

func (e *commandExecutor) nodeName(n sim.Node) string {
	if int(n) >= len(e.runConfig.Nodes) {
		return ""
	}
	return e.runConfig.Nodes[n]
}

// reply sends the answer of v to the client that issued it.
func (e *commandExecutor) reply(out *sim.Out, v sim.Value) {
	client, _ := e.runConfig.Command(v)
	// No client is waiting if a server proposed the value itself or if it came from a forged
	// message.
	if client == sim.NoNode {
		return
	}
	m := sim.NewMessage(msgReply)
	m.V = v
	m.H = e.resultByCommand[v].executedHistory
	m.VA = e.resultByCommand[v].text
	out.Send(client, m)
}

// replyToRead answers a read from the state of this server. The reply reveals the state shown.
func (e *commandExecutor) replyToRead(v sim.Value, shown sim.History, out *sim.Out) {
	client, _ := e.runConfig.Command(v)
	if client == sim.NoNode {
		return // the read came from a forged message
	}
	m := sim.NewMessage(msgReply)
	m.V = v
	m.H = shown
	m.VA = e.runConfig.Log.Names.Of(e.runCommand(e.runConfig.Word(v), e.nodeName(client)))
	out.Send(client, m)
}

// encodeState appends the executed commands and the state of the machine.
func (e *commandExecutor) encodeState(dst []byte) []byte {
	dst = encodeCommandHistory(dst, e.runConfig.Log, e.history)
	return e.machine.encodeState(append(dst, '|'))
}

// AppendMachine appends the canonical encoding of the state machine, without any protocol state.
// For a noOpStateMachine, that is the list of executed commands.
func (e *commandExecutor) AppendMachine(dst []byte) []byte {
	if _, isLog := e.machine.(noOpStateMachine); isLog {
		return encodeCommandHistory(dst, e.runConfig.Log, e.history)
	}
	return e.machine.encodeState(dst)
}

func encodeCommandHistory(dst []byte, log *sim.Log, h sim.History) []byte {
	for _, v := range log.Histories.Append(nil, h) {
		dst = append(append(dst, log.Names.Bytes(v)...), ' ')
	}
	return dst
}
