package protocols

import "github.com/synodlab/synod/core/sim"

// paxosPerCommandProtocol runs single-value Paxos once for each command: the k-th instance decides
// the k-th command, and every message carries its instance number. Any client may compete for the
// next instance as soon as it knows the previous decision. A server that has missed decisions asks
// the other servers for them.
//
// The protocol is safe, but every command costs two round trips, and competing clients delay each
// other (scenario E-32). Multi-Paxos improves on it with a leader whose promises cover all
// instances.
//
// The code follows Algorithm 1.13 in Wattenhofer's lecture notes (E-35, E-39, E-40), which call a
// proposal number a ticket.
var paxosPerCommandProtocol = Protocol{
	Name:  "instances",
	Title: "Paxos with one instance per command",
	Seeds: []string{"A-E8"},
	Kinds: []Kind{
		{Name: "catch-up", Words: Words{"catch-up"}, Fields: []string{"seq"}},
		replyMsgKind,
		messageKindWithFields(prepareMsgKind, "n", "seq"),
		messageKindWithFields(promiseMsgKind, "n", "n_a", "v_a", "seq"),
		messageKindWithFields(acceptMsgKind, "n", "v", "seq"),
		messageKindWithFields(acceptedMsgKind, "n", "seq"),
		messageKindWithFields(chosenMsgKind, "v", "seq"),
	},
	Rows: []Row{
		newDisplayRow("instance"), promisedDisplayRow, acceptedDisplayRow,
		acceptedValueDisplayRow, proposalNumberDisplayRow, proposedValueDisplayRow,
		commandHistoryDisplayRow, replyDisplayRow,
	},
	Timers: []string{"phase"},
	Fields: []string{"n"},
	Checks: []string{
		"agree", "chosen-once", "valid", "learn", "stable", "promise", "unique",
		"safe-proposal", "order", "prefix", "once", "reply-durable", "linearizable",
		"all-execute", "decides", "no-progress", "livelock",
	},
	Acts:   Executes | Learns | Accepts | Promises | Rounds,
	To:     "all servers",
	Client: true,
	Judged: func(p *sim.Place, _ Options) Judged {
		servers := p.With(sim.Server)
		return Judged{
			Acceptors: servers,
			Quorum:    len(servers)/2 + 1,
			Accept:    msgInstanceAccept + 1,
		}
	},
	Open: func(p *sim.Place, _ Options) (func(sim.Node) sim.Process, error) {
		servers := p.With(sim.Server)
		if len(servers) == 0 {
			return nil, Error("instances needs servers: servers s1 s2 s3")
		}
		return func(n sim.Node) sim.Process {
			if p.Roles[n]&sim.Server != 0 {
				return &perCommandAcceptor{
					commandExecutor: newCommandExecutor(p, n),
					peers:           withoutNode(servers, n),
				}
			}
			return &perCommandProposer{
				runConfig:       p,
				servers:         servers,
				currentInstance: 1,
				seenReplies:     map[receivedReply]bool{},
			}
		}, nil
	},
}

// messageKindWithFields returns message kind k with the given fields, which include the instance
// number.
func messageKindWithFields(k Kind, fields ...string) Kind {
	return Kind{Name: k.Name, Words: k.Words, Fields: fields}
}

const (
	msgCatchUp          uint8 = iota
	_                         // msgReply
	msgInstancePrepare        // phase 1
	msgInstancePromise        //
	msgInstanceAccept         // phase 2
	msgInstanceAccepted       //
	msgInstanceChosen         // phase 3; also the answer to a request for a decided instance
)

const timerInstanceRetry = 0

const (
	instanceDisplayRowNumber = iota
	instanceDisplayRowPromised
	instanceDisplayRowAccepted
	instanceDisplayRowCommand
	instanceDisplayRowBallot
	instanceDisplayRowProposed
	instanceDisplayRowHistory
	instanceDisplayRowReply
	instanceDisplayRowMachine
)

// maxPaxosInstances limits the number of instances in a run. A forged message with a higher
// instance number is ignored.
const maxPaxosInstances = 1 << 16

// maxCatchUpDecisions is the maximum number of decisions sent in reply to one catch-up request.
const maxCatchUpDecisions = 64
