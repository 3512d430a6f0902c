package sim

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/adminapi"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/storage"
)

// The operator uses a node as the commands do: through its admin services and /healthz while it
// runs, and by reading its directory while it does not.

// adminCall implements grpc.ServiceRegistrar. It calls one method as soon as that is registered.
type adminCall struct {
	ctx    context.Context
	method string
	body   []byte // of the request, and then of the answer
	err    error
}

func (c *adminCall) RegisterService(s *grpc.ServiceDesc, backend any) {
	if !strings.HasPrefix(c.method, "/"+s.ServiceName+"/") {
		return
	}
	decode := func(request any) error {
		request.(*wrapperspb.BytesValue).Value = c.body
		return nil
	}
	admit := func(ctx context.Context, r any, _ *grpc.UnaryServerInfo, h grpc.UnaryHandler) (any,
		error) {
		return h(ctx, r)
	}
	var answer any
	if answer, c.err = s.Methods[0].Handler(backend, c.ctx, decode, admit); c.err == nil {
		c.body = answer.(*wrapperspb.BytesValue).Value
	}
}

func (p *Process) callAdmin(ctx context.Context, method string, body []byte) ([]byte, error) {
	c := &adminCall{ctx: ctx, method: method, body: body}
	adminapi.Register(c, adminapi.Engine{Node: p.Engine})
	return c.body, c.err
}

// member does what `synod member` does, and checks that the answer shows the change.
func (p *Process) member(ctx context.Context, r adminapi.MemberRequest) error {
	body, _ := json.Marshal(r) // it cannot fail for this type
	body, err := p.callAdmin(ctx, adminapi.MemberMethod, body)
	if err != nil {
		return err
	}
	var answer adminapi.MemberAnswer
	if err := json.Unmarshal(body, &answer); err != nil {
		panic(err)
	}
	for _, m := range answer.Members {
		if r.Op == "remove" && m.Node == r.Node && m.Life != 0 {
			p.w.Fail("members", "node %d lists node %d as a voter after removing it", p.ID(),
				m.Node)
		}
	}
	return nil
}

// readFlight does what `synod trace` does.
func (p *Process) readFlight(ctx context.Context) error {
	names, err := p.callAdmin(ctx, adminapi.FlightMethod, nil)
	for name := range strings.FieldsSeq(string(names)) {
		if err == nil {
			_, err = p.callAdmin(ctx, adminapi.FlightMethod, []byte(name))
		}
	}
	return err
}

// checkHealth fails the run if /healthz praises a node that refuses its clients.
func (p *Process) checkHealth() {
	s, answer := p.Engine.Status(), httptest.NewRecorder()
	if s.WriteHealth(answer, p.Now()); answer.Code != http.StatusOK {
		return
	}
	if p.Engine.Obstacle() != nil {
		p.w.Fail("health", "node %d says %q, but refuses its clients: %v", p.ID(), answer.Body,
			p.Engine.Obstacle())
	}
}

// inspect reads a copy of a machine's directory as `synod disk verify` and `synod recover` do.
// Whatever can be read, also before some damage, must be part of the cluster's history.
func (w *World) inspect(m *Machine) {
	if len(m.disk.Names()) == 0 {
		return
	}
	// This process is not part of the cluster, and it ends before any of its events is due.
	env := &Process{w: w, machine: m, dead: true}
	d, err := storage.OpenStopped(base.Config{Dir: "copy", Files: m.disk.Copy().Mount(), Env: env,
		Dialect: w.dialect, Logger: slog.New(slog.DiscardHandler)}, inspector{p: env})
	if err == nil {
		_ = d.Replay(paxos.Forever) // the start that follows decides whether an error is justified
		_ = d.Close()
	}
}

// inspector is a base.Machine without a state, which compares the entries with the history.
type inspector struct {
	base.Machine // of which a replay needs only the methods below
	p            *Process
}

func (x inspector) Apply(slot paxos.Slot, e *paxos.Entry, _ bool) base.Result {
	x.p.w.chosen(x.p, slot, e)
	return base.Result{}
}

func (inspector) BeginBatch()                         {}
func (inspector) EndBatch()                           {}
func (inspector) Adopt(paxos.Slot, *base.Image) error { return nil }
func (inspector) Summary() base.Summary               { return base.Summary{} }
func (inspector) Freeze(paxos.Slot) io.WriterTo       { return nil }
