package protocols

import "github.com/synodlab/synod/core/sim"

// In primaryBackup, a primary orders the operations, sends them to the backups, and answers the
// client. The primary is the lowest-numbered live server. Each server decides on its own which
// servers are live, by pinging all of them when it notices a failure.
//
// The protocol ends up with two primaries if a ping is lost (scenario K-07), delayed (K-08) or
// blocked by a partition (K-09).
//
// With majority=yes, a majority must agree to a new primary (K-11). Any two majorities share a
// server. That server hears from both candidates, rejects the second and raises an alarm.
//
// The protocol comes from Karp's lecture (K-04 to K-12) and Lin's article (L-01) on Paxos.
var primaryBackup = Protocol{
	Name:  "primary-backup",
	Title: "Primary and backups",
	Seeds: []string{"A-K1", "A-K2"},
	Options: []Option{{Name: "majority", Values: []string{"no", "yes"},
		Doc: "whether a majority must agree on the primary"}},
	Kinds: []Kind{requestKind, replyKind,
		{Name: "forward", Words: Words{"forward"}, Fields: []string{"v", "seq"}},
		bareKind("ping"), bareKind("pong"), bareKind("claim"), bareKind("yes"), bareKind("no")},
	Rows:   []Row{rowPrimary, plainRow("alarm"), rowState, rowAnswer},
	Timers: []string{"retry", "wait"},
	Fields: []string{"started"},
	Checks: append([]string{"one-primary"}, orderChecks...),
	Acts:   Executes | Leads,
	To:     "the first server that is not suspected",
	Client: true,
	Open: func(p *sim.Place, o Options) (func(sim.Node) sim.Process, error) {
		servers := p.With(sim.Server)
		if len(servers) == 0 {
			return nil, Error("primary-backup needs servers: servers 0..4")
		}
		majority := o.Word("majority") == "yes"
		return func(n sim.Node) sim.Process {
			if p.Roles[n]&sim.Server == 0 {
				c := newClient(p, servers)
				c.firstTargetOnly = true
				return &tableClient{c, rowBackupAnswer}
			}
			return &backupServer{sequencer: newSequencer(p, n, servers), needsMajority: majority}
		}, nil
	},
}

func bareKind(name string) Kind { return Kind{Name: name, Words: Words{name}} }

const (
	kindOrder uint8 = iota + kindReply + 1
	kindPing
	kindPong
	kindClaim
	kindClaimYes
	kindClaimNo
)

const timerPings = timerRetry + 1

const (
	rowBackupPrimary = iota
	rowBackupAlarm
	rowBackupState
	rowBackupAnswer
	rowBackupMachine
)

// backupServer is one server: the primary or a backup.
type backupServer struct {
	sequencer
	needsMajority   bool // a primary needs the consent of a majority
	suspected       uint64
	pinging         bool   // it waits for pongs
	claiming        bool   // it waits for the consent of the others
	liveNodes       uint64 // set of nodes that answered the pings, and itself
	agreedNodes     uint64 // set of nodes that agreed to it as the primary
	sawTwoPrimaries bool   // it saw two live primaries
}

// Step implements sim.Process.
func (b *backupServer) Step(in *sim.Input, out *sim.Out) string {
	switch in.Kind {
	case sim.Boot:
		b.boot(in.Disk, out)
	case sim.Suspect, sim.Trust:
		b.onDetector(in, out)
	case sim.Fired:
		b.endPings(out)
	case sim.Deliver:
		b.deliver(in.Message, out)
	case sim.Durable:
	default:
		return "servers in this protocol only execute commands from clients"
	}
	return ""
}

// boot makes the lowest-numbered server the primary when the system first starts. A restarted
// server does not know the current primary, so it pings all servers.
func (b *backupServer) boot(d *sim.Disk, out *sim.Out) {
	b.primary = b.servers[0]
	switch {
	case d.Field(0) != nil || d.Wipes() > 0:
		// Others may have made another server primary while this one was down.
		b.primary = sim.NoNode
		b.ping(out)
	case b.self == b.primary:
		b.isPrimary = true
		out.Lead(sim.NoNumber)
	}
	out.Write(0, nil)
}

