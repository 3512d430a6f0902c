// Package frame holds what nodes say to each other: its format, and nothing of what it leads to.
//
// # Format
//
// Integers are little-endian.
//
//	offset  bytes
//	0       1      kind
//	1       8      first bytes of the cluster id; zero in "about" before genesis
//	9       …      by kind:
//
//	 1 message            number (4), then the message in the encoding of package paxos
//	 2 forward            ballot (8), client (8), seq (8), then the command
//	 3 forward result     client (8), seq (8), fate (1): 1 refused, 2 lost, 3 unknown
//	 4 about              n (1), then n texts, each behind its length (2): the address of the
//	                      HTTP listener, then client URLs
//	 5 read index         process (8), number (8): which slot must a read wait for?
//	 6 read index result  process (8), number (8), slot (8), 1 or 0: ask again
//	 7 ask genesis        nothing
//	 8 genesis            the genesis in the encoding of package paxos
//	 9 addresses          of nodes that are reached or vote, each: node (1), length (2), address
//	10 change             process (8), number (8), op (1), node (1), era (4), prepare (1),
//	                      accept (1), milliseconds to wait (4)
//	11 change result      process (8), number (8), then 0: first slot (8), era (4), members;
//	                      1: a text, why not; 2: nothing, it is not known
//	12 fetch snapshot     slot (8), offset (8) in the file of that snapshot
//	13 snapshot piece     slot (8), size of the file (8), offset (8), bytes; without: an offer
//	14 about absent       what a voter that is down said: as in "about", then node (1)
//	15 holding            process (8), last durable record (8), slot (8), hash of the store after
//	                      that (8), nodes whose stores are the same (2), and another (2); not
//	                      known to nodes that speak version 2 of the handshake
//
// These are sent only to nodes whose handshake names revision 1 or later:
//
//	16 condition          flags (1): 1 its disk lacks space, 2 it wants the machine's note
//	17 note               what the sender's machine tells that of the receiver
//	18 timed forward      milliseconds that the client will still wait (4), then as in "forward";
//	                      0 withdraws the command
//	19 fill               slot (8): the sender cannot vote until every slot up to it is chosen
//	20 removed            slot (8), disk (16): after that slot, the receiver's disk is excluded
//	21 name               node (1), then its name: the sender's, or that of a voter that is down
package frame

import (
	"encoding/binary"
	"errors"
	"time"
	"unicode/utf8"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/member"
)

// A Kind is what a frame is about.
type Kind byte

// The kinds.
const (
	Message Kind = 1 + iota
	Forward
	ForwardResult
	About
	ReadIndex
	ReadIndexResult
	AskGenesis
	Genesis
	Addresses
	Change
	ChangeResult
	FetchSnapshot
	SnapshotPiece
	AboutAbsent
	Holding
	Condition
	Note
	TimedForward
	Fill
	Removed
	Name
	kinds
)

// Revision is the newest revision of the frames.
const Revision = 1

const (
	head = 1 + 8
	// MessageHead is what stands before the message in a frame.
	MessageHead         = head + 4
	forwardHead         = head + 8 + 16
	forwardResultSize   = head + 16 + 1
	readIndexSize       = head + 16
	readIndexResultSize = head + 16 + 8 + 1

	maxTexts = 8
	// MaxTextBytes bounds an address, a URL, and the reason of a refusal.
	MaxTextBytes = 512
)

// A Fate is how a forwarded command ended at the leader, if it did not end well.
type Fate uint8

// The fates.
const (
	Refused Fate = 1 + iota // it was not proposed
	Lost                    // its slot holds another entry
	Unknown                 // cannot be known there
)

// ID names a request: Client is a process, Seq counts its requests.
type ID struct{ Client, Seq uint64 }

// Tag is the part of the cluster id that every frame carries (B-21).
type Tag [8]byte

// TagOf returns the tag of a cluster.
func TagOf(id paxos.ClusterID) Tag { return Tag(id[:8]) }

var (
	le = binary.LittleEndian

	errShort = errors.New("node: frame: it ends before what it announces")
	errKind  = errors.New("node: frame: of no known kind")
	errText  = errors.New("node: frame: a text is too long or not UTF-8")
)

func begin(dst []byte, kind Kind, t Tag) []byte {
	return append(append(dst, byte(kind)), t[:]...)
}

func appendID(dst []byte, id ID) []byte {
	return le.AppendUint64(le.AppendUint64(dst, id.Client), id.Seq)
}

func decodeID(b []byte) ID { return ID{le.Uint64(b), le.Uint64(b[8:])} }

