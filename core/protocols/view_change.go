package protocols

import (
	"slices"
	"strings"

	"github.com/synodlab/synod/core/sim"
)

// viewChange moves through a sequence of views, each of which is a number and a set of
// participants. The lowest-numbered participant is the primary, so servers that agree on the view
// also agree on the primary. After a failure they use Paxos to agree on the next view. Within a
// view they run primary-backup.
//
// The servers agree only on the views, so an operation that no backup received is lost if the
// primary crashes (scenario K-40). With agree=local a view can have two successors (K-14), and with
// majority=reachable both sides of a partition have a majority (K-38).
//
// This is the complete system of Karp's lecture on Paxos (K-13, K-14, K-38 to K-40).
var viewChange = Protocol{
	Name:  "view-change",
	Title: "View changes decided by Paxos",
	Seeds: []string{"A-K3"},
	Options: []Option{
		{Name: "agree", Values: []string{"paxos", "local"},
			Doc: "how the next view is decided: by a majority, or by each server alone (K-14)"},
		{Name: "majority", Values: []string{"configured", "view", "reachable"},
			Doc: "which servers a majority is counted among: all, those in the current view, or " +
				"those that the leader does not suspect (K-38)"},
		{Name: "start-delay", Values: []string{"id*30ms", "never", "RANGE", "id*RANGE"},
			Doc: "how long a server waits after it suspects the leader before it tries to lead"},
	},
	Kinds: []Kind{requestKind, replyKind, withViewField(prepareKind, "n"),
		withViewField(promiseKind, "n_a", "v_a"), withViewField(acceptKind, "n", "v"),
		acceptedKind, chosenKind,
		{Name: "forward", Words: Words{"forward"}, Fields: []string{"v", "seq", "n"}},
		{Name: "fetch", Words: Words{"fetch"}, Fields: []string{"seq"}}},
	Rows: []Row{rowPromised, rowAccepted, rowAcceptedValue, rowNumber, rowProposed, rowDone,
		rowValue, rowView, rowPrimary, rowState, rowAnswer},
	Tables: [6][]string{1: {"accepted", "accepted_value", "promised", "done", "view", "primary",
		"state"}},
	Timers: []string{"retry", "phase", "start"},
	Fields: []string{"promised", "accepted", "n", "view"},
	Checks: append([]string{"chosen-once", "valid", "learn", "promise", "unique", "safe-proposal",
		"one-primary", "decides", "livelock"}, orderChecks...),
	Acts:     Executes | Learns | Accepts | Promises | Leads | Rounds,
	To:       "the first server that is not suspected",
	MaxNodes: 10, // the last digit of a proposal number identifies the node
	Client:   true,
	Judged: func(p *sim.Place, _ Options) Judged {
		servers := p.With(sim.Server)
		return Judged{Acceptors: servers, Quorum: len(servers)/2 + 1, Accept: kindAccept + 1,
			AcceptPromises: true}
	},
	Open: openViewChange,
}

// withViewField returns message kind k with an extra field, seq, for the view number. The argument
// karp lists the fields that labels show in the notation of Karp's lecture, which has no view
// number.
func withViewField(k Kind, karp ...string) Kind {
	if !slices.Contains(k.Fields, "seq") {
		k.Fields = append(slices.Clone(k.Fields), "seq")
	}
	k.Shown[1] = karp
	return k
}

const (
	kindViewOrder = kindChosen + 1 + iota
	kindViewFetch // requests the current view
)

const timerDelay = timerPhase + 1

const (
	rowViewPromised = iota
	rowViewAccepted
	rowViewAcceptedValue
	rowViewNumber
	rowViewProposed
	rowViewDone
	rowViewValue
	rowViewView
	rowViewPrimary
	rowViewState
	rowViewAnswer
	rowViewMachine
)

const (
	fieldViewPromised = iota
	fieldViewAccepted
	fieldViewNumber
	fieldView
)

