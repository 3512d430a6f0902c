package sim

import (
	"context"
	"fmt"
	"log/slog"
	"strconv"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/flight"
)

// logEvent adds an event to the log and the trace. The text is a verb phrase whose subject is the
// node. If id is 0, the text is a full sentence about the whole cluster.
func (w *World) logEvent(id paxos.NodeID, text string) {
	if !w.options.Trace {
		return
	}
	m := w.machines[id]
	if id == 0 {
		w.logf("*** %s", text)
		m = w.nonRetiredMachines()[0]
		text = "sees that " + text
	} else {
		w.logf("*** node %d %s", id, text)
	}
	m.traceEvents = fmt.Appendf(m.traceEvents,
		`{"event":0,"at":%d,"node":"%d","kind":"note","note":%s}`+"\n",
		simulationStartTime.Add(w.now).UnixMicro(), m.ID, strconv.Quote(text))
}

// mergeTraces merges the events of all nodes, as `synod trace` does for a real cluster.
func (w *World) mergeTraces() *flight.Trace {
	var all []*flight.Recording
	for _, m := range w.machines {
		if m != nil && len(m.traceEvents) > 0 {
			all = append(all, &flight.Recording{Events: m.traceEvents, Dead: m.process == nil})
		}
	}
	return flight.Merge(all, 0)
}

// logHandler adds a node's log messages to the log of the simulation run. It stays enabled even if
// the run keeps no log. The node schedules background work to write its messages, so disabling the
// handler would change the order of events, and Options.Trace would change the run.
type logHandler struct {
	world  *World
	nodeID paxos.NodeID
}

func (h logHandler) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelInfo }
func (h logHandler) WithAttrs([]slog.Attr) slog.Handler           { return h }
func (h logHandler) WithGroup(string) slog.Handler                { return h }

func (h logHandler) Handle(_ context.Context, r slog.Record) error {
	if h.world.options.Trace {
		text := r.Message
		for a := range r.Attrs {
			text += " " + a.String()
		}
		h.world.logf("node %d: %s", h.nodeID, text)
	}
	return nil
}
