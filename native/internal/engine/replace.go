package engine

import (
	"fmt"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/member"
	"github.com/synodlab/synod/native/internal/engine/peer"
	"github.com/synodlab/synod/native/internal/engine/placement"
	"github.com/synodlab/synod/native/internal/notice"
	"github.com/synodlab/synod/native/wire"
)

// considerReplacement gives the vote of a lost disk to the node's new disk, if package placement
// decides so. On a node with such a disk, it works out when that will happen.
func (l *eventLoop) considerReplacement(v *placement.View, all []wire.PeerStatus) {
	d := placement.Disks{Planned: l.memberRemovals.plannedChanges.ChangesVoters()}
	members := l.core.Era().Members
	d.Voters = members.Voters()
	d.Seen, d.New = l.peers.SurveyDisks(all)
	d.Seen |= l.roster.TakeClaims()
	if v.Chosen > 0 { // before the first slot, there are no states to compare
		d.New &= l.hashChecker.Matching()
	}
	waits := l.awaitsVote()
	if waits {
		d.New = d.New.With(l.cfg.Node)
	}

	l.leaderPolicy.ObserveDisks(v, d)
	if id, absent := l.leaderPolicy.Replacement(v); id != paxos.NoNode {
		l.replaceDisk(id, time.Duration(absent))
	}

	outlook := ""
	// Only a leader can give the vote, and a witness never confirms an absence.
	if waits && v.Leader != paxos.NoNode && members.Witnesses() == 0 {
		outlook = l.describeOutlook(v)
	}
	if outlook != "" && outlook != l.peers.Outlook() {
		notice.Log(l.cfg.Logger, outlook)
	}
	l.peers.SetOutlook(outlook)
}

// awaitsVote reports whether this node has a new disk that may get the vote automatically.
func (l *eventLoop) awaitsVote() bool {
	// Call IsSuccessor even if the setting is off, because it may be turned on later.
	return l.addressBook.IsSuccessor(l.readiness.CaughtUp()) && l.cfg.AutoReplace > 0 &&
		!l.peers.Removed() && !l.cfg.Replica
}

// replaceDisk proposes the same change as `synod member replace`, and keeps the quorum sizes. The
// change is neither queued nor forwarded, because the reasons for it might not last.
func (l *eventLoop) replaceDisk(id paxos.NodeID, absent time.Duration) {
	era := l.core.Era()
	next, waits, err := l.peers.Compose(l.currentTurn.Now, &member.Change{
		Op:      member.Replace,
		Node:    id,
		Prepare: era.Members.Prepare(),
		Accept:  era.Members.Accept(),
	})
	if err != nil || waits.Refuses() {
		return // the disk gets another chance after its next probation
	}
	if _, refusal := l.core.Reconfigure(era.Era, &next); refusal != paxos.Taken {
		return
	}
	l.nextTickAt = l.currentTurn.Now // send the proposal at once
	l.statusReporter.NoteReplacement(id)
	l.cfg.Logger.Warn("replacing a lost disk automatically", "peer", id,
		"old", shortDisk(era.Members.Disk(id)), "new", shortDisk(next.Disk(id)),
		"absent", absent.Round(time.Second))
}

func shortDisk(id paxos.DiskID) string { return fmt.Sprintf("%x", id[:4]) }

func (l *eventLoop) describeOutlook(v *placement.View) string {
	dueAt, obstacle := l.leaderPolicy.Outlook(v)
	if obstacle != "" {
		return peer.OutlookPrefix + ", but " + obstacle
	}
	return peer.OutlookPrefix + " by about " +
		l.cfg.Epoch.Add(time.Duration(dueAt)).UTC().Format(time.DateTime) + " UTC"
}
