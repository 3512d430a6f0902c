package protocols

import (
	"encoding/binary"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

// readWitness reads the options that select the witness and the size of its storage.
func (e *multiPaxosRun) readWitness(p *sim.Place, o Options) error {
	name := o.Word("witness")
	if name == "none" {
		return nil
	}
	n := slices.Index(p.Nodes, name)
	if len(e.servers) != 3 || n != int(e.servers[2]) {
		return Error("witness must name the last of three servers")
	}
	e.witnesses = e.witnesses.With(paxos.NodeID(n))
	e.genesis.Founders[n] = paxos.WitnessDisk(0)
	e.witnessBytes = 4 * e.genesis.Limits.WindowBytes
	if text := o.Word("keep"); text != "N" {
		e.witnessBytes = int(parseNumber(text))
	}
	return nil
}

// witnessIncarnation returns the incarnation number that an active configuration assigns to witness
// n, a member that votes but executes nothing. It returns 0 if no active configuration lists the
// witness's current disk.
func (m *replicaServer) witnessIncarnation(n paxos.NodeID) paxos.Life {
	for _, g := range m.replica.Governing(nil) {
		if g.Members.Disk(n) == m.diskIDs[n] {
			return g.Members.Life(n)
		}
	}
	return 0
}

// witnessServer drives a paxos.Witness and implements its storage. It writes all rows as one disk
// record. The simulator holds the witness's replies until that record is durable, as the runtime of
// a Cloudflare Durable Object does.
type witnessServer struct {
	server   replicaServer // has no replica; used only to look up values and send messages
	witness  *paxos.Witness
	rows     []byte // sorted by slot; each row is preceded by its slot and length, 4 bytes each
	written  bool
	lsn      sim.LSN // of the last write
	votes    []unreportedVote
	voteRows [][]byte // the rows of those votes
}

// findRow returns the byte range and the slot of the first row whose slot is at least s.
func (w *witnessServer) findRow(s paxos.Slot) (lo, hi int, at paxos.Slot) {
	for ; lo < len(w.rows); lo = hi {
		hi = lo + 8 + int(binary.LittleEndian.Uint32(w.rows[lo+4:]))
		if at = paxos.Slot(binary.LittleEndian.Uint32(w.rows[lo:])); at >= s {
			break
		}
	}
	return lo, hi, at
}

// Next implements paxos.WitnessStorage.
func (w *witnessServer) Next(s paxos.Slot) (paxos.Slot, []byte) {
	lo, hi, at := w.findRow(s)
	if lo == hi {
		return 0, nil
	}
	return at, w.rows[lo+8 : hi]
}

// Put implements paxos.WitnessStorage.
func (w *witnessServer) Put(s paxos.Slot, row []byte) {
	lo, hi, at := w.findRow(s)
	if at != s {
		hi = lo
	}
	rows := w.rows[:lo:lo]
	if row != nil {
		rows = binary.LittleEndian.AppendUint64(rows, uint64(len(row))<<32|uint64(s))
		rows = append(rows, row...)
	}
	w.rows, w.written = append(rows, w.rows[hi:]...), true
	var rec paxos.Record
	var entry [1]paxos.Entry
	if _, err := paxos.DecodeRecord(row, &rec, entry[:]); s != 0 && err == nil {
		w.votes = append(w.votes, unreportedVote{0, rec.Ballot, s, w.server.entryValue(&entry[0])})
		w.voteRows = append(w.voteRows, rows[lo+8:])
	}
}

// Step implements sim.Process.
func (w *witnessServer) Step(in *sim.Input, out *sim.Out) (refusal string) {
	m := &w.server
	switch in.Kind {
	case sim.Boot:
		m.witnessSteps.report(m.observer)
		m.witnessSteps = witnessSteps{disk: in.Disk, wipes: in.Disk.Wipes()}
		m.diskIDs[m.self] = paxos.WitnessDisk(uint64(in.Disk.Wipes()))
		w.rows = append([]byte(nil), in.Disk.Field(fieldSnapshot)...)
		var err error
		if w.witness, err = paxos.OpenWitness(m.genesis.Limits, m.witnessBytes, w); err != nil {
			panic("protocols: cannot open the witness from its stored rows: " + err.Error())
		}
	case sim.Deliver:
		if k := in.Message.Kind; k >= kindLogHeartbeat && k <= kindLogFetch || k == kindLogRead {
			w.deliver(in, out)
		}
	case sim.Durable:
	default:
		return "a witness only answers requests"
	}
	return ""
}

func (w *witnessServer) deliver(in *sim.Input, out *sim.Out) {
	m, promised := &w.server, w.witness.Promised()
	var msg paxos.Message
	if _, err := paxos.DecodeMessage(in.Message.Body, &msg, m.arena[:]); err != nil {
		return
	}
	if in.Conveyed {
		m.invariants.Isolate()
	}
	var answers []byte
	w.witness.Step(paxos.Time(in.Now)*1000, paxos.Time(m.place.Timeout.Lo)*1000, &msg,
		func(answer *paxos.Message) { answers = paxos.AppendMessage(answers, answer) })
	if w.written {
		w.lsn = out.Write(fieldSnapshot, w.rows)
	}
	if msg.Kind == paxos.Prepare && w.witness.Promised() > promised {
		out.Promise(m.numbers.number(msg.Ballot), sim.NoNumber)
	}
	for _, v := range w.votes {
		out.Accept(m.numbers.number(v.ballot), int64(v.slot), v.value)
	}
	if m.observer != nil {
		m.witnessSteps.pending = append(m.witnessSteps.pending,
			witnessStep{w.rows, w.lsn, w.voteRows, w.witness.Promised(), answers})
	}
	w.written, w.votes, w.voteRows = false, w.votes[:0], nil
	for len(answers) > 0 {
		n, err := paxos.DecodeMessage(answers, &msg, m.arena[:])
		if err != nil {
			panic("protocols: cannot decode a reply from the witness: " + err.Error())
		}
		m.invariants.SentByWitness(m.diskIDs[m.self], &msg)
		m.send(out, &msg)
		answers = answers[n:]
	}
	m.reportViolation(out)
}

// Rows implements sim.Process.
func (w *witnessServer) Rows(cells []sim.Cell) {
	cells[rowLogPromised] = sim.NumberCell(w.server.numbers.number(w.witness.Promised()))
}

// AppendState implements sim.Process.
func (w *witnessServer) AppendState(dst []byte) []byte {
	return append(w.witness.AppendState(dst), w.rows...)
}
