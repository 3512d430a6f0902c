// Package witness puts a paxos.Witness behind the requests of nodes. The Durable Object of
// wasm/witness and `synod witness` both run it, and lend it a table and a socket.
//
// Each WebSocket message stands by itself, since the object may have slept or been wiped since the
// one before. Numbers are little-endian; genesis and messages are those of package paxos.
//
//	request   version 1 (1), election timeout in ns (8), genesis, any number of messages
//	answer    version 1 (1), name of the storage (16), a message; none if the request had none
//	row 0     version 1 (1), name of the storage (16), id of the cluster (16)
//	row s+1   row s of paxos.WitnessStorage
package witness

import (
	"encoding/binary"
	"errors"

	"github.com/synodlab/synod/core/paxos"
)

const (
	version = 1
	// keepBytes bounds the votes in storage.
	keepBytes = 64 << 20
	// maxEntryBytes fits into a row of a Durable Object, and maxWindow into its memory.
	maxEntryBytes = 1_900_000
	maxWindow     = 1 << 16
	// maxSlot keeps the keys of rows where JavaScript's numbers are exact.
	maxSlot = 1 << 52

	answerHeadBytes = 1 + 16
)

var (
	errRequest = errors.New("a request of version 1 is expected")
	errLimits  = errors.New("the limits of this cluster are too large for a witness")
	errCluster = errors.New("this is the witness of another cluster: use another name")
	errStorage = errors.New("the storage of this witness is damaged, or of a newer version")
)

// An Object is the witness of the first cluster that asked it.
type Object struct {
	table    paxos.WitnessStorage
	send     func(answer []byte)
	random   func() uint64
	identity []byte // row 0
	witness  *paxos.Witness
	arena    []paxos.Entry
	answer   []byte
}

// New returns the object that a table holds. It lends each answer to send, which must hold it back
// until all that the same Step has put into the table is durable.
func New(table paxos.WitnessStorage, random func() uint64, send func(answer []byte)) *Object {
	return &Object{table: table, random: random, send: send}
}

// Step answers a request. After an error the object is of no use, and neither what it wrote nor
// what it sent during this call may last.
func (o *Object) Step(now paxos.Time, b []byte) error {
	if len(b) < 9 || b[0] != version {
		return errRequest
	}
	election := paxos.Time(binary.LittleEndian.Uint64(b[1:]))
	var g paxos.Genesis
	n, err := paxos.DecodeGenesis(b[9:], &g)
	if err != nil {
		return errRequest
	}
	if err := o.open(&g); err != nil {
		return err
	}
	head := o.identity[:answerHeadBytes]
	if b = b[9+n:]; len(b) == 0 {
		// This is a probe. It writes, because storage that refuses that cannot vote either.
		o.table.Put(0, o.identity)
		o.send(head)
	}
	for ; len(b) > 0; b = b[n:] {
		var m paxos.Message
		if n, err = paxos.DecodeMessage(b, &m, o.arena); err != nil || m.Chosen > maxSlot {
			return errRequest
		}
		o.witness.Step(now, election, &m, func(answer *paxos.Message) {
			o.answer = paxos.AppendMessage(append(o.answer[:0], head...), answer)
			o.send(o.answer)
		})
	}
	return nil
}

// open sees that the storage is that of this cluster, and reads it unless that is done.
func (o *Object) open(g *paxos.Genesis) (err error) {
	l, id := g.Limits, g.ID()
	if 4*l.WindowBytes > keepBytes || l.EntryBytes > maxEntryBytes || l.Window > maxWindow {
		return errLimits
	}
	if o.identity == nil {
		at, row := o.table.Next(0)
		if row == nil {
			// Empty storage gets a name that no configuration has (B-11).
			disk := paxos.WitnessDisk(o.random())
			row = append(append([]byte{version}, disk[:]...), id[:]...)
			o.table.Put(0, row)
		} else if at != 0 || len(row) != answerHeadBytes+len(id) || row[0] != version {
			return errStorage
		}
		o.identity = append(o.identity, row...)
	}
	if paxos.ClusterID(o.identity[answerHeadBytes:]) != id {
		return errCluster
	}
	if o.witness == nil {
		o.arena = make([]paxos.Entry, l.BatchEntries)
		o.witness, err = paxos.OpenWitness(l, keepBytes, votes{o.table})
	}
	return err
}

// votes is the table without its first row.
type votes struct{ table paxos.WitnessStorage }

// Next implements paxos.WitnessStorage.
func (o votes) Next(s paxos.Slot) (paxos.Slot, []byte) {
	at, row := o.table.Next(s + 1)
	return at - 1, row
}

// Put implements paxos.WitnessStorage.
func (o votes) Put(s paxos.Slot, row []byte) { o.table.Put(s+1, row) }
