package protocols

import "github.com/synodlab/synod/core/sim"

// singleDecreeSettings holds the state that all nodes share in one run of single-value Paxos: the
// roles, and the options that the protocols paxos and textbook have in common.
type singleDecreeSettings struct {
	runConfig             *sim.Place
	ballotNumbering       *ballotNumbering
	acceptors             []sim.Node
	proposers             []sim.Node
	learners              []sim.Node  // nodes that are notified of the chosen value
	sendsNacks            bool        // an acceptor answers a rejected request with a nack
	sendsAcceptToAll      bool        // accepts also go to acceptors that have not promised
	learnRule             string      // who announces the chosen value: leader, acceptors or all
	proposesMemberLists   bool        // by default, propose a new member list (a view)
	electsLeader          bool        // only the distinguished proposer proposes
	retriesRoundOnTimeout bool        // a round that times out is restarted
	backoff               delayOption // wait before a retry after a rejection
	campaignDelay         delayOption // wait before a new round after a node is suspected
}

func newSingleDecreeSettings(
	protocol string, p *sim.Place, o Options,
) (singleDecreeSettings, error) {
	d := singleDecreeSettings{
		runConfig:             p,
		acceptors:             p.With(sim.Acceptor),
		proposers:             p.With(sim.Proposer),
		learners:              p.With(sim.Learner | sim.Proposer),
		sendsNacks:            o.Word("refuse") == "nack",
		sendsAcceptToAll:      o.Word("accept-to") == "all",
		learnRule:             o.Word("learn"),
		proposesMemberLists:   o.Word("value") == "view",
		electsLeader:          o.Word("leader") == "elected",
		retriesRoundOnTimeout: o.Word("restart") == "timeout",
		backoff:               parseDelay(o.Word("backoff")),
		campaignDelay:         parseDelay(o.Word("start-delay")),
	}
	if len(d.acceptors) == 0 || len(d.proposers) == 0 {
		return d, Error(protocol + " needs a proposer and an acceptor: servers S1 S2 S3, or proposers P1 and acceptors A1 A2 A3")
	}
	var err error
	d.ballotNumbering, err = newBallotNumbering(p, o.Word("numbers"))
	return d, err
}

// nodeConstructor returns the constructor of a run's nodes. It calls part for each node that has a
// Paxos role, and makes every other node a client.
func (d *singleDecreeSettings) nodeConstructor(
	part func(sim.Node) sim.Process,
) func(sim.Node) sim.Process {
	return func(n sim.Node) sim.Process {
		if d.runConfig.Roles[n]&(sim.Proposer|sim.Acceptor|sim.Learner) == 0 {
			c := newClient(d.runConfig, d.proposers)
			c.sendsToOneServer = true
			return &clientWithLastReplyRow{c, paxosDisplayRowReply}
		}
		return part(n)
	}
}

// senderRoleAllows reports whether the sender of m is allowed to send this kind of message. Only
// proposers may send prepares and accepts, because a proposal number is unique only if no node but
// its owner uses it (E-38).
func (d *singleDecreeSettings) senderRoleAllows(m *sim.Message) bool {
	return (m.Kind != msgPrepare && m.Kind != msgAccept) ||
		d.runConfig.Roles[m.From]&sim.Proposer != 0
}
