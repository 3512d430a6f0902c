package node

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/wire"
)

// witness is this node's way to the witness that the plans name. The replica decides when to use
// it.
type witness struct {
	node    paxos.NodeID // 0: there is none
	url     string
	link    *wire.Witness
	stop    context.CancelFunc
	disk    paxos.DiskID // that is connected; zero if none is
	trouble string

	// The connection shares these with the loop.
	voter     atomic.Pointer[paxos.Member] // as the configuration names it
	firstKept atomic.Uint64                // the witness has forgotten votes below this slot
}

// minSecretBytes is the least that the Worker takes.
const minSecretBytes = 16

// witnessSecret reads the secret. No error holds any of it.
func (c *Config) witnessSecret() (string, error) {
	if c.WitnessSecretFile == "" {
		return "", fmt.Errorf("node %d was started without --witness-secret-file", c.Node)
	}
	b, err := os.ReadFile(c.WitnessSecretFile)
	if err != nil {
		return "", fmt.Errorf("--witness-secret-file cannot be read: %w", errors.Unwrap(err))
	}
	secret := strings.TrimSpace(string(b))
	if len(secret) < minSecretBytes ||
		strings.ContainsFunc(secret, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return "", fmt.Errorf("--witness-secret-file: one word of at least %d ASCII characters "+
			"is expected in it", minSecretBytes)
	}
	return secret, nil
}

func (c *Config) witnessConfig(url string, g *paxos.Genesis) wire.WitnessConfig {
	head := g.AppendTo(binary.LittleEndian.AppendUint64(nil, uint64(c.Election)))
	return wire.WitnessConfig{URL: url, Secret: c.witnessSecret, Head: head}
}

// witnessVoter returns node id as a witness that votes or soon will; its life is 0 if it is none.
func (p *peers) witnessVoter(id paxos.NodeID) paxos.Member {
	for _, m := range [...]paxos.Members{p.replica.Era().Members, p.replica.Members()} {
		if m.Witnesses().Has(id) {
			return m.Member(id)
		}
	}
	return paxos.Member{}
}

// updateWitness dials the witness that the plans name, and notes how it is.
func (l *loop) updateWitness() {
	all := parsePlans(l.machine.memo())
	id, url := all.witness()
	if l.reporter.duplicate != "" {
		id, url = 0, "" // with the witness, a copy of a data directory would have a quorum
	}
	w := l.peers.witness
	if id != w.node || url != w.url {
		if w.node != 0 {
			w.stop()
		}
		w = &witness{node: id, url: url}
		l.peers.witness = w
	}
	if id == 0 {
		return
	}
	voter := l.peers.witnessVoter(id)
	w.voter.Store(&voter)
	if w.link == nil {
		l.dialWitness(w)
	}
	disk, err := w.link.Status()
	if w.disk = disk; w.disk.IsWitness() {
		l.peers.known.Met(id, disk, l.clock.now())
	}
	was := w.trouble
	if w.trouble = l.witnessTrouble(w, err); w.trouble != "" && was == "" {
		l.cfg.Logger.Warn(w.trouble)
	}
}

func (l *loop) witnessTrouble(w *witness, err error) string {
	voter, lacks := w.voter.Load(), uint64(l.replica.Prefix())+1
	switch kept := w.firstKept.Load(); {
	case err != nil:
		return fmt.Sprintf("witness %d is not reached: %v", w.node, err)
	case voter.Life != 0 && w.disk.IsWitness() && w.disk != voter.Disk:
		return fmt.Sprintf("witness %d has lost its storage, and with it its vote: remove it, "+
			"and add it again", w.node)
	case lacks < kept:
		return fmt.Sprintf("node %d waits for the other machine: it lacks slots %d to %d, and "+
			"witness %d keeps only later ones", l.cfg.Node, lacks, kept-1, w.node)
	}
	return ""
}

func (l *loop) dialWitness(w *witness) {
	cfg, tag := l.cfg.witnessConfig(w.url, l.founding.genesis), l.peers.tag
	arena := make([]paxos.Entry, len(l.arena))
	received := uint32(random()) // a trace tells messages apart by their numbers
	cfg.Receive = func(disk [16]byte, b []byte) {
		voter := w.voter.Load()
		if voter.Life == 0 || voter.Disk != disk {
			return // storage that was wiped would promise again what it has forgotten (B-11)
		}
		defer l.inbox.wakeLoop()
		for len(b) > 0 {
			var m paxos.Message
			n, err := paxos.DecodeMessage(b, &m, arena)
			if err != nil {
				return
			}
			if b, m.Life = b[n:], voter.Life; m.Kind == paxos.Beat {
				w.firstKept.Store(uint64(m.Span.Lo))
			}
			received++
			f := frame.AppendMessage(nil, tag, messageNumber(w.node, received), &m)
			l.inbox.receive(uint8(w.node), uint16(m.Life), f)
		}
	}
	w.link = wire.NewWitness(cfg)
	w.stop = l.background(w.link.Run)
}

// sendWitness gives a message to the witness.
func (p *peers) sendWitness(m *paxos.Message) {
	if m.Kind == paxos.Chosen {
		return // the next message tells it as well, and each costs a write there
	}
	p.buf = paxos.AppendMessage(p.buf[:0], m)
	p.witness.link.Send(p.buf)
}

// describe fills in what is known of the witness as a member.
func (w *witness) describe(m *Member) {
	m.Witness, m.PeerAddress, m.Note = true, w.url, w.trouble
	m.HTTPAddress, m.ClientURLs = "", nil // of a machine that had its number
	m.Up, m.Behind = w.disk.IsWitness() && w.disk == paxos.DiskID(m.Disk), -1
}
