package protocols

import (
	"cmp"
	"strings"

	"github.com/synodlab/synod/core/sim"
)

// This file lists the options that break a rule on which safety depends, and the protocols that are
// flawed by design. A search never calls these safe: if it finds no violation, its bounds were too
// narrow.

// Mistake is an option that breaks a rule on which safety depends, or a flawed protocol.
type Mistake struct {
	Option   string // the option with its value, such as adopt=lowest, or the protocol's name
	Scenario string // the ID of the library's scenario in which it goes wrong
	Case     string // the `case` block of that scenario, or "" for the first
	Needs    string // what it takes to go wrong, or "" if competing leaders or clients suffice
}

// knownMistakes lists the mistakes that are a single value of an option, or a whole protocol if the
// option is "". isHarmless names their exceptions, and combinedPaxosMistake has those that depend on
// more than one value.
var knownMistakes = []struct{ protocol, option, scenario, caseName, needs string }{
	{"two-servers", "", "M-05", "", ""},
	{"leader-accept", "order=none", "M-07", "", ""},
	{"retrans-accept", "takeover=single-server", "M-20", "", needsCrash},
	{"wait-for-learn", "", "M-27", "", needsSuspicion},
	{"leader-ids", "", "M-39", "", needsSuspicion},
	{"rounds", "promise=bare", "M-44", "", ""},
	{"rounds", "promise=others", "M-48", "", ""},
	{"rounds", "learn=on-accept", "M-51", "", needsCrash},
	{"client-server", "seqno=no", "E-06", "", needsResend},
	{"client-server", "ack=no", "E-03", "two", ""},
	{"client-server", "", "E-10", "", ""},
	{"locks", "locks=majority", "E-19", "gap", ""},
	// Each server numbers its own tickets, so no choice of a command is safe.
	{"tickets", "support=own", "E-23", "", ""},
	{"tickets", "support=first", "E-25", "", ""},
	{"tickets", "support=largest", "E-27", "", ""},
	{"three-phase-commit", "", "T-02", "", "a timeout"},
	{"primary-backup", "majority=no", "K-07", "", needsSuspicion},
	{"primary-backup", "", "K-05", "answered", needsCrash},
	{"vote", "mode=many", "L-03", "", ""},
	{"vote", "mode=adopt", "L-06", "", ""},
	{"textbook", "phase1=skip", "B-63", "", ""},
	{"textbook", "raises=no", "B-14", "", needsThirdBallot},
	{"textbook", "accept=literal", "B-14", "", needsThirdBallot},
	{"textbook", "accept=any", "L-03", "", ""},
	{"textbook", "adopt=lowest", "L-04", "lowest", needsThirdBallot},
	{"textbook", "adopt=any", "E-25", "", needsThirdBallot},
	{"textbook", "adopt=none", "T-05", "chosen-twice", ""},
	{"textbook", "report=no", "M-44", "", ""},
	{"textbook", "ballots=one", "B-19", "", "more ballots"},
	{"textbook", "count=across", "B-20", "", "separate learners"},
	{"textbook", "stale=counted", "B-16", "", "a proposer that tries a second ballot"},
	{"textbook", "believe=yes", "B-25", "", ""},
	{"textbook", "tally=messages", "B-17", "", "a duplicated message"},
	{"textbook", "count-nack=yes", "X-07", "counted", "acceptors that send rejections"},
	{"textbook", "refused=failed", "B-22", "", "a client whose proposer is rejected"},
	{"textbook", "answers=early", "B-01", "", needsRestart},
	{"textbook", "recall=promise", "B-06", "", needsRestart},
	{"textbook", "wiped=votes", "B-11", "", "a restart with a wiped disk"},
	{"textbook", "echo=no", "B-21", "", needsForgottenBallot},
	{"view-change", "agree=local", "K-14", "", needsSuspicion},
	{"view-change", "majority=reachable", "K-38", "reachable", needsSuspicion},
	{"view-change", "majority=view", "K-38", "view", needsSuspicion},
	{"view-change", "", "K-40", "", needsCrash},
	{"multi-paxos", "reads=local", "B-38", "", needsRead},
	{"multi-paxos", "damage=hide", "B-61", "", needsDamage},
	{"textbook-log", "parts=first", "B-24", "", ""},
	{"textbook-log", "gaps=compact", "B-26", "compact", ""},
	{"textbook-log", "commit=any", "B-28", "", ""},
	{"textbook-log", "execute=each", "B-29", "", ""},
	{"textbook-log", "once=no", "B-31", "", needsResend},
	{"textbook-log", "once=clock", "B-36", "", needsClocks},
	{"textbook-log", "join=drop", "B-12", "", ""},
	{"textbook-log", "snapshot=no-promise", "B-05", "", needsRestart},
	{"textbook-log", "snapshot=no-votes", "B-33", "", ""},
	{"textbook-log", "snapshot=no-sessions", "B-35", "", needsRestart},
	{"textbook-log", "members=newest", "B-44", "newest", needsNewMembers},
	{"textbook-log", "members=appended", "B-45", "", needsNewMembers},
	{"textbook-log", "promises=first", "B-46", "", needsNewMembers},
	{"textbook-log", "reads=local", "B-38", "", needsRead},
	{"textbook-log", "reads=any-round", "B-40", "", needsRead},
	{"textbook-log", "reads=together", "B-41", "", needsRead},
	{"textbook-log", "reads=lease", "B-43", "drift", needsClocks},
	{"textbook-log", "reads=checked-lease", "B-43", "pause", needsClocks},
	{"textbook-log", "reads=late-lease", "B-43", "late", needsClocks},
	{"textbook-log", "reads=lost-lease", "B-43", "forgets", needsRestart},
	{"textbook-log", "taken=clears", "B-34", "clears", ""},
	{"textbook-log", "taken=any-snapshot", "B-37", "", ""},
	{"textbook-log", "damage=cut", "B-07", "", needsDamage},
	{"textbook-log", "checksum=no", "B-55", "", "a corrupted message"},
}