// viewRun holds the state that all servers of one run share.
type viewRun struct {
	numbers      *numbering
	decidesAlone bool   // each server decides on its next view alone
	majorityRule string // the majority option: which servers vote on a view
	startDelay   delay
}

func openViewChange(p *sim.Place, o Options) (func(sim.Node) sim.Process, error) {
	servers := p.With(sim.Server)
	if len(servers) == 0 {
		return nil, Error("view-change needs servers: servers 0..4")
	}
	s := &viewRun{decidesAlone: o.Word("agree") == "local", majorityRule: o.Word("majority"),
		startDelay: parseDelay(o.Word("start-delay"))}
	var err error
	if s.numbers, err = newNumbering(p, "karp"); err != nil {
		return nil, err
	}
	return func(n sim.Node) sim.Process {
		if p.Roles[n]&sim.Server == 0 {
			c := newClient(p, servers)
			c.firstTargetOnly = true
			return &tableClient{c, rowViewAnswer}
		}
		return &viewServer{viewRun: s, sequencer: newSequencer(p, n, servers)}
	}, nil
}

// viewServer is a server of view-change. It holds its current view and the Paxos state for the next
// one.
type viewServer struct {
	*viewRun
	sequencer
	view           int64
	members        []sim.Node // participants of the current view
	suspected      uint64
	reachableAgain uint64 // set of nodes that are reachable again but are not in the view
	agreement
	viewCampaign
}

