package protocols

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

// textbookLogProtocol is a simple Multi-Paxos that does not use the production replica. It sends
// one message for each slot and never retransmits. By default, a server becomes the leader only at
// the scenario's request.
//
// Each option breaks one of the rules that a log needs in addition to single-value Paxos. The
// option's description names the scenarios that show the failure, from B-05 to B-55 in
// library/pitfalls. The correct variant follows Meling's slides on Paxos.
var textbookLogProtocol = Protocol{
	Name:  "textbook-log",
	Title: "Textbook Multi-Paxos, with options that break its rules",
	Seeds: []string{"A-M15"},
	Options: []Option{
		{
			Name:   "elect",
			Values: []string{"told", "timeout"},
			Doc:    "which servers start an election: only those that the scenario names, or also any that has not heard from a leader for a timeout, even if it cannot reach a quorum (B-52, B-54)",
		},
		{
			Name:   "parts",
			Values: []string{"all", "first"},
			Doc:    "how many parts of a promise must arrive before it counts (B-24)",
		},
		{
			Name:   "gaps",
			Values: []string{"no-op", "leave", "compact"},
			Doc:    "what a new leader does with a slot that no promise reported (B-26)",
		},
		{
			Name:   "commit",
			Values: []string{"same-number", "any"},
			Doc:    "which accepted value a server treats as chosen when the leader announces a number (B-28)",
		},
		{
			Name:   "execute",
			Values: []string{"prefix", "each"},
			Doc:    "whether a slot is executed only after all earlier slots (B-29)",
		},
		{
			Name:   "once",
			Values: []string{"yes", "no", "clock"},
			Doc:    "whether a command that is chosen in two slots is executed only once (B-31, B-55); with clock, a server forgets the command after 100ms on its own clock (B-36)",
		},
		{
			Name:   "join",
			Values: []string{"keep", "drop"},
			Doc:    "whether a promise keeps accepted values that may not be chosen (B-12)",
		},
		{
			Name:   "snapshot",
			Values: []string{"whole", "no-promise", "no-votes", "no-sessions"},
			Doc:    "what is lost when a snapshot replaces the log (B-05, B-33, B-35)",
		},
		{
			Name:   "members",
			Values: []string{"slot", "newest", "appended"},
			Doc:    "which configuration governs a slot: the last one chosen below it, the newest that is chosen, or the newest that is accepted (B-44, B-45, B-47)",
		},
		{
			Name:   "joiner",
			Values: []string{"votes", "learns"},
			Doc:    "when a new member starts to vote: immediately, even in slots that it knows nothing about, or once it has executed the change that adds it (B-44, B-47)",
		},
		{
			Name:   "promises",
			Values: []string{"every", "first"},
			Doc:    "which promises a leader needs: those of the members of every slot that it proposes in, or only of its first slot (B-44, B-46)",
		},
		{
			Name: "reads",
			Values: []string{
				"log", "local", "round", "any-round", "lease",
				"late-lease", "lost-lease", "checked-lease", "anywhere", "together",
			},
			Doc: "how get(k) is answered. log: through the log; local: from the leader's own " +
				"state (B-38, B-39); round: likewise, after a majority confirms the leader; " +
				"any-round: an earlier confirmation also counts (B-40); lease: by the leader " +
				"alone for 100ms from the start of such a round; late-lease: for 100ms from its " +
				"replies; lost-lease: a restarted server forgets that it granted a lease; " +
				"checked-lease: the lease was checked one event earlier (B-43); anywhere: by any " +
				"server that has caught up with the leader; together: likewise, and waiting " +
				"reads share one reply from the leader (B-41)",
		},
		{
			Name:   "taken",
			Values: []string{"alone", "clears", "snapshot", "any-snapshot"},
			Doc:    "how a server catches up with one that is ahead. alone: it copies one slot; clears: it copies one slot and drops its later votes (B-34); snapshot: it copies the other's state if that is newer; any-snapshot: even if it is older (B-37)",
		},
		{
			Name:   "damage",
			Values: []string{"stop", "cut"},
			Doc:    "what a server does if a record on its disk is corrupt: stay down, or drop all later records (B-07)",
		},
		{
			Name:   "checksum",
			Values: []string{"yes", "no"},
			Doc:    "whether a corrupt message is dropped, or is processed with a wrong slot or number (B-55)",
		},
	},
	Kinds: []Kind{
		requestMsgKind,
		replyMsgKind,
		prepareMsgKind,
		{Name: "promise", Words: promiseMsgKind.Words, Fields: []string{"n", "n_a", "v_a", "seq"}},
		acceptMsgKind,
		acceptedMsgKind,
		{Name: "chosen", Words: chosenMsgKind.Words, Fields: []string{"n", "v", "seq"}},
		{Name: "fetch", Words: Words{"fetch"}, Fields: []string{"seq"}},
		{Name: "confirm", Words: Words{"confirm"}, Fields: []string{"n", "seq"}},
		{Name: "confirmed", Words: Words{"confirmed"}, Fields: []string{"n", "seq", "max"}},
		{Name: "snapshot", Words: Words{"snapshot"}, Fields: []string{"seq"}},
		{Name: "beat", Words: Words{"beat"}, Fields: []string{"n"}, Beat: true},
	},
	Rows:   multiPaxosProtocol.Rows,
	Timers: []string{"retry", "election", "beat"},
	Checks: []string{
		"agree", "chosen-once", "valid", "learn", "stable", "promise", "unique",
		"safe-proposal", "order", "prefix", "once", "linearizable", "all-execute", "decides",
		"no-progress",
	},
	Acts:     Executes | Learns | Accepts | Promises | Leads | Rounds,
	To:       "the first server",
	MaxNodes: paxos.MaxNodes,
	Client:   true,
	Log:      true,
	Judged: func(p *sim.Place, _ Options) Judged {
		servers := p.With(sim.Server)
		return Judged{
			Acceptors:      servers,
			Quorum:         len(servers)/2 + 1,
			Accept:         msgTextbookAccept + 1,
			AcceptPromises: true,
		}
	},
	Open: openTextbookLogProtocol,
}

