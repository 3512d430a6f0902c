package protocols

import "github.com/synodlab/synod/core/sim"

// In primaryBackupProtocol, a primary orders the operations, sends them to the backups, and answers
// the client. The primary is the lowest-numbered live server. Each server decides on its own which
// servers are live, by pinging all of them when it notices a failure.
//
// The protocol ends up with two primaries if a ping is lost (scenario K-07), delayed (K-08) or
// blocked by a partition (K-09).
//
// With majority=yes, a majority must agree to a new primary (K-11). Any two majorities share a
// server. That server hears from both candidates, rejects the second and raises an alarm.
//
// The protocol comes from Karp's lecture (K-04 to K-12) and Lin's article (L-01) on Paxos.
var primaryBackupProtocol = Protocol{
	Name:  "primary-backup",
	Title: "Primary and backups",
	Seeds: []string{"A-K1", "A-K2"},
	Options: []Option{{
		Name:   "majority",
		Values: []string{"no", "yes"},
		Doc:    "whether a majority must agree on the primary",
	}},
	Kinds: []Kind{
		requestMsgKind,
		replyMsgKind,
		{Name: "forward", Words: Words{"forward"}, Fields: []string{"v", "seq"}},
		fieldlessMessageKind("ping"),
		fieldlessMessageKind("pong"),
		fieldlessMessageKind("claim"),
		fieldlessMessageKind("yes"),
		fieldlessMessageKind("no"),
	},
	Rows: []Row{
		primaryDisplayRow,
		newDisplayRow("alarm"),
		commandHistoryDisplayRow,
		replyDisplayRow,
	},
	Timers: []string{"retry", "wait"},
	Fields: []string{"started"},
	Checks: append([]string{"one-primary"}, commandExecutionCheckNames...),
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
				c.sendsToOneServer = true
				return &clientWithLastReplyRow{c, backupDisplayRowReply}
			}
			return &primaryBackupServer{
				primaryBackupReplicator: newPrimaryBackupReplicator(p, n, servers),
				needsMajority:           majority,
			}
		}, nil
	},
}

func fieldlessMessageKind(name string) Kind { return Kind{Name: name, Words: Words{name}} }

const (
	msgReplicateOperation uint8 = iota + msgReply + 1
	msgPing
	msgPong
	msgPrimaryClaim
	msgPrimaryClaimGranted
	msgPrimaryClaimRefused
)

const timerPingTimeout = timerClientRetry + 1

const (
	backupDisplayRowPrimary = iota
	backupDisplayRowSplitBrain
	backupDisplayRowHistory
	backupDisplayRowReply
	backupDisplayRowMachine
)

// primaryBackupServer is one server: the primary or a backup.
type primaryBackupServer struct {
	primaryBackupReplicator
	needsMajority   bool // a primary needs the consent of a majority
	suspectedNodes  uint64
	awaitsPongs     bool   // it waits for pongs
	claimsPrimary   bool   // it waits for the consent of the others
	liveNodes       uint64 // set of nodes that answered the pings, and itself
	claimSupporters uint64 // set of nodes that agreed to it as the primary
	sawTwoPrimaries bool   // it saw two live primaries
}

