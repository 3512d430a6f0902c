package wire

import (
	"crypto/x509"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
)

const (
	// Version is the newest version of the handshake that this package speaks.
	Version = 3
	// firstVersion is the version that every node speaks.
	firstVersion = 2

	helloMagic = "SYNH"
	helloFixed = 72
	// maxNameBytes bounds each of the two texts.
	maxNameBytes = 255
	// maxHelloBytes leaves room for fields that later versions add.
	maxHelloBytes = 8 << 10
)

// protocols are the WebSocket subprotocols that stand for versions of the handshake, the newest
// first. A node of the first version names none and takes none, so both ends know which version to
// speak before either has said a word of it.
var protocols = []string{"synod.3"}

// versionOf returns the version of the handshake that a subprotocol stands for.
func versionOf(protocol string) uint16 {
	if protocol == protocols[0] {
		return Version
	}
	return firstVersion
}

// Purpose is what a connection is for.
type Purpose uint8

const (
	ForAll    Purpose = iota // both lanes: nodes of version 2 have one connection
	ForUrgent                // the lane Urgent
	ForBulk                  // the lane Bulk
)

// carries reports whether a lane's messages go over a connection of this purpose.
func (p Purpose) carries(l Lane) bool {
	return p == ForAll || p == ForUrgent && l == Urgent || p == ForBulk && l == Bulk
}

// Hello is what each end says first: who it is and of which cluster.
type Hello struct {
	Cluster   string   // its name, at most 255 bytes
	ClusterID [32]byte // zero before genesis
	Node      uint8
	Life      uint16   // number of the node's disk
	Disk      [16]byte // id of the node's disk
	Alpha     uint32
	Limits    uint64 // digest of the limits that all nodes must share
	Address   string // host:port where the node is dialed, at most 255 bytes; empty if nowhere

	// Version is that of the handshake. Peers sets it, and Purpose; 0 is written as 2. The fields
	// below are sent from version 3 on, and zero before.
	Version     uint16
	Incarnation uint64 // drawn at each start of the node
	Level       uint16 // what the node can do: the cluster uses what all can
	Purpose     Purpose
	// Messages is the revision of the messages that the node understands, which is its caller's
	// business. It is 0 for nodes that do not send this field.
	Messages uint8
	// Writers are the last processes that wrote the log of this disk, the oldest first, this one
	// included. Those behind them are zero, and all are if it does not know.
	Writers [MaxWriters]Writer

	// Certificate is that with which the sender came, verified; nil without TLS. Peers sets it, and
	// it is not sent here.
	Certificate *x509.Certificate
}

// MaxWriters bounds the processes that a node tells of.
const MaxWriters = 16

// A Writer is a process that wrote a log: all records after one, up to where the next writer began.
type Writer struct {
	Incarnation uint64 // not 0
	After       uint64
}

// The fields of version 3. A node must work with peers that do not send them, or pass over them.
const (
	fieldIncarnation = 1 // 8 bytes
	fieldLevel       = 2 // 2 bytes
	fieldPurpose     = 3 // 1 byte
	fieldWriters     = 4 // 16 bytes each
	fieldMessages    = 5 // 1 byte

	fieldHead   = 4
	writerBytes = 16
)

// errHello is wrapped by every error of DecodeHello.
var errHello = errors.New("wire: not a hello")

// AppendTo appends the encoding of h, less than 1 KiB, to dst. Longer texts are cut.
func (h *Hello) AppendTo(dst []byte) []byte {
	le := binary.LittleEndian
	name, address := shorten(h.Cluster, maxNameBytes), shorten(h.Address, maxNameBytes)
	version := max(h.Version, firstVersion)
	dst = append(dst, helloMagic...)
	dst = le.AppendUint16(dst, version)
	dst = le.AppendUint16(dst, h.Life)
	dst = append(dst, h.Node, uint8(len(name)), uint8(len(address)), 0)
	dst = le.AppendUint32(dst, h.Alpha)
	dst = le.AppendUint64(dst, h.Limits)
	dst = append(dst, h.Disk[:]...)
	dst = append(dst, h.ClusterID[:]...)
	dst = append(append(dst, name...), address...)
	if version == firstVersion {
		return dst // whose readers take nothing behind the texts
	}
	dst = le.AppendUint64(appendField(dst, fieldIncarnation, 8), h.Incarnation)
	dst = le.AppendUint16(appendField(dst, fieldLevel, 2), h.Level)
	dst = append(appendField(dst, fieldPurpose, 1), byte(h.Purpose))
	if h.Messages != 0 {
		dst = append(appendField(dst, fieldMessages, 1), h.Messages)
	}
	count := 0
	for count < MaxWriters && h.Writers[count].Incarnation != 0 {
		count++
	}
	if count == 0 {
		return dst
	}
	dst = appendField(dst, fieldWriters, uint16(count*writerBytes))
	for _, w := range h.Writers[:count] {
		dst = le.AppendUint64(le.AppendUint64(dst, w.Incarnation), w.After)
	}
	return dst
}