// MessageNumber returns the number of a node's nth message. No other node uses the same numbers.
func MessageNumber(from paxos.NodeID, n uint32) uint32 { return uint32(from)<<28 | n&(1<<28-1) }

// AppendMessage appends a message of the core and its number.
func AppendMessage(dst []byte, t Tag, number uint32, m *paxos.Message) []byte {
	dst = le.AppendUint32(begin(dst, Message, t), number)
	return paxos.AppendMessage(dst, m)
}

// AppendForward appends a command for the node that leads at ballot b, and for no other.
func AppendForward(dst []byte, t Tag, b paxos.Ballot, id ID, command []byte) []byte {
	dst = le.AppendUint64(begin(dst, Forward, t), uint64(b))
	return append(appendID(dst, id), command...)
}

// AppendTimedForward is AppendForward for a command that is to be dropped if it has not been
// proposed within the given time.
func AppendTimedForward(dst []byte, t Tag, left time.Duration, b paxos.Ballot, id ID,
	command []byte) []byte {
	dst = le.AppendUint32(begin(dst, TimedForward, t), uint32(left.Milliseconds()))
	return append(appendID(le.AppendUint64(dst, uint64(b)), id), command...)
}

// Flags are the condition of a node. A receiver ignores those that it does not know.
type Flags uint8

// The flags.
const (
	LacksSpace Flags = 1 << iota
	WantsNote
)

// AppendCondition appends the condition of the sender.
func AppendCondition(dst []byte, t Tag, f Flags) []byte {
	return append(begin(dst, Condition, t), byte(f))
}

// AppendNote appends the note of the sender's machine.
func AppendNote(dst []byte, t Tag, note []byte) []byte {
	return append(begin(dst, Note, t), note...)
}

// AppendFill appends the request that the leader use all slots up to the given one.
func AppendFill(dst []byte, t Tag, to paxos.Slot) []byte {
	return le.AppendUint64(begin(dst, Fill, t), uint64(to))
}

// AppendRemoved appends the news that a disk is excluded in the state after a slot.
func AppendRemoved(dst []byte, t Tag, after paxos.Slot, disk paxos.DiskID) []byte {
	return append(le.AppendUint64(begin(dst, Removed, t), uint64(after)), disk[:]...)
}

// AppendName appends what people call a node.
func AppendName(dst []byte, t Tag, id paxos.NodeID, name string) []byte {
	return append(append(begin(dst, Name, t), byte(id)), name...)
}

// AppendForwardResult appends the fate of a command that was forwarded.
func AppendForwardResult(dst []byte, t Tag, id ID, f Fate) []byte {
	return append(appendID(begin(dst, ForwardResult, t), id), byte(f))
}

// AppendReadIndex appends the question which slot a read must wait for.
func AppendReadIndex(dst []byte, t Tag, id ID) []byte {
	return appendID(begin(dst, ReadIndex, t), id)
}

// AppendReadIndexResult appends its answer: the slot, or that it must be asked again.
func AppendReadIndexResult(dst []byte, t Tag, id ID, index paxos.Slot, taken bool) []byte {
	dst = le.AppendUint64(appendID(begin(dst, ReadIndexResult, t), id), uint64(index))
	if taken {
		return append(dst, 1)
	}
	return append(dst, 0)
}

// AppendAbout appends where a node serves people and clients.
func AppendAbout(dst []byte, t Tag, texts []string) []byte {
	return appendTexts(begin(dst, About, t), texts)
}

// AppendAboutAbsent appends what a node that is down said about itself, for nodes that never met
// it.
func AppendAboutAbsent(dst []byte, t Tag, id paxos.NodeID, texts []string) []byte {
	return append(appendTexts(begin(dst, AboutAbsent, t), texts), byte(id))
}

func appendTexts(dst []byte, texts []string) []byte {
	dst = append(dst, byte(len(texts)))
	for _, s := range texts {
		dst = append(le.AppendUint16(dst, uint16(len(s))), s...)
	}
	return dst
}

// Frame is what came from a peer. Which fields count depends on Kind; bytes point into what was
// decoded.
type Frame struct {
	Kind         Kind
	Tag          Tag
	Number       uint32 // of a message
	Body         []byte // an encoded message, a command, a genesis, addresses, a note or a piece
	Ballot       paxos.Ballot
	ID           ID
	Fate         Fate
	Index        paxos.Slot // that a read must wait for, that ends a fill, or of a removal
	Taken        bool       // Index was confirmed; else the leader must be asked again
	Snapshot     paxos.Slot // whose file is meant
	Size         int64      // of that file
	Offset       int64      // in it
	Change       member.Change
	ChangeResult Result
	HTTPAddress  string
	ClientURLs   []string
	Absent       paxos.NodeID // the node that they belong to, if not to the sender
	Holds        Holds
	Flags        Flags
	TimeLeft     time.Duration // of a timed forward
}