// The message kinds of textbook-log.
const (
	msgTextbookPrepare uint8 = iota + msgReply + 1
	msgTextbookPromise
	msgTextbookAccept
	msgTextbookAccepted
	msgTextbookChosen
	msgTextbookFetch
	msgTextbookConfirmLeader
	msgTextbookLeaderConfirmed
	msgTextbookSnapshot
	msgTextbookHeartbeat
)

// maxLogSlots limits the length of the log. A forged message with a higher slot is ignored.
const maxLogSlots = 1 << 16

// textbookLogSettings holds the state that all servers of one run share.
type textbookLogSettings struct {
	servers                []sim.Node // includes the spares
	initialMembers         uint64     // set of the initial members
	membershipRule         string
	campaignsOnTimeout     bool // servers start elections on their own after a timeout
	ballotNumbering        *ballotNumbering
	multipartPromiseRule   string
	gapFillRule            string
	commitsStaleVotes      bool // a chosen message commits a value from any round (B-28)
	executesOutOfOrder     bool // a slot is executed without waiting for earlier slots (B-29)
	dedupRule              string
	dropsVotesOnPromise    bool // an acceptor discards its votes when it promises (B-12)
	catchUpRule            string
	stateLostInSnapshot    string
	readRule               string
	skipsNewMemberPromises bool // a leader proposes without promises from a slot's members (B-46)
	joinersCatchUpFirst    bool // a new member catches up before it votes
	bootsWithDamagedLog    bool // a server truncates its log at the damage (B-07)
	ignoresChecksum        bool // corrupt messages are processed (B-55)
}

func openTextbookLogProtocol(p *sim.Place, o Options) (func(sim.Node) sim.Process, error) {
	b := &textbookLogSettings{
		servers:                p.With(sim.Server | sim.Spare),
		multipartPromiseRule:   o.Word("parts"),
		membershipRule:         o.Word("members"),
		campaignsOnTimeout:     o.Word("elect") == "timeout",
		gapFillRule:            o.Word("gaps"),
		commitsStaleVotes:      o.Word("commit") == "any",
		executesOutOfOrder:     o.Word("execute") == "each",
		dedupRule:              o.Word("once"),
		dropsVotesOnPromise:    o.Word("join") == "drop",
		stateLostInSnapshot:    o.Word("snapshot"),
		readRule:               o.Word("reads"),
		skipsNewMemberPromises: o.Word("promises") == "first",
		joinersCatchUpFirst:    o.Word("joiner") == "learns",
		bootsWithDamagedLog:    o.Word("damage") == "cut",
		catchUpRule:            o.Word("taken"),
		ignoresChecksum:        o.Word("checksum") == "no",
	}

	for _, n := range p.With(sim.Server) {
		b.initialMembers |= 1 << n
	}
	if b.initialMembers == 0 {
		return nil, Error("textbook-log needs servers: servers S1 S2 S3")
	}

	var err error
	if b.ballotNumbering, err = newBallotNumbering(p, "modular"); err != nil {
		return nil, err
	}

	starts := make([]int64, len(p.Nodes)) // how often each node has started
	return func(n sim.Node) sim.Process {
		if p.Roles[n]&(sim.Server|sim.Spare) == 0 {
			return &clientWithLastReplyRow{
				newClient(p, p.With(sim.Server)[:1]),
				replicaDisplayRowReply,
			}
		}

		server := newTextbookLogServer(p, b, n)
		server.skipRoundsOfEarlierStarts(starts[n])
		starts[n]++
		return server
	}, nil
}

func newTextbookLogServer(p *sim.Place, b *textbookLogSettings, self sim.Node) *textbookLogServer {
	s := &textbookLogServer{
		textbookLogSettings: b,
		commandExecutor:     newCommandExecutor(p, self),
		self:                self,
		promisedBallot:      sim.NoNumber,
		highestSeenBallot:   sim.NoNumber,
	}
	s.executesDuplicates = b.dedupRule == "no"
	s.ballot = sim.NoNumber
	return s
}
