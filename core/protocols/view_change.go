package protocols

import (
	"slices"
	"strings"

	"github.com/synodlab/synod/core/sim"
)

// viewChangeProtocol moves through a sequence of views, each of which is a number and a set of
// participants. The lowest-numbered participant is the primary, so servers that agree on the view
// also agree on the primary. After a failure they use Paxos to agree on the next view. Within a
// view they run primary-backup.
//
// The servers agree only on the views, so an operation that no backup received is lost if the
// primary crashes (scenario K-40). With agree=local a view can have two successors (K-14), and with
// majority=reachable both sides of a partition have a majority (K-38).
//
// This is the complete system of Karp's lecture on Paxos (K-13, K-14, K-38 to K-40).
var viewChangeProtocol = Protocol{
	Name:  "view-change",
	Title: "View changes decided by Paxos",
	Seeds: []string{"A-K3"},
	Options: []Option{
		{
			Name:   "agree",
			Values: []string{"paxos", "local"},
			Doc:    "how the next view is decided: by a majority, or by each server alone (K-14)",
		},
		{
			Name:   "majority",
			Values: []string{"configured", "view", "reachable"},
			Doc:    "which servers a majority is counted among: all, those in the current view, or those that the leader does not suspect (K-38)",
		},
		{
			Name:   "start-delay",
			Values: []string{"id*30ms", "never", "RANGE", "id*RANGE"},
			Doc:    "how long a server waits after it suspects the leader before it tries to lead",
		},
	},
	Kinds: []Kind{
		requestMsgKind,
		replyMsgKind,
		withViewNumberField(prepareMsgKind, "n"),
		withViewNumberField(promiseMsgKind, "n_a", "v_a"),
		withViewNumberField(acceptMsgKind, "n", "v"),
		acceptedMsgKind,
		withViewNumberField(chosenMsgKind, "v"),
		{Name: "forward", Words: Words{"forward"}, Fields: []string{"v", "seq", "n"}},
		{Name: "fetch", Words: Words{"fetch"}, Fields: []string{"seq"}},
	},
	Rows: []Row{
		promisedDisplayRow, acceptedDisplayRow, acceptedValueDisplayRow,
		proposalNumberDisplayRow, proposedValueDisplayRow, decidedDisplayRow, chosenValueDisplayRow,
		viewDisplayRow, primaryDisplayRow, commandHistoryDisplayRow, replyDisplayRow,
	},
	Tables: [6][]string{1: {
		"accepted", "accepted_value", "promised", "done", "view", "primary",
		"state",
	}},
	Timers: []string{"retry", "phase", "start"},
	Fields: []string{"promised", "accepted", "n", "view"},
	Checks: append([]string{
		"chosen-once", "valid", "learn", "promise", "unique", "safe-proposal",
		"one-primary", "decides", "livelock",
	}, commandExecutionCheckNames...),
	Acts:     Executes | Learns | Accepts | Promises | Leads | Rounds,
	To:       "the first server that is not suspected",
	MaxNodes: 10, // the last digit of a proposal number identifies the node
	Client:   true,
	Judged: func(p *sim.Place, _ Options) Judged {
		servers := p.With(sim.Server)
		return Judged{
			Acceptors:      servers,
			Quorum:         len(servers)/2 + 1,
			Accept:         msgAccept + 1,
			AcceptPromises: true,
		}
	},
	Open: openViewChangeProtocol,
}

// withViewNumberField returns message kind k with an extra field, seq, for the view number. The
// argument karp lists the fields that labels show in the notation of Karp's lecture, which has no
// view number.
func withViewNumberField(k Kind, karp ...string) Kind {
	if !slices.Contains(k.Fields, "seq") {
		k.Fields = append(slices.Clone(k.Fields), "seq")
	}
	k.Shown[1] = karp
	return k
}

const (
	msgViewOperation = msgChosen + 1 + iota
	msgViewFetch     // requests the current view
)

const timerStartViewChange = timerPhaseTimeout + 1

const (
	viewDisplayRowPromised = iota
	viewDisplayRowAccepted
	viewDisplayRowAcceptedValue
	viewDisplayRowBallot
	viewDisplayRowProposed
	viewDisplayRowDecided
	viewDisplayRowMembers
	viewDisplayRowNumber
	viewDisplayRowPrimary
	viewDisplayRowHistory
	viewDisplayRowReply
	viewDisplayRowMachine
)

const (
	diskFieldViewPromised = iota
	diskFieldViewAccepted
	diskFieldViewBallot
	diskFieldCurrentView
)

