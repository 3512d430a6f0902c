package recording

import (
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
)

func singleNodeConfig() *paxos.Config {
	disk := paxos.DiskID{1}
	g := paxos.Genesis{Name: "test", Limits: paxos.Limits{
		Window: 64, EntryBytes: 1 << 10, WindowBytes: 1 << 16, BatchEntries: 16,
		BatchBytes: 1 << 14,
	}}
	g.Founders[1] = disk
	return &paxos.Config{Genesis: g, Node: 1, Disk: disk, Life: 1, Seed: 7,
		Election: 1000, Beat: 100}
}

// callEveryInput calls every input method of a core, whether or not the call has an effect.
func callEveryInput(t *testing.T, r *Core) map[string]bool {
	called := map[string]bool{}
	var x paxos.Excerpt
	call := func(name string, in func()) {
		called[name] = true
		before, excerpt := len(r.recorder.transcript), len(x.Transcript)
		in()
		require.Greater(t, len(r.recorder.transcript), before, "%s is not recorded", name)
		if r.flightRecorderInputs != nil {
			require.Greater(t, len(x.Transcript), excerpt, "%s is not in the excerpt", name)
		}
	}
	drain := func() {
		o := r.Drain()
		if n := len(o.Chosen); n > 0 {
			call("Applied", func() { r.Applied(o.First + paxos.Slot(n) - 1) })
		}
	}
	call("Open", func() { require.NoError(t, r.Open(singleNodeConfig())) })
	earlier, err := paxos.Open(singleNodeConfig())
	require.NoError(t, err)
	earlier.Start(1)
	call("Replay", func() { require.NoError(t, r.Replay(&earlier.Drain().Write[0])) })
	call("Start", func() { r.Start(1) })
	r.BeginExcerpt(&x, 1)
	call("Drain", drain)
	call("Persisted", func() { r.Persisted(r.Written()) })
	for now := paxos.Time(1000); r.Role() != paxos.Leader; now += 1000 {
		require.Less(t, now, paxos.Time(20000), "nobody leads")
		call("Tick", func() { r.Tick(now) })
		drain()
		r.Persisted(r.Written())
		drain()
	}
	call("Propose", func() { r.Propose(&paxos.Entry{Kind: paxos.Value, Client: 1, Seq: 1}) })
	call("Read", func() { r.Read(30000) })
	drain()
	r.Persisted(r.Written())
	drain()
	require.NotZero(t, r.AppliedTo())
	call("WritePrefix", func() { r.WritePrefix() })
	drain()
	beat := paxos.Message{Kind: paxos.Beat, From: 2, To: 1, Life: 1}
	call("Receive", func() { r.Receive(30001, &beat) })
	call("Carries", func() { r.Carries(2, 1000, 10) })
	call("ShareVotes", func() { r.ShareVotes(6) })
	call("Suspect", func() { r.Suspect(30002, 2) })
	call("Doubt", func() { r.Doubt(30002) })
	call("Transfer", func() { r.Transfer(2) })
	call("Supplied", func() {
		r.Supplied(&paxos.Supply{To: 2}, []paxos.Entry{{Kind: paxos.Value}}, new(paxos.Message))
	})
	call("Snapshotted", func() { r.Snapshotted(1) })
	var state paxos.Record
	require.True(t, r.Checkpoint(&state))
	call("Installed", func() { require.NoError(t, r.Installed(&state)) })
	call("Reconfigure", func() {
		m := r.Members()
		r.Reconfigure(r.Era().Era, &m)
	})
	p := paxos.NewPlayer(1 << 24)
	_, err = p.Play(x.Take())
	require.NoError(t, err)
	require.Zero(t, p.Comparison().Different)
	require.Equal(t, r.core.AppendState(nil), p.Replica().AppendState(nil))
	return called
}

func TestReplayingARecordingReproducesTheCoresState(t *testing.T) {
	name := filepath.Join(t.TempDir(), "run")
	r := New(slog.New(slog.DiscardHandler))
	require.False(t, r.IsOpen())
	require.NoError(t, r.RecordTo(name))
	called := callEveryInput(t, r)
	require.NoError(t, r.Close())

	b, err := os.ReadFile(name)
	require.NoError(t, err)
	p := paxos.NewPlayer(1 << 24)
	n, err := p.Play(b)
	require.NoError(t, err)
	require.Equal(t, len(b), n)
	require.Equal(t, r.core.AppendState(nil), p.Replica().AppendState(nil))

	// Every method of paxos.Replica must be read-only, recorded, or not exposed by the wrapper.
	queries, own := reflect.TypeFor[State](), reflect.TypeFor[*Core]()
	inner := reflect.TypeFor[*paxos.Replica]()
	for i := range inner.NumMethod() {
		method := inner.Method(i).Name
		_, isQuery := queries.MethodByName(method)
		if _, reached := own.MethodByName(method); reached && !isQuery {
			require.True(t, called[method], "%s: is it recorded?", method)
		}
	}
}

func TestStateQueriesDoNotModifyTheCore(t *testing.T) {
	r := New(slog.New(slog.DiscardHandler))
	require.NoError(t, r.RecordTo(filepath.Join(t.TempDir(), "run")))
	callEveryInput(t, r)
	before := r.core.AppendState(nil)
	queries := reflect.TypeFor[State]()
	for i := range queries.NumMethod() {
		method := reflect.ValueOf(r.State).MethodByName(queries.Method(i).Name)
		var in []reflect.Value
		for j := range method.Type().NumIn() {
			arg := reflect.Zero(method.Type().In(j))
			if arg.Kind() == reflect.Pointer {
				arg = reflect.New(arg.Type().Elem())
			}
			in = append(in, arg)
		}
		method.Call(in)
		require.Equal(t, before, r.core.AppendState(nil), queries.Method(i).Name)
	}
	require.NoError(t, r.Close())
}