func appendField(dst []byte, key, size uint16) []byte {
	return binary.LittleEndian.AppendUint16(binary.LittleEndian.AppendUint16(dst, key), size)
}

// DecodeHello reads what AppendTo writes, and passes over fields that it does not know. It keeps
// nothing of b.
func DecodeHello(b []byte) (Hello, error) {
	if len(b) < 6 || string(b[:4]) != helloMagic {
		return Hello{}, fmt.Errorf("%w: %d bytes that begin with %q", errHello, len(b),
			b[:min(len(b), 4)])
	}
	le := binary.LittleEndian
	version := le.Uint16(b[4:])
	if version < firstVersion || version > Version {
		return Hello{}, fmt.Errorf("%w: version %d of the protocol, this node speaks %d to %d",
			errHello, version, firstVersion, Version)
	}
	if len(b) < helloFixed || len(b) < helloFixed+int(b[9])+int(b[10]) || b[11] != 0 {
		return Hello{}, fmt.Errorf("%w: wrong length %d", errHello, len(b))
	}
	texts := helloFixed + int(b[9])
	fields := texts + int(b[10])
	h := Hello{
		Version:   version,
		Life:      le.Uint16(b[6:]),
		Node:      b[8],
		Alpha:     le.Uint32(b[12:]),
		Limits:    le.Uint64(b[16:]),
		Disk:      [16]byte(b[24:]),
		ClusterID: [32]byte(b[40:]),
		Cluster:   string(b[helloFixed:texts]),
		Address:   string(b[texts:fields]),
	}
	if version == firstVersion && len(b) > fields || !h.decodeFields(b[fields:]) {
		return Hello{}, fmt.Errorf("%w: wrong length %d", errHello, len(b))
	}
	return h, nil
}

// decodeFields reports whether b is fields and nothing else.
func (h *Hello) decodeFields(b []byte) bool {
	le := binary.LittleEndian
	for len(b) > 0 {
		if len(b) < fieldHead || len(b) < fieldHead+int(le.Uint16(b[2:])) {
			return false
		}
		key, value := le.Uint16(b), b[fieldHead:fieldHead+int(le.Uint16(b[2:]))]
		switch {
		case key == fieldIncarnation && len(value) == 8:
			h.Incarnation = le.Uint64(value)
		case key == fieldLevel && len(value) == 2:
			h.Level = le.Uint16(value)
		case key == fieldPurpose && len(value) == 1 && Purpose(value[0]) <= ForBulk:
			h.Purpose = Purpose(value[0])
		case key == fieldWriters && h.decodeWriters(value):
		case key == fieldMessages && len(value) == 1:
			h.Messages = value[0]
		case key <= fieldMessages:
			return false
		}
		b = b[fieldHead+len(value):]
	}
	return true
}

// decodeWriters reports whether b is a list of writers, each of which began where the one before
// had come to, or later.
func (h *Hello) decodeWriters(b []byte) bool {
	if len(b) == 0 || len(b)%writerBytes != 0 || len(b) > MaxWriters*writerBytes {
		return false
	}
	h.Writers = [MaxWriters]Writer{}
	after := uint64(0)
	for i := range len(b) / writerBytes {
		w := Writer{binary.LittleEndian.Uint64(b[i*writerBytes:]),
			binary.LittleEndian.Uint64(b[i*writerBytes+8:])}
		if w.Incarnation == 0 || w.After < after {
			return false
		}
		h.Writers[i], after = w, w.After
	}
	return true
}

// Check returns why the node of mine cannot work with the node of theirs: another cluster, other
// limits, or the same number. A cluster id that one end does not know yet fits any.
func (mine *Hello) Check(theirs *Hello) error {
	var none [32]byte
	switch {
	case theirs.Cluster != mine.Cluster:
		return fmt.Errorf("cluster name %q, expected %q", theirs.Cluster, mine.Cluster)
	case theirs.ClusterID != mine.ClusterID && theirs.ClusterID != none && mine.ClusterID != none:
		return fmt.Errorf("cluster id %s, expected %s: another cluster of that name, founded or "+
			"restored by itself", shortID(theirs.ClusterID), shortID(mine.ClusterID))
	case theirs.Alpha != mine.Alpha:
		return fmt.Errorf("window (alpha) %d, expected %d", theirs.Alpha, mine.Alpha)
	case theirs.Limits != mine.Limits:
		return fmt.Errorf("limits %016x, expected %016x", theirs.Limits, mine.Limits)
	case theirs.Node == mine.Node:
		return fmt.Errorf("duplicate node: node %d is this one", mine.Node)
	}
	return nil
}

func shortID(id [32]byte) string { return hex.EncodeToString(id[:8]) }