// viewChangeSettings holds the state that all servers of one run share.
type viewChangeSettings struct {
	ballotNumbering *ballotNumbering
	skipsConsensus  bool   // each server decides on its next view alone
	majorityRule    string // the majority option: which servers vote on a view
	campaignDelay   delayOption
}

func openViewChangeProtocol(p *sim.Place, o Options) (func(sim.Node) sim.Process, error) {
	servers := p.With(sim.Server)
	if len(servers) == 0 {
		return nil, Error("view-change needs servers: servers 0..4")
	}

	s := &viewChangeSettings{
		skipsConsensus: o.Word("agree") == "local",
		majorityRule:   o.Word("majority"),
		campaignDelay:  parseDelay(o.Word("start-delay")),
	}
	var err error
	if s.ballotNumbering, err = newBallotNumbering(p, "karp"); err != nil {
		return nil, err
	}

	return func(n sim.Node) sim.Process {
		if p.Roles[n]&sim.Server == 0 {
			c := newClient(p, servers)
			c.sendsToOneServer = true
			return &clientWithLastReplyRow{c, viewDisplayRowReply}
		}
		return &viewChangeServer{
			viewChangeSettings:      s,
			primaryBackupReplicator: newPrimaryBackupReplicator(p, n, servers),
		}
	}, nil
}

// viewChangeServer is a server of view-change. It holds its current view and the Paxos state for
// the next one.
type viewChangeServer struct {
	*viewChangeSettings
	primaryBackupReplicator
	view                int64
	members             []sim.Node // participants of the current view
	suspectedNodes      uint64
	reachableNonMembers uint64 // set of nodes that are reachable again but are not in the view
	viewChangeAcceptor
	viewChangeProposer
}

// Step implements sim.Process.
func (s *viewChangeServer) Step(in *sim.Input, out *sim.Out) string {
	switch in.Kind {
	case sim.Boot:
		s.boot(in.Disk, out)
	case sim.Lead, sim.Propose:
		return s.tryToLeadOnDemand(in, out)
	case sim.Suspect, sim.Trust:
		s.onFailureDetector(in, out)
	case sim.Fired:
		if (in.Timer == timerPhaseTimeout && !s.viewDecided) ||
			(in.Timer == timerStartViewChange && s.viewOutdated()) {
			s.beginRound(sim.NoNumber, out)
		}
	case sim.Deliver:
		s.deliver(in.Message, out)
	case sim.Durable:
	default:
		return "servers in this protocol only lead, agree on views and execute commands"
	}
	return ""
}

// boot restores the view from disk, or starts in view 0, which contains all servers.
func (s *viewChangeServer) boot(d *sim.Disk, out *sim.Out) {
	s.members = s.servers
	if text := string(d.Field(diskFieldCurrentView)); text != "" {
		s.view, s.members, _ = parseViewMembers(s.runConfig, text)
	}
	s.restorePaxosState(d)
	s.followPrimary(out)
}

// followPrimary makes the lowest participant of the view its primary.
func (s *viewChangeServer) followPrimary(out *sim.Out) { s.setPrimary(s.members[0], s.view, out) }

// onFailureDetector records which servers are reachable, and schedules a view change if they differ
// from the participants of the current view.
func (s *viewChangeServer) onFailureDetector(in *sim.Input, out *sim.Out) {
	for _, n := range in.Peers {
		if in.Kind == sim.Trust {
			s.suspectedNodes &^= 1 << n
			s.reachableNonMembers |= 1 << n
		} else {
			s.suspectedNodes |= 1 << n
			s.reachableNonMembers &^= 1 << n
		}
	}
	s.updateViewChangeTimer(out)
}

// updateViewChangeTimer starts the view change timer if the view is outdated, and stops it
// otherwise. Servers use different delays so that they do not compete.
func (s *viewChangeServer) updateViewChangeTimer(out *sim.Out) {
	switch {
	case !s.viewOutdated():
		out.Stop(timerStartViewChange)
	case s.campaignDelay.enabled:
		out.Set(timerStartViewChange, s.campaignDelay.forNode(s.self))
	}
}

// viewOutdated reports whether a new view is needed, because a participant is unreachable or an
// excluded server has become reachable again.
func (s *viewChangeServer) viewOutdated() bool {
	in := nodeBitset(s.members)
	if in>>s.self&1 == 0 && in&^s.suspectedNodes != 0 {
		// This server is not in the view, so it starts a view change only once it suspects all
		// participants. Otherwise it and the participants could keep excluding each other.
		return false
	}
	return in&s.suspectedNodes&^(1<<s.self) != 0 || s.reachableNonMembers&^in != 0
}