// onDetector pings all servers whenever a server is suspected or is trusted again.
func (b *backupServer) onDetector(in *sim.Input, out *sim.Out) {
	for _, n := range in.Peers {
		if in.Kind == sim.Trust {
			b.suspected &^= 1 << n
		} else {
			b.suspected |= 1 << n
		}
	}
	b.ping(out)
}

func (b *backupServer) ping(out *sim.Out) {
	b.pinging, b.claiming, b.liveNodes = true, false, 1<<b.self
	if b.needsMajority {
		// Resign first, because a majority may agree to another primary while the pings are in
		// flight (K-12).
		b.resign(out)
	}
	b.sendToOthers(b.servers, sim.NewMessage(kindPing), out)
	out.Set(timerPings, b.place.Timeout)
}

// endPings stops waiting for pongs and picks the lowest-numbered server that answered as the
// primary. Later pongs are ignored, which is how a slow link can produce two primaries (K-08).
func (b *backupServer) endPings(out *sim.Out) {
	if !b.pinging {
		return
	}
	b.pinging = false
	lowest := b.servers[0]
	for _, n := range b.servers {
		if b.liveNodes>>n&1 == 1 {
			lowest = n
			break
		}
	}
	switch {
	case b.needsMajority && lowest == b.self:
		b.claiming, b.agreedNodes, b.primary = true, 1<<b.self, sim.NoNode
		b.sendToOthers(b.servers, sim.NewMessage(kindClaim), out)
		b.leadIfAgreed(out)
	case !b.needsMajority:
		b.setPrimary(lowest, sim.NoNumber, out)
	}
}

// leadIfAgreed makes this server primary once a majority has agreed.
func (b *backupServer) leadIfAgreed(out *sim.Out) {
	if b.claiming && b.isMajority(b.agreedNodes) {
		b.claiming = false
		b.setPrimary(b.self, sim.NoNumber, out)
	}
}

// onClaim answers a server that claims to be the primary. This server agrees unless it knows of a
// different primary that it does not suspect.
func (b *backupServer) onClaim(by sim.Node, out *sim.Out) {
	mine := b.primary
	if b.claiming {
		mine = b.self
	}
	answer := sim.NewMessage(kindClaimYes)
	if mine != sim.NoNode && mine != by && b.suspected>>mine&1 == 0 {
		// Two live servers both claim to be the primary. This server is in both majorities, and may
		// be the only one that can detect the conflict (K-11).
		answer.Kind = kindClaimNo
		b.sawTwoPrimaries = true
		out.Note(sim.Alarm, 0)
	} else {
		b.setPrimary(by, sim.NoNumber, out)
	}
	out.Send(by, answer)
}

func (b *backupServer) deliver(m *sim.Message, out *sim.Out) {
	switch m.Kind {
	case kindRequest:
		b.onRequest(m, sim.NewMessage(kindOrder), b.servers, out)
	case kindOrder:
		// A former primary may not know that it has been replaced. Ignore its operations, which are
		// not part of the new order.
		if m.From == b.primary {
			b.onOperation(m, out)
		}
	case kindPing:
		out.Send(m.From, sim.NewMessage(kindPong))
	case kindPong:
		b.liveNodes |= 1 << m.From
	case kindClaim:
		b.onClaim(m.From, out)
	case kindClaimYes:
		b.agreedNodes |= 1 << m.From
		b.leadIfAgreed(out)
	}
}

// AppendState implements sim.Process.
func (b *backupServer) AppendState(dst []byte) []byte {
	dst = b.sequencer.appendState(dst)
	for _, set := range [...]uint64{b.suspected, b.liveNodes, b.agreedNodes} {
		dst = appendUint64(dst, set)
	}
	for _, is := range [...]bool{b.pinging, b.claiming, b.sawTwoPrimaries} {
		dst = appendBool(dst, is)
	}
	return dst
}

// Rows implements sim.Process.
func (b *backupServer) Rows(cells []sim.Cell) {
	cells[rowBackupPrimary] = b.primaryCell()
	cells[rowBackupState] = sim.HistoryCell(b.history)
	b.machine.fillRows(cells[rowBackupMachine:])
	cells[rowBackupAlarm] = sim.ValueCell(b.place.Log.Names.Of(trueOrFalse(b.sawTwoPrimaries)))
}
