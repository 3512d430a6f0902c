package sim

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/synodlab/synod/core/trace"
)

// pingPong is a process that writes a record for each message, sends the message back, and resets
// its timer.
type pingPong struct {
	self  Node
	count uint64
	body  [8]byte
}

func (b *pingPong) Step(in *Input, out *Out) string {
	switch in.Kind {
	case Boot:
		if f := in.Disk.Field(0); f != nil {
			b.count = getUint64(f)
		}
	case Deliver:
		b.writeAndSend(out, in.Message.From)
	case Propose:
		b.writeAndSend(out, 1-b.self)
	case Durable, Fired, Suspect, Trust:
	default:
		return "it only plays"
	}
	return ""
}

func (b *pingPong) writeAndSend(out *Out, to Node) {
	b.count++
	appendUint64(b.body[:0], b.count)
	out.Write(0, b.body[:])
	m := NewMessage(0)
	m.Seq, m.Body = int64(b.count), b.body[:]
	out.Set(0, Range{Lo: 1_000_000, Hi: 2_000_000})
	out.Execute(NoNumber, 1, 0, 0)
	out.Send(to, m)
	out.Send(b.self, NewMessage(1))
}

func (b *pingPong) AppendState(dst []byte) []byte { return appendUint64(dst, b.count) }
func (b *pingPong) Rows(cells []Cell)             { cells[0] = NumberCell(int64(b.count)) }

// selfIgnoringPingPong is like pingPong, but it ignores the messages that it sends to
// itself, which would otherwise loop forever.
type selfIgnoringPingPong struct{ pingPong }

func (p *selfIgnoringPingPong) Step(in *Input, out *Out) string {
	if in.Kind == Deliver && in.Message.Kind == 1 {
		return ""
	}
	return p.pingPong.Step(in, out)
}

func twoNodeWorld(settings Settings) *World {
	log := &trace.Log{}
	place := &Place{Nodes: []string{"A", "B"}, Roles: []Role{Server, Server}, Log: log, Seed: 1,
		Timeout: Range{Lo: 100_000, Hi: 200_000}}
	schema := &Schema{Kinds: []string{"ball", "thought"}, Timers: []string{"boredom"},
		Fields: []string{"count"}, Rows: []string{"count"}}
	w := New(place, schema, settings, func(n Node) Process {
		return &selfIgnoringPingPong{pingPong{self: n}}
	})
	w.Start()
	return w
}

func proposeAtA(w *World) { w.Do(0, Input{Kind: Propose, N: NoNumber}) }

func TestSimulatorAllocatesNothingAfterWarmUp(t *testing.T) {
	for name, s := range map[string]Settings{
		"plain":  {Delay: Range{Lo: 5000, Hi: 20000}},
		"disk":   {Delay: Range{Lo: 5000, Hi: 20000}, Sync: 2000},
		"pings":  {Delay: Range{Lo: 500, Hi: 2000}, Detector: DetectPings, Every: 10_000},
		"copies": {Delay: Range{Lo: 5000, Hi: 20000}, Copies: 90_000, Loss: 100_000},
		"self":   {Delay: Range{Lo: 500, Hi: 2000}, Self: true},
		"narrow": {Delay: Range{Lo: 5000, Hi: 20000}, Bits: 1_000_000},
		"drift":  {Delay: Range{Lo: 5000, Hi: 20000}, Sync: 2000},
	} {
		t.Run(name, func(t *testing.T) {
			w := twoNodeWorld(s)
			w.Hooks = Hooks{Cut: func(*Message, bool) bool { return false },
				Loses: func(*Message) bool { return false }, Sent: func(int) {},
				Copied: func(int) {},
				Writes: func(Node, uint8, []byte) Tear { return NoTear }}
			if name == "drift" {
				w.SetRate(0, 110)
				w.SetSync(1, 5000)
			}
			w.Log.Records = make([]Record, 0, 100_000)
			w.eventQueue.items = make([]scheduledEvent, 0, 100_000)
			for range 50 {
				proposeAtA(w)
			}
			play := func() {
				for range 2000 {
					w.Next()
				}
				w.Log.Records = w.Log.Records[:0]
			}
			for range 5 {
				play()
			}
			require.Zero(t, testing.AllocsPerRun(5, play))
		})
	}
}