// unsuspectedServers returns this server and all servers that it does not suspect, whether or not
// they are in the current view.
func (s *viewChangeServer) unsuspectedServers() (nodes []sim.Node) {
	set := nodeBitset(s.servers)&^s.suspectedNodes | 1<<s.self
	for _, n := range s.servers {
		if set>>n&1 == 1 {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// installView starts the view that was agreed on.
func (s *viewChangeServer) installView(text sim.Value, out *sim.Out) {
	view, members, ok := parseViewMembers(s.runConfig, s.runConfig.Log.Names.Text(text))
	// Ignore a delayed announcement of an old view.
	if !ok || view <= s.view {
		return
	}
	if s.nextView != view {
		s.viewChangeAcceptor = newViewChangeAcceptor(view)
	}
	s.view = view
	s.members = members
	s.viewDecided = true
	s.reachableNonMembers &^= nodeBitset(members)
	out.Write(diskFieldCurrentView, s.runConfig.Log.Names.Bytes(text))
	out.Chosen(view, text)
	governs := sim.NoNumber
	if s.majorityRule == "view" {
		governs = view + 1
	}
	out.Configure(governs, view, s.runConfig.Log.Names.Of(s.nodeNames(members)))
	out.Stop(timerPhaseTimeout)
	s.followPrimary(out)
	s.updateViewChangeTimer(out)
}

func (s *viewChangeServer) nodeNames(nodes []sim.Node) string {
	var names []string
	for _, n := range nodes {
		names = append(names, s.runConfig.Nodes[n])
	}
	return strings.Join(names, " ")
}

func (s *viewChangeServer) deliver(m *sim.Message, out *sim.Out) {
	switch m.Kind {
	case msgRequest:
		forward := sim.NewMessage(msgViewOperation)
		forward.N = s.view
		s.onRequest(m, forward, s.members, out)
	case msgViewOperation:
		s.onForwardedOperation(m, out)
	case msgChosen:
		s.installView(m.V, out)
	case msgViewFetch:
		s.onFetchView(m, out)
	default:
		s.onPaxosMessage(m, out)
	}
}

// onForwardedOperation handles an operation that a primary has forwarded.
func (s *viewChangeServer) onForwardedOperation(m *sim.Message, out *sim.Out) {
	switch {
	case m.N == s.view:
		if m.From == s.primary {
			s.onOperation(m, out)
		}
	case s.skipsConsensus:
		// With agree=local, servers do not exchange views.
	case m.N < s.view:
		// The sender is in an old view. Send it the current one, or it would continue as a primary
		// without backups.
		s.sendView(m.From, out)
	default:
		s.fetchView(m.From, out)
	}
}

// Rows implements sim.Process.
func (s *viewChangeServer) Rows(cells []sim.Cell) {
	names := &s.runConfig.Log.Names
	cells[viewDisplayRowPromised] = sim.NumberCell(s.promisedBallot)
	cells[viewDisplayRowAccepted] = sim.NumberCell(s.acceptedBallot)
	cells[viewDisplayRowAcceptedValue] = sim.ValueCell(s.acceptedValue)
	cells[viewDisplayRowBallot] = sim.NumberCell(s.ballot)
	cells[viewDisplayRowProposed] = sim.ValueCell(s.proposedView)
	cells[viewDisplayRowDecided] = sim.ValueCell(names.Of(formatBool(s.viewDecided)))
	view := formatView(s.runConfig, s.view, s.members)
	cells[viewDisplayRowMembers] = sim.ValueCell(names.Of(view))
	cells[viewDisplayRowNumber] = sim.NumberCell(s.view)
	cells[viewDisplayRowPrimary] = s.primaryDisplayCell()
	cells[viewDisplayRowHistory] = sim.HistoryCell(s.history)
	s.machine.fillDisplayRows(cells[viewDisplayRowMachine:])
}

// AppendState implements sim.Process.
func (s *viewChangeServer) AppendState(dst []byte) []byte {
	names := &s.runConfig.Log.Names
	dst = s.primaryBackupReplicator.encodeState(dst)
	for _, x := range [...]int64{
		s.view, s.nextView, s.promisedBallot, s.acceptedBallot, s.ballot,
		s.highestUsedBallot, s.adoptedBallot, int64(s.suspectedNodes), int64(s.reachableNonMembers),
		int64(s.voters), int64(s.promises), int64(s.accepts),
	} {
		dst = appendUint64(dst, uint64(x))
	}
	for _, n := range s.members {
		dst = append(dst, byte(n))
	}
	for _, v := range [...]sim.Value{s.acceptedValue, s.proposedView, s.adoptedValue} {
		dst = append(append(dst, 0), names.Bytes(v)...)
	}
	return appendBool(appendBool(dst, s.viewDecided), s.announcedChosen)
}
