package peer

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"net/url"
	"sync/atomic"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/frame"
	"github.com/synodlab/synod/native/internal/engine/member"
	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/wire"
)

// witnessConn is this node's connection to the cluster's witness, a voter that has no state
// machine. The core decides when to use the witness.
type witnessConn struct {
	node      paxos.NodeID // 0: there is none
	url       string
	link      base.WitnessLink
	stop      func()
	diskID    paxos.DiskID     // the connected disk; zero if there is none
	condition health.Condition // why it cannot be used
	inFlight  inFlightProposals

	// The connection's goroutine and the event loop both use these fields.
	configEntry   atomic.Pointer[paxos.Member] // the witness's entry in the configuration
	firstKeptSlot atomic.Uint64                // the witness has forgotten votes below this slot
}

// WitnessConfig returns the settings for connecting to the witness at url.
func WitnessConfig(c *base.Config, url string, g *paxos.Genesis) wire.WitnessConfig {
	head := g.AppendTo(binary.LittleEndian.AppendUint64(nil, uint64(c.Election)))
	return wire.WitnessConfig{
		URL:     url,
		Secret:  c.WitnessSecret,
		Head:    head,
		TLS:     witnessTLS(c.PeerTLS, url),
		Timeout: c.LinkTimeout(),
	}
}

// witnessTLS returns a TLS configuration that accepts a certificate for the witness's host if it is
// signed by a public CA, as Cloudflare's is, or by the cluster's CA.
func witnessTLS(peers *tls.Config, address string) *tls.Config {
	target, err := url.Parse(address)
	if err != nil || peers == nil || peers.VerifyConnection == nil {
		return nil
	}
	return &tls.Config{
		MinVersion:         peers.MinVersion,
		InsecureSkipVerify: true, // verified below
		VerifyConnection: func(c tls.ConnectionState) error {
			leaf := c.PeerCertificates[0]
			between := x509.NewCertPool()
			if err := leaf.VerifyHostname(target.Hostname()); err != nil {
				return err
			}
			for _, cert := range c.PeerCertificates[1:] {
				between.AddCert(cert)
			}
			if _, err := leaf.Verify(x509.VerifyOptions{Intermediates: between}); err == nil {
				return nil
			}
			return peers.VerifyConnection(c)
		},
	}
}

// WitnessVoter returns the configuration entry of node id if it is a witness in the current or the
// newest configuration. Otherwise it returns the zero Member.
func (p *Peers) WitnessVoter(id paxos.NodeID) paxos.Member {
	for _, m := range [...]paxos.Members{p.core.Era().Members, p.core.Members()} {
		if m.Witnesses().Has(id) {
			return m.Member(id)
		}
	}
	return paxos.Member{}
}

// A Receiver hands a frame to the loop as if a peer had sent it. Any goroutine may call it.
type Receiver func(from paxos.NodeID, life paxos.Life, frame []byte)

// Witness returns the number and the address of the witness that is dialed, or 0 and "".
func (p *Peers) Witness() (paxos.NodeID, string) { return p.witness.node, p.witness.url }

// WitnessCondition says why the witness cannot be used, if it cannot.
func (p *Peers) WitnessCondition() health.Condition { return p.witness.condition }

// CloseWitness ends the connection to the witness, if there is one.
func (p *Peers) CloseWitness() {
	if p.witness.node != 0 {
		p.witness.stop()
	}
}

// UpdateWitness connects to the cluster's witness, and records the state of that connection. It
// finds the witness's URL in memo, the replicated string that lists announced members.
func (p *Peers) UpdateWitness(memo string, g *paxos.Genesis, receive Receiver) {
	all := member.ParsePlans(memo)
	id, url := all.Witness()
	if p.duplicateDiskReason != "" {
		// A copied data directory must not form a quorum with the witness.
		id = 0
		url = ""
	}

	w := p.witness
	if id != w.node || url != w.url {
		p.CloseWitness()
		w = &witnessConn{node: id, url: url}
		p.witness = w
	}
	if id == 0 {
		return
	}

	voter := p.WitnessVoter(id)
	w.configEntry.Store(&voter)
	if w.link == nil {
		p.dialWitness(w, g, receive)
	}

	disk, err := w.link.Status()
	w.diskID = disk
	if w.diskID.IsWitness() {
		p.peerInfo.OnHello(id, disk, p.loopTurn.Now)
	}

	was := w.condition.Name
	w.condition = p.diagnoseWitness(w, err)
	if w.condition.Name != "" && was == "" {
		p.cfg.Logger.Warn(w.condition.String())
	}
}

