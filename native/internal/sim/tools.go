package sim

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/adminapi"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/storage"
)

// The simulated operator accesses a node in the same ways as the synod command: through the admin
// services and /healthz while the node runs, and by reading its data directory while it is stopped.

func (p *Process) callAdminAPI(ctx context.Context, method string, body []byte) ([]byte, error) {
	return adminapi.Methods[method](ctx, adminapi.Engine{Node: p.Engine}, body)
}

// sendMemberRequest sends a request as `synod member` does. After a removal, it checks that the
// response no longer lists the node as a voter.
func (p *Process) sendMemberRequest(ctx context.Context, r adminapi.MemberRequest) error {
	if r.Op == "replace" {
		p.world.replacements.manualUntil[r.Node] = p.world.now + operatorRequestLifetime
	}
	body, _ := json.Marshal(r) // it cannot fail for this type
	body, err := p.callAdminAPI(ctx, adminapi.MemberMethod, body)
	if err != nil {
		return err
	}
	var answer adminapi.MemberAnswer
	if err := json.Unmarshal(body, &answer); err != nil {
		panic(err)
	}
	for _, m := range answer.Members {
		if r.Op == "remove" && m.Node == r.Node && m.Life != 0 {
			p.world.Fail("members", "node %d lists node %d as a voter after removing it", p.ID(),
				m.Node)
		}
	}
	return nil
}

// readFlightRecorder downloads the flight recorder's files, as `synod trace` does.
func (p *Process) readFlightRecorder(ctx context.Context) error {
	names, err := p.callAdminAPI(ctx, adminapi.FlightMethod, nil)
	for name := range strings.FieldsSeq(string(names)) {
		if err == nil {
			_, err = p.callAdminAPI(ctx, adminapi.FlightMethod, []byte(name))
		}
	}
	return err
}

// checkHealth fails the run if /healthz reports a node as healthy while the node refuses client
// requests.
func (p *Process) checkHealth() {
	s := p.Engine.Health()
	answer := httptest.NewRecorder()
	s.WriteHealth(answer)
	if answer.Code != http.StatusOK {
		return
	}
	if p.Engine.CheckServing() != nil {
		p.world.Fail("health", "node %d reports %q on /healthz but refuses client requests: %v",
			p.ID(), answer.Body, p.Engine.CheckServing())
	}
}

// inspectDisk reads a copy of a machine's data directory, as `synod disk verify` and `synod
// recover` do. Every entry that it replays must match the cluster's history, even if the replay
// later stops at a damaged record.
func (w *World) inspectDisk(m *Machine) {
	if len(m.disk.Names()) == 0 {
		return
	}
	// This process is not part of the cluster. It is marked as dead so that nothing that it
	// schedules is run.
	env := &Process{world: w, machine: m, dead: true}
	d, err := storage.OpenStopped(base.Config{
		Dir:          "copy",
		Files:        m.disk.Copy().Mount(),
		Env:          env,
		Limits:       w.Plan.Limits,
		SegmentBytes: 4 * int64(w.Plan.Limits.BatchBytes),
		Logger:       slog.New(slog.DiscardHandler),
	}, logReplayChecker{w.stateMachineCodec, env})
	if err == nil {
		_ = d.Replay(paxos.Forever) // errors are checked when the node itself starts
		_ = d.Close()
	}
}

// logReplayChecker is a stateless base.Machine that compares the replayed entries with the
// history.
type logReplayChecker struct {
	base.Codec
	process *Process
}

func (c logReplayChecker) Apply(slot paxos.Slot, e *paxos.Entry, _ bool) base.Result {
	c.process.world.recordChosen(c.process, slot, e)
	return base.Result{}
}

func (logReplayChecker) BeginBatch()                         {}
func (logReplayChecker) EndBatch()                           {}
func (logReplayChecker) Adopt(paxos.Slot, *base.Image) error { return nil }
func (logReplayChecker) Summary() base.Summary               { return base.Summary{} }
func (logReplayChecker) Freeze(paxos.Slot) io.WriterTo       { return nil }
func (logReplayChecker) Trim()                               {}

func (logReplayChecker) Tick(base.View) ([][]byte, paxos.Time) { return nil, paxos.Never }
