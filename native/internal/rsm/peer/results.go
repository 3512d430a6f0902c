package peer

import (
	"encoding/binary"
	"fmt"
	"log/slog"

	"github.com/synodlab/synod/core/paxos"
)

const (
	// resultSlots is the number of recent slots whose digests a node remembers.
	resultSlots = 1 << 16
	// resultsPerNote is the number of digests in a full note.
	resultsPerNote = 1 << 12

	resultsFormat = 1
	resultsHead   = 1 + 8 + 8
)

// Results finds the slot in which two machines first returned different results. Each node sends
// its peers a digest of every result. The node that executed a slot first therefore has both
// digests, and tells the other one if they differ. Results only reports; see HashChecker for the
// comparison that takes a node out of service.
//
// The digests travel in frames of kind Note, which package rsm of release 0.3 ignores. A note holds
// its format (1), the first slot known to differ from the receiver or 0 (8), the slot of the first
// digest (8), and a digest for each slot from there on (4), which is 0 if there was no result.
type Results struct {
	node   paxos.NodeID
	logger *slog.Logger

	digests     []uint32   // a ring buffer; nil until a result has a digest
	first, next paxos.Slot // the range of slots in digests
	sentUpTo    paxos.Slot // the value of next at the last call of Send
	peers       [paxos.MaxNodes]comparison
}

type comparison struct {
	process           uint64
	unsent            paxos.Slot
	ownDiff, peerDiff paxos.Slot // the first difference that this node and the peer have seen, or 0
}

func (c *comparison) slot() paxos.Slot {
	if c.ownDiff == 0 || c.peerDiff != 0 && c.peerDiff < c.ownDiff {
		return c.peerDiff
	}
	return c.ownDiff
}

// NewResults returns the Results of a node.
func NewResults(node paxos.NodeID, logger *slog.Logger) *Results {
	return &Results{node: node, logger: logger}
}

// Executed records the digest of a slot's result.
func (k *Results) Executed(slot paxos.Slot, digest uint32) {
	if k.digests == nil {
		if digest == 0 {
			return
		}
		k.digests = make([]uint32, resultSlots)
	}
	if slot != k.next {
		k.first = slot // a snapshot skipped the slots in between
	}
	k.digests[slot%resultSlots], k.next = digest, slot+1
	if k.next-k.first > resultSlots {
		k.first++
	}
}

// OnHello notes the process that a peer runs. A new process may have computed new results.
func (k *Results) OnHello(id paxos.NodeID, process uint64) {
	if k.peers[id].process != process {
		k.peers[id] = comparison{process: process}
	}
}

// Due reports whether a full note is waiting, so that Send should be called ahead of its period.
func (k *Results) Due() bool { return k.next >= k.sentUpTo+resultsPerNote }

// Send sends the given peers the digests that they have not been sent yet.
func (k *Results) Send(up paxos.NodeSet, send func(to paxos.NodeID, note []byte)) {
	k.sentUpTo = k.next
	le := binary.LittleEndian
	for id := up.Next(0); id != paxos.NoNode && k.digests != nil; id = up.Next(id + 1) {
		c := &k.peers[id]
		lo := min(max(c.unsent, k.first), k.next)
		c.unsent = min(k.next, lo+2*resultsPerNote) // a peer that was away catches up gradually
		if lo == c.unsent && c.ownDiff == 0 {
			continue
		}
		note := append(make([]byte, 0, resultsHead+4*(c.unsent-lo)), resultsFormat)
		note = le.AppendUint64(le.AppendUint64(note, uint64(c.ownDiff)), uint64(lo))
		for s := lo; s < c.unsent; s++ {
			note = le.AppendUint32(note, k.digests[s%resultSlots])
		}
		send(id, note)
	}
}

// OnNote compares a peer's digests with this node's. It ignores a note of another format.
func (k *Results) OnNote(from paxos.NodeID, note []byte) {
	if len(note) < resultsHead || note[0] != resultsFormat {
		return
	}
	le, c := binary.LittleEndian, &k.peers[from]
	known := c.slot()
	c.peerDiff = paxos.Slot(le.Uint64(note[1:]))
	s := paxos.Slot(le.Uint64(note[9:]))
	for b := note[resultsHead:]; len(b) >= 4 && s < k.next && c.ownDiff == 0; b, s = b[4:], s+1 {
		own, other := k.digests[s%resultSlots], le.Uint32(b)
		if s >= k.first && own != other && own != 0 && other != 0 {
			c.ownDiff = s
		}
	}
	if c.slot() != known && c.slot() != 0 {
		k.logger.Warn(k.trouble(from))
	}
}

// Troubles returns a health message for each peer whose results have differed.
func (k *Results) Troubles() (out []string) {
	for id := range paxos.NodeID(paxos.MaxNodes) {
		if k.peers[id].slot() != 0 {
			out = append(out, k.trouble(id))
		}
	}
	return out
}

func (k *Results) trouble(id paxos.NodeID) string {
	return fmt.Sprintf("the results of nodes %d and %d differ in slot %d: Apply is not "+
		"deterministic, or it was changed without a new version", min(id, k.node), max(id, k.node),
		k.peers[id].slot())
}