func TestRunsWithEqualSettingsProduceEqualTraces(t *testing.T) {
	hash := func(rows bool) uint64 {
		w := twoNodeWorld(Settings{Delay: Range{Lo: 5000, Hi: 20000}, Copies: 10_000, Sync: 700,
			Rows: rows})
		proposeAtA(w)
		for range 500 {
			w.Next()
		}
		return w.Log.Hash()
	}
	require.Equal(t, hash(false), hash(false))
	require.Equal(t, hash(false), hash(true), "rows are beside the trace")
}

func TestMessagesNeverArriveByThemselvesUnderManualDelivery(t *testing.T) {
	w := twoNodeWorld(Settings{Delay: Range{Lo: 10, Hi: 10}, Sync: 5, ByHand: true})
	proposeAtA(w)
	_, due := w.Due()
	require.True(t, due, "its timer can be overdue later")
	require.True(t, w.Writing(0))
	require.Equal(t, "", w.Sync(0))
	require.Zero(t, w.inFlight[w.oldestInFlight].Message.Seq-1)
	w.Arm()
	require.True(t, w.Next())
	w.Rest()
	for i := w.oldestInFlight; i >= 0; i = w.inFlight[i].nextInFlight {
		require.Equal(t, neverDue, w.inFlight[i].arrivalTime)
	}
}

func TestMessageIDStaysUniqueWhenItsStorageIsReused(t *testing.T) {
	w := twoNodeWorld(Settings{ByHand: true})
	proposeAtA(w)
	at, id := int(w.oldestInFlight), w.inFlight[w.oldestInFlight].Message.ID
	require.True(t, w.InFlight(at, id))
	require.Equal(t, "", w.Lose(at))
	require.False(t, w.InFlight(at, id))
	proposeAtA(w)
	require.Equal(t, at, int(w.oldestInFlight), "the place is used again")
	require.False(t, w.InFlight(at, id))
}

// checksumIgnorer is a test process that does not verify checksums.
type checksumIgnorer struct {
	selfIgnoringPingPong
	got []Message
}

func (f *checksumIgnorer) Believes() bool { return true }

func (f *checksumIgnorer) Step(in *Input, out *Out) string {
	if in.Kind == Deliver {
		f.got = append(f.got, *in.Message)
		return ""
	}
	return f.selfIgnoringPingPong.Step(in, out)
}

func TestCorruptMessageIsDroppedUnlessTheReceiverOptsIn(t *testing.T) { // B-55
	w := twoNodeWorld(Settings{Delay: Range{Lo: 10, Hi: 10}, ByHand: true})
	proposeAtA(w)
	w.Corrupt(int(w.oldestInFlight))
	w.Deliver(int(w.oldestInFlight))
	require.Equal(t, trace.Lose, w.Log.Records[len(w.Log.Records)-1].Kind)

	f := &checksumIgnorer{selfIgnoringPingPong: selfIgnoringPingPong{pingPong{self: 1}}}
	w.nodes[1].process = f
	proposeAtA(w)
	w.Corrupt(int(w.oldestInFlight))
	require.Equal(t, "", w.Pause(1))
	w.Deliver(int(w.oldestInFlight))
	require.Empty(t, f.got)
	require.Equal(t, "", w.Resume(1))
	require.Len(t, f.got, 1)
	require.Equal(t, int64(2^1), f.got[0].Seq, "the second ball, in another slot")
}

func TestRestartsDoNotIncreaseTheFailureDetectorPingRate(t *testing.T) {
	w := twoNodeWorld(Settings{Delay: Range{Lo: 1000, Hi: 1000},
		Detector: DetectPings, Every: 10_000})
	for range 5 {
		w.Restart(0, nil)
	}
	for w.Now < 500_000 {
		w.Next()
	}
	sent := 0
	for i := range w.Log.Records {
		if r := &w.Log.Records[i]; r.Kind == trace.Send && r.From == 0 {
			sent++
		}
	}
	require.InDelta(t, 51, sent, 6)
}

func TestCrashDuringAStepDiscardsItsRemainingOutput(t *testing.T) {
	w := twoNodeWorld(Settings{Sync: 100})
	w.Hooks.Cut = func(m *Message, sent bool) bool { return sent }
	proposeAtA(w)
	for w.Next() {
		if !w.Up(0) {
			break
		}
	}
	require.False(t, w.Up(0))
	require.False(t, w.Writing(0))
	require.Equal(t, uint64(1), getUint64(w.nodes[0].disk.Field(0)), "what was durable stays")
	require.Equal(t, "", w.Restart(0, nil))
	require.Equal(t, uint64(1), w.nodes[0].process.(*selfIgnoringPingPong).count)
}

