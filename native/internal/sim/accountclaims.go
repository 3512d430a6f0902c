package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/flight/account"
)

// This file compares the claims of an account with the ground truth, if they say more than a band of
// the timeline does, such as how a process ended. It shares no code with package account.

// A claim is a clause of an account, or anything else that is said about one moment.
type claim struct {
	accountView // a copy, so that a rule can allow more slack
	account.Claim
	at time.Duration
}

func (c claim) subject() paxos.NodeID { return paxos.NodeID(c.Nodes[0]) }

func (c claim) peer() paxos.NodeID { return paxos.NodeID(c.Peers[0]) }

// forEach makes a rule about one process apply to each node of a claim.
func forEach(holds func(claim, *processLife) bool) func(claim) bool {
	return func(c claim) bool {
		return allNodes(c.Nodes, func(id paxos.NodeID) bool {
			return c.anyLife(id, func(l *processLife) bool { return holds(c, l) })
		})
	}
}

var claimRules = map[account.Form]func(claim) bool{
	account.StartsNewCluster: forEach(claim.startsEmpty),
	account.StartsOnNewDisk:  forEach(claim.startsEmpty),
	account.StartsAgain:      forEach(claim.startsWithData),
	account.StartsWithData:   forEach(claim.startsWithData),
	account.IsHeardAgain:     claim.isHeardAgain,
	account.Follows:          forEach(claim.follows),
	account.ShutsDown:        forEach(claim.stops),
	account.StopsWithError:   forEach(claim.stops),
	account.SeemsKilled:      forEach(claim.isKilled),
	account.EndsUnseen:       forEach(claim.endsUnseen),
	account.EndsOrIsCopied:   forEach(claim.endsUnseen),

	account.IsElected:      claim.isElected,
	account.IsElectedAgain: claim.isElected,
	account.TakesOver:      claim.takesOver,
	account.WasElected:     claim.wasElected,
	account.EndsOutage:     claim.hadNoLeader,
	account.ReplacesSilent: claim.replacesSilent,

	account.BecomesVoter: claim.changesVote,
	account.RegainsVote:  claim.changesVote,
	account.LosesVote:    claim.changesVote,
	account.AreVoters:    claim.areVoters,
	account.KeepVotes:    claim.keepsVoters,

	account.HasEarlierFault: claim.hasEarlierLine,
	account.IsDown:          claim.wasSilent,
	account.IsSilent:        claim.wasSilent,
	account.LeadsAtEnd:      claim.isLeading,
	account.HasHadNoLeader:  claim.hadNoLeader,
	account.HasNoLeader:     claim.hasNoLeader,
	account.ShowsNoLeader:   claim.showsNoLeader,

	account.LacksRecording:    claim.lacksRecording,
	account.BeginsWithNewDisk: forEach(claim.ranOnOldDisk),
	account.GivesTheTime:      claim.namesFirstClock,
	account.ClockIsAhead:      claim.isClockOff,
	account.ClockIsBehind:     claim.isClockOff,
	account.SharesNoMessage:   claim.sharesNoMessage,
}

// checkLine returns the problem with one line, or "".
func (v *accountView) checkLine(line account.Line) string {
	c := claim{accountView: *v, at: v.timeOf(line.At)}
	if line.Quotation != "" && !c.haveSaid(line.Nodes, line.Quotation) {
		return "the quotation is false"
	}

	for _, c.Claim = range line.Claims {
		namesLeader := slices.Contains(c.Nodes, line.Leader) || slices.Contains(c.Peers, line.Leader)
		if namesLeader && !c.leadsDuring(paxos.NodeID(line.Leader), c.around(c.at)) {
			return "it names the wrong leader"
		}
		if holds := claimRules[c.Form]; holds != nil && !holds(c) {
			return fmt.Sprintf("the claim %+v is false", c.Claim)
		}
	}
	return ""
}

func all[T any](items []T, holds func(T) bool) bool {
	return !slices.ContainsFunc(items, func(item T) bool { return !holds(item) })
}

func allNodes(ids []uint8, holds func(paxos.NodeID) bool) bool {
	return all(ids, func(id uint8) bool { return holds(paxos.NodeID(id)) })
}
