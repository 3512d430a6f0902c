package check

import "github.com/synodlab/synod/core/trace"

// coverage keeps, for each command, the servers that ever executed it.
type coverage struct {
	list     []executedCommand // by command
	nonEmpty bool
}

type executedCommand struct {
	servers Set
	event   int32 // the first execution
}

func (s *coverage) reset() { *s = coverage{list: s.list[:0]} }

func (s *coverage) copyFrom(o *coverage) {
	s.list, s.nonEmpty = copyInto(s.list, o.list), o.nonEmpty
}

// noteExecution records that node r.Node has executed the command r.Value.
func (j *Judge) noteExecution(i int, r *trace.Record) {
	if j.isNoOp(r.Value) {
		return
	}
	j.coverage.nonEmpty = true
	c := elementAt(&j.coverage.list, int(r.Value))
	if c.servers == 0 {
		c.event = int32(i)
	}
	c.servers = c.servers.With(r.Node)
}

// checkAllExecute checks the property "all-execute": by now, every server that is up has executed
// every command that any server has executed (scenarios E-34, M-08). An execution before a crash
// counts, and so does a command in the state that a server started from.
func (j *Judge) checkAllExecute() Result {
	r := Result{Name: propertyNames[propAllExecute], Event: -1, Other: -1}
	if !j.coverage.nonEmpty {
		return r
	}
	r.Status = Holds
	up := j.upServers()
	for v := range j.coverage.list {
		c := &j.coverage.list[v]
		if c.servers == 0 {
			continue
		}
		for missing := up &^ c.servers; missing != 0; missing &= missing - 1 {
			n := missing.first()
			if j.stateContains(j.servers[n].state, trace.Value(v)) {
				continue
			}
			r.Status, r.Event = Breaks, int(c.event)
			r.Detail = j.sentence(c.servers.first(), " executed ", trace.Value(v), ", ", n,
				" did not")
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

// stateContains reports whether v is among the commands of state.
func (j *Judge) stateContains(state trace.History, v trace.Value) bool {
	t := &j.log.Histories
	if j.executed.has(t, state) {
		place := j.executed.positionOf(v)
		return place > 0 && place <= int(t.Len(state))
	}
	return t.Has(state, v)
}