func TestTimerSetAgainWhileItsNodeWasPausedFiresOnce(t *testing.T) {
	w := twoNodeWorld(Settings{Delay: Range{Lo: 1_500_000, Hi: 3_000_000}})
	proposeAtA(w)
	require.Equal(t, "", w.Pause(0))
	for w.Now < 5_000_000 && w.Next() {
	}
	require.Equal(t, "", w.Resume(0))
	fired := 0
	for i := range w.Log.Records {
		if r := &w.Log.Records[i]; r.Kind == trace.Timer && r.Node == 0 {
			fired++
		}
	}
	require.LessOrEqual(t, fired, 1)
}

func BenchmarkHundredThousandEvents(b *testing.B) {
	for b.Loop() {
		w := twoNodeWorld(Settings{Delay: Range{Lo: 5000, Hi: 20000}})
		proposeAtA(w)
		for w.Events < 100_000 {
			w.Next()
		}
	}
}

func TestPendingWritesTimersAndMessagesPreventQuiescence(t *testing.T) {
	w := twoNodeWorld(Settings{Delay: Range{Lo: 10, Hi: 10}, Sync: 5})
	require.True(t, w.Quiet())
	proposeAtA(w)
	require.False(t, w.Quiet(), "a write is on its way")
	for w.oldestInFlight < 0 {
		w.Next()
	}
	require.Equal(t, 1, w.activeInFlightCount)
	f := int(w.oldestInFlight)
	require.Equal(t, "", w.Hold(f))
	require.Zero(t, w.activeInFlightCount)
	require.False(t, w.Quiet(), "a timer runs")
	w.Crash(0)
	require.True(t, w.Quiet(), "what is held moves nothing")
	require.Equal(t, "", w.Release(f))
	require.False(t, w.Quiet())
	w.Copy(f)
	require.Equal(t, 2, w.activeInFlightCount)
	w.Crash(1)
	for w.Next() {
	}
	require.Zero(t, w.activeInFlightCount)
	require.True(t, w.Quiet())
}

func TestPingsDoNotPreventQuiescence(t *testing.T) {
	w := twoNodeWorld(Settings{Delay: Range{Lo: 10, Hi: 10}, Detector: DetectPings, Every: 100})
	for range 50 {
		w.Next()
		require.True(t, w.Quiet())
	}
}

// This test checks that the linked lists are consistent with the messages in flight.
func TestInFlightMessageListsStayConsistentUnderRandomFaults(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := twoNodeWorld(Settings{Delay: Range{Lo: 10, Hi: 5000}})
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			var all []int
			w.Flights(func(i int, _ *Flight) bool { all = append(all, i); return true })
			if len(all) == 0 || rapid.IntRange(0, 3).Draw(t, "send") == 0 {
				w.Forge(Message{Kind: 1, From: 0, To: 1})
				continue
			}
			f := all[rapid.IntRange(0, len(all)-1).Draw(t, "which")]
			switch rapid.IntRange(0, 6).Draw(t, "what") {
			case 0:
				w.Hold(f)
			case 1:
				w.Release(f)
			case 2:
				w.Lose(f)
			case 3:
				w.Delay(f, 100)
			case 4:
				w.Deliver(f)
			case 5:
				w.Copy(f)
			default:
				w.Next()
			}
			requireFlightOrder(t, w)
		}
	})
}

func requireFlightOrder(t *rapid.T, w *World) {
	moving, tail, due := 0, int32(-1), Micros(0)
	w.Flights(func(i int, f *Flight) bool {
		if !f.deliveryHeld {
			moving++
		}
		if !f.arrivalTimeOverridden {
			require.Equal(t, tail, f.prevOnConnection)
			require.GreaterOrEqual(t, f.arrivalTime, due, "FIFO unless a step touched it")
			tail, due = int32(i), f.arrivalTime
		}
		return true
	})
	require.Equal(t, moving, w.activeInFlightCount)
	require.Equal(t, tail, w.link(0, 1).lastInFlight[dataConnection])
}

// repeatSender writes once and then sends the same message repeatedly.
type repeatSender struct{ selfIgnoringPingPong }