// Decode judges what came from a peer. Only what the functions above append is accepted; the
// message in a frame is for the core's decoder to judge.
func Decode(b []byte) (f Frame, err error) {
	if len(b) < head {
		return f, errShort
	}
	f.Kind, f.Tag = Kind(b[0]), Tag(b[1:])
	switch {
	case f.Kind == Message && len(b) > MessageHead:
		f.Number, f.Body = le.Uint32(b[head:]), b[MessageHead:]
	case f.Kind == Forward && len(b) >= forwardHead:
		f.Ballot = paxos.Ballot(le.Uint64(b[head:]))
		f.ID, f.Body = decodeID(b[head+8:]), b[forwardHead:]
	case f.Kind == TimedForward && len(b) >= forwardHead+4:
		f.TimeLeft = time.Duration(le.Uint32(b[head:])) * time.Millisecond
		f.Ballot = paxos.Ballot(le.Uint64(b[head+4:]))
		f.ID, f.Body = decodeID(b[head+12:]), b[forwardHead+4:]
	case f.Kind == Fill && len(b) == head+8:
		f.Index = paxos.Slot(le.Uint64(b[head:]))
	case f.Kind == Removed && len(b) == head+8+len(paxos.DiskID{}):
		f.Index, f.Body = paxos.Slot(le.Uint64(b[head:])), b[head+8:]
	case f.Kind == Name && len(b) > head:
		f.Absent, f.Body = paxos.NodeID(b[head]), b[head+1:]
		if f.Absent >= paxos.MaxNodes || len(f.Body) > MaxTextBytes || !utf8.Valid(f.Body) {
			return f, errText
		}
	case f.Kind == Condition && len(b) == head+1:
		f.Flags = Flags(b[head])
	case f.Kind == ForwardResult && len(b) == forwardResultSize:
		f.ID, f.Fate = decodeID(b[head:]), Fate(b[forwardResultSize-1])
		if f.Fate < Refused || f.Fate > Unknown {
			return f, errKind
		}
	case f.Kind == ReadIndex && len(b) == readIndexSize:
		f.ID = decodeID(b[head:])
	case f.Kind == ReadIndexResult && len(b) == readIndexResultSize && b[len(b)-1] <= 1:
		f.ID = decodeID(b[head:])
		f.Index, f.Taken = paxos.Slot(le.Uint64(b[head+16:])), b[len(b)-1] == 1
	case f.Kind == AskGenesis && len(b) == head:
	case f.Kind == Holding && len(b) == holdsSize:
		f.Holds = decodeHolds(b[head:])
	case f.Kind == Genesis || f.Kind == Addresses || f.Kind == Note:
		f.Body = b[head:]
	case f.Kind == FetchSnapshot && len(b) == fetchSize,
		f.Kind == SnapshotPiece && len(b) >= pieceHead:
		return f, f.decodeSnapshot(b[head:])
	case f.Kind == Change:
		return f, f.decodeChange(b)
	case f.Kind == ChangeResult:
		return f, f.decodeChangeResult(b)
	case f.Kind == About:
		return f, f.decodeTexts(b[head:])
	case f.Kind == AboutAbsent && len(b) > head:
		f.Absent = paxos.NodeID(b[len(b)-1])
		if f.Absent == 0 || f.Absent >= paxos.MaxNodes {
			return f, errMembers
		}
		return f, f.decodeTexts(b[head : len(b)-1])
	case f.Kind < Message || f.Kind >= kinds:
		return f, errKind
	default:
		return f, errShort
	}
	return f, nil
}

// decodeTexts reads what appendTexts wrote. People see these texts, so they must be text.
func (f *Frame) decodeTexts(b []byte) error {
	if len(b) == 0 || b[0] == 0 || b[0] > maxTexts {
		return errShort
	}
	count := int(b[0])
	b = b[1:]
	for i := range count {
		if len(b) < 2 {
			return errShort
		}
		n := int(le.Uint16(b))
		if n > len(b)-2 {
			return errShort
		}
		text := string(b[2 : 2+n])
		if n > MaxTextBytes || !utf8.ValidString(text) {
			return errText
		}
		if b = b[2+n:]; i == 0 {
			f.HTTPAddress = text
		} else {
			f.ClientURLs = append(f.ClientURLs, text)
		}
	}
	if len(b) > 0 {
		return errText
	}
	return nil
}