// Step implements sim.Process.
func (s *viewServer) Step(in *sim.Input, out *sim.Out) string {
	switch in.Kind {
	case sim.Boot:
		s.boot(in.Disk, out)
	case sim.Lead, sim.Propose:
		return s.onLead(in, out)
	case sim.Suspect, sim.Trust:
		s.onDetector(in, out)
	case sim.Fired:
		if in.Timer == timerPhase && !s.done || in.Timer == timerDelay && s.viewOutdated() {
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
func (s *viewServer) boot(d *sim.Disk, out *sim.Out) {
	s.members = s.servers
	if text := string(d.Field(fieldView)); text != "" {
		s.view, s.members, _ = readView(s.place, text)
	}
	s.restoreAgreement(d)
	s.followPrimary(out)
}

// followPrimary makes the lowest participant of the view its primary.
func (s *viewServer) followPrimary(out *sim.Out) { s.setPrimary(s.members[0], s.view, out) }

// onDetector records which servers are reachable, and schedules a view change if they differ from
// the participants of the current view.
func (s *viewServer) onDetector(in *sim.Input, out *sim.Out) {
	for _, n := range in.Peers {
		if in.Kind == sim.Trust {
			s.suspected, s.reachableAgain = s.suspected&^(1<<n), s.reachableAgain|1<<n
		} else {
			s.suspected, s.reachableAgain = s.suspected|1<<n, s.reachableAgain&^(1<<n)
		}
	}
	s.updateStartTimer(out)
}

// updateStartTimer starts the view change timer if the view is outdated, and stops it otherwise.
// Servers use different delays so that they do not compete.
func (s *viewServer) updateStartTimer(out *sim.Out) {
	switch {
	case !s.viewOutdated():
		out.Stop(timerDelay)
	case s.startDelay.enabled:
		out.Set(timerDelay, s.startDelay.forNode(s.self))
	}
}

// viewOutdated reports whether a new view is needed, because a participant is unreachable or an
// excluded server has become reachable again.
func (s *viewServer) viewOutdated() bool {
	in := setOf(s.members)
	if in>>s.self&1 == 0 && in&^s.suspected != 0 {
		// This server is not in the view, so it starts a view change only once it suspects all
		// participants. Otherwise it and the participants could keep excluding each other.
		return false
	}
	return in&s.suspected&^(1<<s.self) != 0 || s.reachableAgain&^in != 0
}

// unsuspectedServers returns this server and all servers that it does not suspect, whether or not
// they are in the current view.
func (s *viewServer) unsuspectedServers() (nodes []sim.Node) {
	set := setOf(s.servers)&^s.suspected | 1<<s.self
	for _, n := range s.servers {
		if set>>n&1 == 1 {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// installView starts the view that was agreed on.
func (s *viewServer) installView(text sim.Value, out *sim.Out) {
	view, members, ok := readView(s.place, s.place.Log.Names.Text(text))
	// Ignore a delayed announcement of an old view.
	if !ok || view <= s.view {
		return
	}
	if s.nextView != view {
		s.agreement = newAgreement(view)
	}
	s.view, s.members, s.done = view, members, true
	s.reachableAgain &^= setOf(members)
	out.Write(fieldView, s.place.Log.Names.Bytes(text))
	out.Chosen(view, text)
	governs := sim.NoNumber
	if s.majorityRule == "view" {
		governs = view + 1
	}
	out.Configure(governs, view, s.place.Log.Names.Of(s.nodeNames(members)))
	out.Stop(timerPhase)
	s.followPrimary(out)
	s.updateStartTimer(out)
}

func (s *viewServer) nodeNames(nodes []sim.Node) string {
	var names []string
	for _, n := range nodes {
		names = append(names, s.place.Nodes[n])
	}
	return strings.Join(names, " ")
}

func (s *viewServer) deliver(m *sim.Message, out *sim.Out) {
	switch m.Kind {
	case kindRequest:
		forward := sim.NewMessage(kindViewOrder)
		forward.N = s.view
		s.onRequest(m, forward, s.members, out)
	case kindViewOrder:
		s.onForwarded(m, out)
	case kindChosen:
		s.installView(m.V, out)
	case kindViewFetch:
		s.onFetch(m, out)
	default:
		s.onAgreement(m, out)
	}
}

// onForwarded handles an operation that a primary has forwarded.
func (s *viewServer) onForwarded(m *sim.Message, out *sim.Out) {
	switch {
	case m.N == s.view:
		if m.From == s.primary {
			s.onOperation(m, out)
		}
	case s.decidesAlone:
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
func (s *viewServer) Rows(cells []sim.Cell) {
	names := &s.place.Log.Names
	cells[rowViewPromised] = sim.NumberCell(s.promised)
	cells[rowViewAccepted] = sim.NumberCell(s.accepted)
	cells[rowViewAcceptedValue] = sim.ValueCell(s.acceptedValue)
	cells[rowViewNumber] = sim.NumberCell(s.number)
	cells[rowViewProposed] = sim.ValueCell(s.proposed)
	cells[rowViewDone] = sim.ValueCell(names.Of(trueOrFalse(s.done)))
	cells[rowViewValue] = sim.ValueCell(names.Of(viewText(s.place, s.view, s.members)))
	cells[rowViewView] = sim.NumberCell(s.view)
	cells[rowViewPrimary] = s.primaryCell()
	cells[rowViewState] = sim.HistoryCell(s.history)
	s.machine.fillRows(cells[rowViewMachine:])
}

// AppendState implements sim.Process.
func (s *viewServer) AppendState(dst []byte) []byte {
	names := &s.place.Log.Names
	dst = s.sequencer.appendState(dst)
	for _, x := range [...]int64{s.view, s.nextView, s.promised, s.accepted, s.number,
		s.highestUsed, s.adoptedNumber, int64(s.suspected), int64(s.reachableAgain),
		int64(s.voters), int64(s.promises), int64(s.accepts)} {
		dst = appendUint64(dst, uint64(x))
	}
	for _, n := range s.members {
		dst = append(dst, byte(n))
	}
	for _, v := range [...]sim.Value{s.acceptedValue, s.proposed, s.adoptedValue} {
		dst = append(append(dst, 0), names.Bytes(v)...)
	}
	return appendBool(appendBool(dst, s.done), s.announced)
}
