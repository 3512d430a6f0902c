package check

import "github.com/synodlab/synod/core/trace"

// blockedNodeTracker tracks the nodes that are waiting for other nodes, either for a transaction's
// outcome or while holding a lock.
type blockedNodeTracker struct {
	waiters        []blockedNode
	everWaited     bool // a node waited at some time
	blockedForever bool // no future event can end a wait
}

type blockedNode struct {
	txnOrLock  trace.Value // transaction, lock, or 0
	since      int64
	startEvent int32
	node       trace.Node
}

// beginWait records that r.Node starts waiting. r.Value is the transaction or lock concerned, or 0.
func (t *blockedNodeTracker) beginWait(i int, r *trace.Record) {
	t.everWaited = true
	for k := range t.waiters {
		if t.waiters[k].node == r.Node && t.waiters[k].txnOrLock == r.Value {
			return
		}
	}
	t.waiters = append(t.waiters,
		blockedNode{txnOrLock: r.Value, since: r.At, startEvent: int32(i), node: r.Node})
}

// endWait records that r.Node has stopped waiting for r.Value, or for everything if r.Value is 0.
func (t *blockedNodeTracker) endWait(r *trace.Record) {
	kept := t.waiters[:0]
	for _, w := range t.waiters {
		if w.node != r.Node || (r.Value != 0 && w.txnOrLock != 0 && w.txnOrLock != r.Value) {
			kept = append(kept, w)
		}
	}
	t.waiters = kept
}

// dropNode removes the waits of node n, which crashed or restarted. A crashed node does not count
// as blocked.
func (t *blockedNodeTracker) dropNode(n trace.Node) {
	r := trace.New(trace.Note, n)
	t.endWait(&r)
}

func (t *blockedNodeTracker) reset() { *t = blockedNodeTracker{waiters: t.waiters[:0]} }

func (t *blockedNodeTracker) copyFrom(o *blockedNodeTracker) {
	list := cloneSliceInto(t.waiters, o.waiters)
	*t = *o
	t.waiters = list
}

// Blocked reports whether a running node has been waiting for other nodes, while undecided or
// holding a lock, for at least timeouts * Config.TimeoutHi. Any wait counts as long enough if
// nothing more can happen in the run, or if a trace.Hopeless record says that the wait cannot end
// (scenarios K-02, T-01, E-15, E-17).
//
// A crash ends a node's waits. If the node must wait again after a restart, it records a new wait.
// The result is NotApplicable if no node ever waited. Its Event is the record at which the wait
// began.
func (j *Judge) Blocked(timeouts int) Result {
	r := Result{Name: propertyNames[propBlocked], Event: -1, Other: -1}
	if !j.waitingNodes.everWaited {
		return r
	}
	r.Status = Breaks
	r.Detail = "no node is waiting"
	if len(j.waitingNodes.waiters) == 0 {
		return r
	}
	w := &j.waitingNodes.waiters[0]
	for k := range j.waitingNodes.waiters {
		if j.waitingNodes.waiters[k].since < w.since {
			w = &j.waitingNodes.waiters[k]
		}
	}
	r.Event = int(w.startEvent)
	r.Detail = nodeText(j.traceLog, w.node) + numberText(" has waited for ", j.now-w.since) + " µs"
	if j.clusterIdle || j.waitingNodes.blockedForever ||
		j.now-w.since >= int64(timeouts)*j.cfg.TimeoutHi {
		r.Status = Holds
	}
	return r
}