// Step implements sim.Process.
func (b *primaryBackupServer) Step(in *sim.Input, out *sim.Out) string {
	switch in.Kind {
	case sim.Boot:
		b.boot(in.Disk, out)
	case sim.Suspect, sim.Trust:
		b.onFailureDetector(in, out)
	case sim.Fired:
		b.choosePrimaryFromPongs(out)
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
func (b *primaryBackupServer) boot(d *sim.Disk, out *sim.Out) {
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

// onFailureDetector pings all servers whenever a server is suspected or is trusted again.
func (b *primaryBackupServer) onFailureDetector(in *sim.Input, out *sim.Out) {
	for _, n := range in.Peers {
		if in.Kind == sim.Trust {
			b.suspectedNodes &^= 1 << n
		} else {
			b.suspectedNodes |= 1 << n
		}
	}
	b.ping(out)
}

func (b *primaryBackupServer) ping(out *sim.Out) {
	b.awaitsPongs = true
	b.claimsPrimary = false
	b.liveNodes = 1 << b.self
	if b.needsMajority {
		// Resign first, because a majority may agree to another primary while the pings are in
		// flight (K-12).
		b.resign(out)
	}
	b.sendToOthers(b.servers, sim.NewMessage(msgPing), out)
	out.Set(timerPingTimeout, b.runConfig.Timeout)
}

// choosePrimaryFromPongs stops waiting for pongs and picks the lowest-numbered server that answered
// as the primary. Later pongs are ignored, which is how a slow link can produce two primaries
// (K-08).
func (b *primaryBackupServer) choosePrimaryFromPongs(out *sim.Out) {
	if !b.awaitsPongs {
		return
	}
	b.awaitsPongs = false
	lowest := b.servers[0]
	for _, n := range b.servers {
		if b.liveNodes>>n&1 == 1 {
			lowest = n
			break
		}
	}
	switch {
	case b.needsMajority && lowest == b.self:
		b.claimsPrimary = true
		b.claimSupporters = 1 << b.self
		b.primary = sim.NoNode
		b.sendToOthers(b.servers, sim.NewMessage(msgPrimaryClaim), out)
		b.leadIfMajorityAgrees(out)
	case !b.needsMajority:
		b.setPrimary(lowest, sim.NoNumber, out)
	}
}

// leadIfMajorityAgrees makes this server primary once a majority has agreed.
func (b *primaryBackupServer) leadIfMajorityAgrees(out *sim.Out) {
	if b.claimsPrimary && b.isMajority(b.claimSupporters) {
		b.claimsPrimary = false
		b.setPrimary(b.self, sim.NoNumber, out)
	}
}

// onPrimaryClaim answers a server that claims to be the primary. This server agrees unless it knows
// of a different primary that it does not suspect.
func (b *primaryBackupServer) onPrimaryClaim(by sim.Node, out *sim.Out) {
	mine := b.primary
	if b.claimsPrimary {
		mine = b.self
	}
	answer := sim.NewMessage(msgPrimaryClaimGranted)
	if mine != sim.NoNode && mine != by && b.suspectedNodes>>mine&1 == 0 {
		// Two live servers both claim to be the primary. This server is in both majorities, and may
		// be the only one that can detect the conflict (K-11).
		answer.Kind = msgPrimaryClaimRefused
		b.sawTwoPrimaries = true
		out.Note(sim.Alarm, 0)
	} else {
		b.setPrimary(by, sim.NoNumber, out)
	}
	out.Send(by, answer)
}

func (b *primaryBackupServer) deliver(m *sim.Message, out *sim.Out) {
	switch m.Kind {
	case msgRequest:
		b.onRequest(m, sim.NewMessage(msgReplicateOperation), b.servers, out)
	case msgReplicateOperation:
		// A former primary may not know that it has been replaced. Ignore its operations, which are
		// not part of the new order.
		if m.From == b.primary {
			b.onOperation(m, out)
		}
	case msgPing:
		out.Send(m.From, sim.NewMessage(msgPong))
	case msgPong:
		b.liveNodes |= 1 << m.From
	case msgPrimaryClaim:
		b.onPrimaryClaim(m.From, out)
	case msgPrimaryClaimGranted:
		b.claimSupporters |= 1 << m.From
		b.leadIfMajorityAgrees(out)
	}
}

// AppendState implements sim.Process.
func (b *primaryBackupServer) AppendState(dst []byte) []byte {
	dst = b.primaryBackupReplicator.encodeState(dst)
	for _, set := range [...]uint64{b.suspectedNodes, b.liveNodes, b.claimSupporters} {
		dst = appendUint64(dst, set)
	}
	for _, is := range [...]bool{b.awaitsPongs, b.claimsPrimary, b.sawTwoPrimaries} {
		dst = appendBool(dst, is)
	}
	return dst
}

// Rows implements sim.Process.
func (b *primaryBackupServer) Rows(cells []sim.Cell) {
	cells[backupDisplayRowPrimary] = b.primaryDisplayCell()
	cells[backupDisplayRowHistory] = sim.HistoryCell(b.history)
	b.machine.fillDisplayRows(cells[backupDisplayRowMachine:])
	alarm := formatBool(b.sawTwoPrimaries)
	cells[backupDisplayRowSplitBrain] = sim.ValueCell(b.runConfig.Log.Names.Of(alarm))
}