// The values of Mistake.Needs that several mistakes share.
const (
	needsCrash           = "a crash"
	needsRestart         = "a crash and a restart"
	needsResend          = "a command that is sent twice"
	needsSuspicion       = "a server that is wrongly suspected"
	needsThirdBallot     = "a third ballot"
	needsForgottenBallot = "a proposer that forgets its ballot in a restart"
	needsRead            = "a read that follows a write"
	needsDamage          = "a corrupted record"
	needsClocks          = "clocks that advance"
	needsNewMembers      = "a change of the members"
)

// Mistake returns the reason why the protocol is unsafe on the given nodes, or nil if none is
// known. It ignores options that only keep the protocol from making progress.
func (p *Protocol) Mistake(place *sim.Place, o Options) *Mistake {
	for i := range knownMistakes {
		m := &knownMistakes[i]
		if m.protocol != p.Name {
			continue
		}
		name, value, isOption := strings.Cut(m.option, "=")
		mistake := cmp.Or(m.option, m.protocol)
		if (!isOption || o.has(name, value)) && !isHarmless(mistake, place, o) {
			return &Mistake{mistake, m.scenario, m.caseName, m.needs}
		}
	}
	if p.Name == "textbook" {
		return combinedPaxosMistake(o, len(place.With(sim.Acceptor)))
	}
	return nil
}

// isHarmless reports whether the nodes or the other options turn a mistake into a correct variant.
func isHarmless(mistake string, place *sim.Place, o Options) bool {
	servers := len(place.With(sim.Server))
	clients := len(place.With(sim.Client))
	switch mistake {
	case "phase1=skip":
		// An acceptor that insists on its promised ballot accepts nothing without a prepare.
		return o.has("accept", "equal")
	case "raises=no", "accept=literal":
		// Either rule keeps an older vote from replacing a newer one (B-14).
		return o.has("keep", "highest") || o.has("accept", "equal")
	case "learn=on-accept":
		// The leader and one follower are a majority of three (M-51).
		return servers <= 3
	case "locks=majority":
		// A majority of two servers is both of them.
		return servers <= 2
	case "ack=no":
		return servers == 1
	case "client-server":
		// A single server or a single client puts all commands in one order.
		return servers == 1 || clients <= 1
	case "primary-backup", "view-change":
		// The servers agree on the primary. Only a command that it has not passed on can be lost.
		return servers == 1 || clients == 0
	}
	return false
}

// combinedPaxosMistake returns a mistake of the textbook protocol that depends on a list, on a
// number, or on two options that are each safe alone.
func combinedPaxosMistake(o Options, acceptors int) *Mistake {
	mistake := func(option, scenario, caseName, needs string) *Mistake {
		return &Mistake{option + "=" + strings.Join(o[option], ","), scenario, caseName, needs}
	}
	r := parsePaxosRules(o, acceptors)

	quorum := "quorum"
	if r.prepareQuorum < r.acceptQuorum || o.has("quorum", "majority") {
		quorum = "prepare-quorum"
	}

	// Either of these options lets an acceptor promise the same number twice.
	answersTwice := ""
	if r.prepareRule == "at-least" {
		answersTwice = "answer"
	} else if r.comparesPrepareToAccepted {
		answersTwice = "answer-against"
	}

	switch {
	case !r.durableFields[durableFieldPromised]:
		return mistake("disk", "B-02", "", needsRestart)
	case !r.durableFields[durableFieldAccepted] || !r.durableFields[durableFieldAcceptedValue]:
		return mistake("disk", "B-03", "", needsRestart)
	case r.prepareQuorum+r.acceptQuorum <= acceptors:
		return mistake(quorum, "B-50", "", "")
	case answersTwice != "" && !r.durableFields[durableFieldUsedBallot]:
		return mistake(answersTwice, "L-17", "", needsForgottenBallot)
	case answersTwice != "" && r.nonUniqueBallots:
		return mistake(answersTwice, "B-18", "tickets", "")
	case r.nonUniqueBallots && 2*r.prepareQuorum <= acceptors:
		// Two proposers can then complete phase 1 with the same number.
		return mistake("numbers", "B-18", "tickets", "")
	case !r.durableFields[durableFieldUsedBallot] && 2*r.prepareQuorum <= acceptors:
		// So can one proposer, before and after a restart.
		return mistake("disk", "L-17", "", needsForgottenBallot)
	}
	return nil
}
