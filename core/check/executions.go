package check

import "github.com/synodlab/synod/core/trace"

// executedCommandTable keeps, for each command, the servers that ever executed it.
type executedCommandTable struct {
	byCommand []executedCommand // by command
	nonEmpty  bool
}

type executedCommand struct {
	servers    Set
	firstEvent int32 // the first execution
}

func (t *executedCommandTable) reset() { *t = executedCommandTable{byCommand: t.byCommand[:0]} }

func (t *executedCommandTable) copyFrom(o *executedCommandTable) {
	t.byCommand = cloneSliceInto(t.byCommand, o.byCommand)
	t.nonEmpty = o.nonEmpty
}

// noteExecution records that node r.Node has executed the command r.Value.
func (j *Judge) noteExecution(i int, r *trace.Record) {
	if j.isNoOp(r.Value) {
		return
	}
	j.executions.nonEmpty = true
	c := growToIndex(&j.executions.byCommand, int(r.Value))
	if c.servers == 0 {
		c.firstEvent = int32(i)
	}
	c.servers = c.servers.With(r.Node)
}

// wasExecuted reports whether any server has executed command v, even if it has since lost it.
func (j *Judge) wasExecuted(v trace.Value) bool {
	if all := j.executions.byCommand; int(v) < len(all) && all[v].servers != 0 {
		return true
	}
	// A state can include commands that have no record of their own.
	return j.executedHistory.positionOf(v) > 0 || j.repliedHistory.positionOf(v) > 0
}

// checkAllServersExecutedAll checks the property "all-execute": by now, every server that is up has
// executed every command that any server has executed (scenarios E-34, M-08). An execution before a
// crash counts, and so does a command in the state that a server started from.
func (j *Judge) checkAllServersExecutedAll() Result {
	r := Result{Name: propertyNames[propAllExecute], Event: -1, Other: -1}
	if !j.executions.nonEmpty {
		return r
	}

	r.Status = Holds
	up := j.upServers()
	for v := range j.executions.byCommand {
		c := &j.executions.byCommand[v]
		if c.servers == 0 {
			continue
		}

		for missing := up &^ c.servers; missing != 0; missing &= missing - 1 {
			n := missing.lowestNode()
			if j.sequenceHasCommand(j.servers[n].history, trace.Value(v)) {
				continue
			}
			r.Status = Breaks
			r.Event = int(c.firstEvent)
			r.Finding = Finding{
				Kind:   NotExecutedByAll,
				First:  Party{Node: c.servers.lowestNode(), Value: trace.Value(v)},
				Second: Party{Node: n},
			}
			r.Detail = r.Finding.Describe(j.traceLog, nil)
			return r
		}
	}

	return r
}

// upServers returns the servers that are up.
func (j *Judge) upServers() Set {
	up := j.cfg.Servers
	for n := range trace.Node(trace.MaxNodes) {
		if j.servers[n].down {
			up = up.Without(n)
		}
	}
	return up
}

// sequenceHasCommand reports whether v is among the commands of state.
func (j *Judge) sequenceHasCommand(state trace.History, v trace.Value) bool {
	t := &j.traceLog.Histories
	if j.executedHistory.hasPrefix(t, state) {
		place := j.executedHistory.positionOf(v)
		return place > 0 && place <= int(t.Len(state))
	}
	return t.Has(state, v)
}