func (c *repeatSender) Step(in *Input, out *Out) string {
	if in.Kind == Propose {
		c.count++
		if c.count == 1 {
			out.Write(0, nil)
		}
		m := NewMessage(0)
		m.Body = append(m.Body, byte(in.N))
		out.Execute(in.N, 1, 0, 0)
		out.Send(1-c.self, m)
	}
	return ""
}

func TestModelCheckingDropsDuplicateMessagesAwaitingDiskSync(t *testing.T) {
	for _, kept := range []bool{false, true} {
		w := twoNodeWorld(Settings{Sync: 1000, ByHand: true})
		w.newProcess = func(n Node) Process {
			return &repeatSender{selfIgnoringPingPong{pingPong{self: n}}}
		}
		w.Restart(0, nil)
		if kept {
			w.Keep()
		}
		sent := 0
		w.Hooks.Sent = func(int) { sent++ }
		for _, n := range []int64{7, 7, 8, 7} {
			require.Empty(t, w.Do(0, Input{Kind: Propose, N: n}))
		}
		require.Zero(t, sent, "nothing is durable")
		require.Empty(t, w.Sync(0))
		require.Equal(t, map[bool]int{false: 4, true: 2}[kept], sent)
		require.Empty(t, w.Do(0, Input{Kind: Propose, N: 7}))
		require.Equal(t, map[bool]int{false: 5, true: 3}[kept], sent, "nothing waits any more")
	}
}

// echoProcess writes a record before it sends its first message, but replies without writing.
type echoProcess struct{ pingPong }

func (e *echoProcess) Step(in *Input, out *Out) string {
	m := NewMessage(0)
	switch in.Kind {
	case Propose:
		out.Write(0, []byte("x"))
		m.Seq = 1
	case Deliver:
		m.Seq = 2
	default:
		return ""
	}
	out.Send(1-e.self, m)
	return ""
}

func TestResumedNodeSendsWithheldMessagesBeforeNewOnes(t *testing.T) {
	w := twoNodeWorld(Settings{ByHand: true, Sync: 1000})
	w.newProcess = func(n Node) Process { return &echoProcess{pingPong{self: n}} }
	w.Restart(0, nil)
	w.Restart(1, nil)
	proposeAtA(w)
	w.Pause(0)
	hello := NewMessage(0)
	hello.From, hello.To = 1, 0
	w.Forge(hello)
	require.Equal(t, "", w.Deliver(int(w.newestInFlight)))
	require.Equal(t, "", w.Sync(0))
	require.Equal(t, "", w.Resume(0))
	var sent []int64
	for _, r := range w.Log.Records {
		if r.Kind == trace.Send && r.From == 0 {
			sent = append(sent, r.Slot)
		}
	}
	require.Equal(t, []int64{1, 2}, sent)
}

// promisingProcess promises a higher number for each message, and writes it to its disk.
type promisingProcess struct {
	pingPong
	number int64
}

func (p *promisingProcess) Step(in *Input, out *Out) string {
	if in.Kind == Deliver {
		p.number++
		out.Write(0, []byte{byte(p.number)})
		out.Promise(p.number, NoNumber)
		out.Send(1, NewMessage(0))
	}
	return ""
}

func TestDurablePromiseAppearsOnceInTheTraceDespiteACrash(t *testing.T) {
	for name, crash := range map[string]func(w *World){
		"while the node is paused": func(w *World) {
			w.Pause(0)
			w.Sync(0)
			w.Crash(0)
		},
		"after several syncs while the node is paused": func(w *World) {
			w.Pause(0)
			for w.Now < 10_000 && w.Next() {
			}
			w.Crash(0)
		},
		"before the first reply": func(w *World) {
			w.Hooks.Cut = func(*Message, bool) bool { return true }
			w.Sync(0)
		},
	} {
		w := twoNodeWorld(Settings{Sync: 1000})
		w.newProcess = func(n Node) Process {
			return &promisingProcess{pingPong: pingPong{self: n}}
		}
		w.Restart(0, nil)
		for range 2 {
			hello := NewMessage(0)
			hello.From, hello.To = 1, 0
			w.Forge(hello)
			require.Equal(t, "", w.Deliver(int(w.newestInFlight)))
		}
		crash(w)
		require.False(t, w.Up(0), name)
		var promised []int64
		for _, r := range w.Log.Records {
			if r.Kind == trace.Promise {
				promised = append(promised, r.Ballot)
			}
		}
		require.Equal(t, []int64{1, 2}, promised, name)
	}
}
