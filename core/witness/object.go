// Package witness is a supporting package that serves a paxos.Witness to the nodes of a cluster.
// Both the Durable Object in wasm/witness and the `synod witness` command use it, and provide it
// with storage and a connection.
//
// To run your own state machine with a witness, use [github.com/synodlab/synod/native/rsm].
//
// Each WebSocket message is self-contained, because the object may have been suspended or wiped
// since the previous one. Numbers are little-endian, and sizes are given in bytes. The genesis and
// the messages use the encodings of package paxos.
//
//	request   version 1 (1), election timeout in ns (8), genesis, any number of messages
//	reply     version 1 (1), disk ID (16), one message, or none if the request had none
//	row 0     version 1 (1), disk ID (16), cluster ID (16)
//	row s+1   row s of paxos.WitnessStorage
package witness

import (
	"encoding/binary"
	"errors"

	"github.com/synodlab/synod/core/paxos"
)

const (
	formatVersion = 1
	// maxStoredVoteBytes limits the total size of the votes in storage.
	maxStoredVoteBytes = 64 << 20
	// maxEntryBytes ensures that an entry fits in one storage row of a Cloudflare Durable Object.
	// maxUndecidedSlots limits the number of undecided log slots, so that they fit in the object's
	// memory.
	maxEntryBytes     = 1_900_000
	maxUndecidedSlots = 1 << 16
	// maxSlot keeps row keys within the range of integers that JavaScript represents exactly.
	maxSlot = 1 << 52

	replyHeaderBytes = 1 + 16
)

var (
	errMalformedRequest  = errors.New("the request is malformed or does not use protocol version 1")
	errLimitsTooLarge    = errors.New("the limits of this cluster are too large for a witness")
	errWrongCluster      = errors.New("this witness belongs to another cluster: use another name")
	errUnreadableStorage = errors.New(
		"the witness's storage is damaged or was written by a newer version")
)

// An Object is a witness for one cluster. It belongs to the first cluster that sends it a request.
type Object struct {
	storage        paxos.WitnessStorage
	sendReply      func(answer []byte)
	randomUint64   func() uint64
	identityRecord []byte // row 0
	witness        *paxos.Witness
	entryBuffer    []paxos.Entry
	replyBuffer    []byte
}

// New returns the Object whose state is stored in table. The Object passes each reply to send,
// which must copy it and hold it back until all writes of the same Step are durable.
func New(table paxos.WitnessStorage, random func() uint64, send func(answer []byte)) *Object {
	return &Object{storage: table, randomUint64: random, sendReply: send}
}

// Step handles one request. If it returns an error, the caller must discard the Object, roll back
// the writes of this call, and drop its replies.
func (o *Object) Step(now paxos.Time, b []byte) error {
	if len(b) < 9 || b[0] != formatVersion {
		return errMalformedRequest
	}
	election := paxos.Time(binary.LittleEndian.Uint64(b[1:]))
	var g paxos.Genesis
	n, err := paxos.DecodeGenesis(b[9:], &g)
	if err != nil {
		return errMalformedRequest
	}

	if err := o.openWitness(&g); err != nil {
		return err
	}

	head := o.identityRecord[:replyHeaderBytes]
	b = b[9+n:]
	if len(b) == 0 {
		// A request without messages is a health probe. It writes a row, because a witness that
		// cannot write cannot vote either.
		o.storage.Put(0, o.identityRecord)
		o.sendReply(head)
	}

	for ; len(b) > 0; b = b[n:] {
		var m paxos.Message
		if n, err = paxos.DecodeMessage(b, &m, o.entryBuffer); err != nil || m.Chosen > maxSlot {
			return errMalformedRequest
		}
		o.witness.Step(now, election, &m, func(answer *paxos.Message) {
			o.replyBuffer = paxos.AppendMessage(append(o.replyBuffer[:0], head...), answer)
			o.sendReply(o.replyBuffer)
		})
	}

	return nil
}

// openWitness checks that the storage belongs to the cluster whose initial configuration is g. It
// then loads the witness, unless it is already loaded.
func (o *Object) openWitness(g *paxos.Genesis) (err error) {
	l, id := g.Limits, g.ID()
	if 4*l.WindowBytes > maxStoredVoteBytes || l.EntryBytes > maxEntryBytes ||
		l.Window > maxUndecidedSlots {
		return errLimitsTooLarge
	}

	if o.identityRecord == nil {
		at, row := o.storage.Next(0)
		if row == nil {
			// The storage is empty, so it may have been wiped and lost earlier promises. Take a new
			// disk ID, so that this witness does not count as a voter until a membership change
			// adds it (B-11).
			disk := paxos.WitnessDisk(o.randomUint64())
			row = append(append([]byte{formatVersion}, disk[:]...), id[:]...)
			o.storage.Put(0, row)
		} else if at != 0 || len(row) != replyHeaderBytes+len(id) || row[0] != formatVersion {
			return errUnreadableStorage
		}
		o.identityRecord = append(o.identityRecord, row...)
	}

	if paxos.ClusterID(o.identityRecord[replyHeaderBytes:]) != id {
		return errWrongCluster
	}

	if o.witness == nil {
		o.entryBuffer = make([]paxos.Entry, l.BatchEntries)
		o.witness, err = paxos.OpenWitness(l, maxStoredVoteBytes, offsetKeyStorage{o.storage})
	}
	return err
}

// offsetKeyStorage is the storage that the paxos.Witness sees. It shifts every key by one, because
// row 0 of the underlying table holds the Object's identity.
type offsetKeyStorage struct{ underlying paxos.WitnessStorage }

// Next implements paxos.WitnessStorage.
func (o offsetKeyStorage) Next(s paxos.Slot) (paxos.Slot, []byte) {
	at, row := o.underlying.Next(s + 1)
	return at - 1, row
}

// Put implements paxos.WitnessStorage.
func (o offsetKeyStorage) Put(s paxos.Slot, row []byte) { o.underlying.Put(s+1, row) }
