package protocols

import (
	"encoding/binary"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

// parseWitnessOptions reads the options that select the witness and the size of its storage.
func (c *multiPaxosCluster) parseWitnessOptions(p *sim.Place, o Options) error {
	name := o.Word("witness")
	if name == "none" {
		return nil
	}
	n := slices.Index(p.Nodes, name)
	if len(c.servers) != 3 || n != int(c.servers[2]) {
		return Error("witness must name the last of three servers")
	}
	c.witnesses = c.witnesses.With(paxos.NodeID(n))
	c.genesisConfig.Founders[n] = paxos.WitnessDisk(0)
	c.witnessCapacityBytes = 4 * c.genesisConfig.Limits.WindowBytes
	if text := o.Word("keep"); text != "N" {
		c.witnessCapacityBytes = int(parseNumber(text))
	}
	return nil
}

// incarnationOfWitness returns the incarnation number that an active configuration assigns to
// witness n, a member that votes but executes nothing. It returns 0 if no active configuration
// lists the witness's current disk.
func (m *multiPaxosServer) incarnationOfWitness(n paxos.NodeID) paxos.Life {
	for _, g := range m.replica.Governing(nil) {
		if g.Members.Disk(n) == m.diskIDs[n] {
			return g.Members.Life(n)
		}
	}
	return 0
}

// witnessDiskNumber returns how often the witness had been wiped when it got the disk that members
// lists, or 0 if there is no witness. A simulated witness makes its disk ID from that count.
func witnessDiskNumber(members *paxos.Members) uint32 {
	n := members.Witnesses().Next(0)
	if n == paxos.NoNode {
		return 0
	}
	disk := members.Disk(n)
	return binary.LittleEndian.Uint32(disk[:])
}

// witnessServer drives a paxos.Witness and implements its storage. It writes all rows as one disk
// record. The simulator holds the witness's replies until that record is durable, as the runtime of
// a Cloudflare Durable Object does.
type witnessServer struct {
	messageSender multiPaxosServer // has no replica; used only to look up values and send messages
	witness       *paxos.Witness
	storedRecords []byte // sorted by slot; each row follows its slot and length, 4 bytes each
	storageDirty  bool
	lastWriteLSN  sim.LSN // of the last write
	untracedVotes []unsyncedVote
	voteRecords   [][]byte // the rows of those votes
}

// findSlotRecord returns the byte range and the slot of the first row whose slot is at least s.
func (w *witnessServer) findSlotRecord(s paxos.Slot) (lo, hi int, at paxos.Slot) {
	for ; lo < len(w.storedRecords); lo = hi {
		hi = lo + 8 + int(binary.LittleEndian.Uint32(w.storedRecords[lo+4:]))
		at = paxos.Slot(binary.LittleEndian.Uint32(w.storedRecords[lo:]))
		if at >= s {
			break
		}
	}
	return lo, hi, at
}

// Next implements paxos.WitnessStorage.
func (w *witnessServer) Next(s paxos.Slot) (paxos.Slot, []byte) {
	lo, hi, at := w.findSlotRecord(s)
	if lo == hi {
		return 0, nil
	}
	return at, w.storedRecords[lo+8 : hi]
}

// Put implements paxos.WitnessStorage.
func (w *witnessServer) Put(s paxos.Slot, row []byte) {
	lo, hi, at := w.findSlotRecord(s)
	if at != s {
		hi = lo
	}
	rows := w.storedRecords[:lo:lo]
	if row != nil {
		rows = binary.LittleEndian.AppendUint64(rows, uint64(len(row))<<32|uint64(s))
		rows = append(rows, row...)
	}
	w.storedRecords = append(rows, w.storedRecords[hi:]...)
	w.storageDirty = true
	var rec paxos.Record
	var entry [1]paxos.Entry
	if _, err := paxos.DecodeRecord(row, &rec, entry[:]); s != 0 && err == nil {
		w.untracedVotes = append(w.untracedVotes,
			unsyncedVote{0, rec.Ballot, s, w.messageSender.entryValue(&entry[0])})
		w.voteRecords = append(w.voteRecords, rows[lo+8:])
	}
}

// Step implements sim.Process.
func (w *witnessServer) Step(in *sim.Input, out *sim.Out) (refusal string) {
	m := &w.messageSender
	switch in.Kind {
	case sim.Boot:
		m.unreportedWitnessSteps.reportDurableToObserver(m.observer)
		m.unreportedWitnessSteps = unsyncedWitnessOutputs{
			disk:          in.Disk,
			diskWipeCount: in.Disk.Wipes(),
		}
		m.diskIDs[m.self] = paxos.WitnessDisk(uint64(in.Disk.Wipes()))
		w.storedRecords = append([]byte(nil), in.Disk.Field(diskFieldSnapshot)...)

		var err error
		w.witness, err = paxos.OpenWitness(m.genesisConfig.Limits, m.witnessCapacityBytes, w)
		if err != nil {
			panic("protocols: cannot open the witness from its stored rows: " + err.Error())
		}
	case sim.Deliver:
		k := in.Message.Kind
		if (k >= msgReplicaHeartbeat && k <= msgReplicaFetchEntries) ||
			k == msgReplicaConfirmLeader {
			w.deliver(in, out)
		}
	case sim.Durable:
	default:
		return "a witness only answers requests"
	}
	return ""
}

func (w *witnessServer) deliver(in *sim.Input, out *sim.Out) {
	m := &w.messageSender
	promised := w.witness.Promised()
	var msg paxos.Message
	if _, err := paxos.DecodeMessage(in.Message.Body, &msg, m.decodedEntries[:]); err != nil {
		return
	}
	if in.Conveyed {
		m.invariantChecker.Isolate()
	}

	var answers []byte
	w.witness.Step(paxos.Time(in.Now)*1000, paxos.Time(m.runConfig.Timeout.Lo)*1000, &msg,
		func(answer *paxos.Message) { answers = paxos.AppendMessage(answers, answer) })
	if w.storageDirty {
		w.lastWriteLSN = out.Write(diskFieldSnapshot, w.storedRecords)
	}

	if msg.Kind == paxos.Prepare && w.witness.Promised() > promised {
		out.Promise(m.ballotNumbering.toNumber(msg.Ballot), sim.NoNumber)
	}
	for _, v := range w.untracedVotes {
		out.Accept(m.ballotNumbering.toNumber(v.ballot), int64(v.slot), v.value)
	}

	if m.observer != nil {
		m.unreportedWitnessSteps.pending = append(m.unreportedWitnessSteps.pending,
			witnessOutput{
				w.storedRecords,
				w.lastWriteLSN,
				w.voteRecords,
				w.witness.Promised(),
				answers,
			})
	}

	w.storageDirty = false
	w.untracedVotes = w.untracedVotes[:0]
	w.voteRecords = nil

	for len(answers) > 0 {
		n, err := paxos.DecodeMessage(answers, &msg, m.decodedEntries[:])
		if err != nil {
			panic("protocols: cannot decode a reply from the witness: " + err.Error())
		}
		m.invariantChecker.SentByWitness(m.diskIDs[m.self], &msg)
		m.send(out, &msg)
		answers = answers[n:]
	}

	m.reportViolation(out)
}

// Rows implements sim.Process.
func (w *witnessServer) Rows(cells []sim.Cell) {
	promised := w.messageSender.ballotNumbering.toNumber(w.witness.Promised())
	cells[replicaDisplayRowPromised] = sim.NumberCell(promised)
}

// AppendState implements sim.Process.
func (w *witnessServer) AppendState(dst []byte) []byte {
	return append(w.witness.AppendState(dst), w.storedRecords...)
}