// SingleCopies returns how many chosen slots may exist only on this node's disk. In a cluster of
// two nodes and a witness, these are the slots that the other node lacks and the witness has
// already discarded.
func (p *Peers) SingleCopies() paxos.Slot {
	w := p.witness
	if w.node == 0 || w.configEntry.Load().Life == 0 {
		return 0
	}
	members := p.core.Members()
	forgotten := paxos.Slot(max(w.firstKeptSlot.Load(), 1) - 1)
	other := (members.Voters() &^ members.Witnesses()).Without(p.cfg.Node).Next(0)
	if other == paxos.NoNode {
		return 0
	}
	if w.diskID.IsWitness() && w.diskID != w.configEntry.Load().Disk && !p.Connected().Has(other) {
		forgotten = paxos.Forever // the witness has lost its storage
	}
	last := min(forgotten, p.core.Prefix())
	return last - min(p.peerInfo.Nodes[other].Prefix, last)
}

func (p *Peers) diagnoseWitness(w *witnessConn, err error) health.Condition {
	voter := w.configEntry.Load()
	lacks := uint64(p.core.Prefix()) + 1
	switch kept := w.firstKeptSlot.Load(); {
	case wire.WitnessRefused(err):
		return health.WitnessUnusable.Saying("witness %d cannot vote: %v", w.node, err)
	case err != nil:
		return health.WitnessUnusable.Saying("witness %d is unreachable: %v", w.node, err)
	case voter.Life != 0 && w.diskID.IsWitness() && w.diskID != voter.Disk:
		return health.WitnessUnusable.Saying("witness %d has lost its storage and can no longer vote",
			w.node).Advising(
			"while both nodes are up, remove it and add it again with `synod member add NODE --witness URL`")
	case lacks < kept:
		return health.WitnessUnusable.Saying(
			"node %d is waiting for the other machine: it lacks slots %d to %d, and witness %d keeps only later ones",
			p.cfg.Node, lacks, kept-1, w.node).Advising("bring that machine back")
	}
	return health.Condition{}
}

func (p *Peers) dialWitness(w *witnessConn, g *paxos.Genesis, receive Receiver) {
	cfg := WitnessConfig(p.cfg, w.url, g)
	tag := p.clusterTag
	arena := make([]paxos.Entry, max(g.Limits.BatchEntries, 1))
	received := p.loopTurn.Random.Uint32() // keeps message numbers in traces distinct

	cfg.Receive = func(disk [16]byte, b []byte) {
		voter := w.configEntry.Load()
		if voter.Life == 0 || voter.Disk != disk {
			return // a wiped witness has forgotten its promises, so ignore its votes (B-11)
		}

		for len(b) > 0 {
			var m paxos.Message
			n, err := paxos.DecodeMessage(b, &m, arena)
			if err != nil {
				return
			}
			b = b[n:]
			m.Life = voter.Life
			if m.Kind == paxos.Beat {
				w.firstKeptSlot.Store(uint64(m.Span.Lo))
			}

			received++
			number := frame.MessageNumber(w.node, received)
			receive(w.node, m.Life, frame.AppendMessage(nil, tag, number, &m))
		}
	}

	w.link = p.cfg.Env.NewWitness(cfg)
	w.stop = w.link.Connect()
}

// SendWitness sends a message to the witness.
func (p *Peers) SendWitness(m *paxos.Message) {
	if m.Kind == paxos.Chosen {
		// Do not tell the witness that slots are chosen. Every message costs it a write, and the
		// next message carries the same information.
		return
	}
	if p.witness.inFlight.isDuplicate(p.loopTurn.Now, &p.linkLoads[m.To], m) {
		return
	}
	p.buf = paxos.AppendMessage(p.buf[:0], m)
	// Send only heartbeats and read confirmations with high priority. Prepare and Fetch messages
	// are small too, but their large replies would delay the replies to heartbeats.
	if m.Kind == paxos.Beat || m.Kind == paxos.Read {
		p.witness.link.SendUrgent(p.buf)
	} else {
		p.witness.link.Send(p.buf)
	}
}

// fillMemberInfo fills in the witness-specific fields of m.
func (w *witnessConn) fillMemberInfo(m *Member) {
	m.Witness = true
	m.PeerAddress = w.url
	m.Note = w.condition.String()
	// The addresses are left over from an earlier node with this number.
	m.HTTPAddress = ""
	m.ClientURLs = nil
	m.Up = w.diskID.IsWitness() && w.diskID == paxos.DiskID(m.Disk)
	m.Behind = -1
}

// Compose calls member.Cluster.Compose with this node's view of the cluster.
func (p *Peers) Compose(now paxos.Time, c *member.Change) (paxos.Members, member.Refusal, error) {
	cluster := member.Cluster{
		Core:      p.core,
		Peers:     p.peerInfo,
		Connected: p.connectedWithKnownDisk() &^ p.excludedPeers,
		Replicas:  p.connectedReplicas(),
		Election:  paxos.Time(p.cfg.Election),
		Window:    paxos.Slot(p.cfg.Limits.Window),
	}
	if w := p.witness; w.diskID.IsWitness() {
		cluster.Connected = cluster.Connected.With(w.node)
	} else if c.Node == w.node && c.Op != member.Remove {
		why := cmp.Or(w.condition.String(), "the witness is being dialed")
		return paxos.Members{}, member.Refusal{Why: why}, nil
	}
	return cluster.Compose(now, c)
}
