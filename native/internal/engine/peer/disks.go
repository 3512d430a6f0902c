package peer

import (
	"crypto/x509"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/wire"
)

// This file collects the evidence for replacing a lost disk automatically, on which package
// placement decides.

// noteClaim records a handshake, before it is checked, if it comes from a voting disk or from a
// second new disk under a voter's number. The caller holds the lock.
func (r *Roster) noteClaim(h *wire.Hello) {
	id := paxos.NodeID(h.Node)
	disk := paxos.DiskID(h.Disk)
	voting := r.members.Disk(id)
	isRival := func(other paxos.DiskID) bool {
		return other != disk && other != voting && other != paxos.DiskID{}
	}
	if disk == voting || isRival(r.peerHellos[id].Disk) || isRival(r.lastClaimants[id]) {
		r.claimedNumbers = r.claimedNumbers.With(id)
	}
	r.lastClaimants[id] = disk
}

// NoteInvalidCertificate records a connection that TLS refused, before it could name its disk. It
// counts as a claim by the voting disk of each node that the certificate names. The certificate may
// be forged, but a claim can only delay a replacement.
func (r *Roster) NoteInvalidCertificate(cert *x509.Certificate) {
	r.mu.Lock()
	defer r.mu.Unlock()
	voters := r.members.Voters().Without(r.cfg.Node)
	for id := voters.Next(0); id != paxos.NoNode; id = voters.Next(id + 1) {
		h := wire.Hello{Node: uint8(id), Certificate: cert}
		if verifyIdentity(r.cfg, &h, &r.addresses[id]) == nil {
			r.claimedNumbers = r.claimedNumbers.With(id)
		}
	}
}

// TakeClaims returns the node numbers that their voting disk, or a second new disk, has claimed in
// a handshake since the last call. It includes the handshakes that were refused.
func (r *Roster) TakeClaims() (claimed paxos.NodeSet) {
	r.mu.Lock()
	defer r.mu.Unlock()
	claimed = r.claimedNumbers
	r.claimedNumbers = 0
	return claimed
}

// SurveyDisks returns the voters whose disks may be in contact with this node, and those that are
// connected with a disk that has never voted.
func (p *Peers) SurveyDisks(all []wire.PeerStatus) (present, fresh paxos.NodeSet) {
	members := p.core.Era().Members
	for i := range all {
		s := &all[i]
		id := paxos.NodeID(s.Node)
		voting := members.Disk(id)
		info := &p.peerInfo.Nodes[id]
		switch {
		case members.Life(id) == 0:
		// A dial that fails over a certificate shows no disk, so assume that it is the voting one.
		case s.Refused, s.Up && paxos.DiskID(s.Hello.Disk) == voting,
			// The disk may be able to dial this node although this node cannot dial it.
			info.Disk == voting && p.loopTurn.Now-info.HeardAt < 2*base.StatusPeriod:
			present = present.With(id)
		// A disk stores its incarnation number when it becomes a voter, and keeps it for good.
		case s.Up && s.Hello.Life == 0 && paxos.DiskID(s.Hello.Disk) == info.Disk &&
			!p.excludedPeers.Has(id):
			fresh = fresh.With(id)
		}
	}
	return present, fresh
}

// IsSuccessor reports whether this disk may take over the vote of its node number without an
// operator. The answer is provisional until this process has caught up with the cluster.
//
// A disk may succeed only the voter that it found when it first caught up. Having no incarnation
// number is not enough, because a replaced disk may have been copied before it got one, or may have
// stopped before it learned of it.
func (ab *AddressBook) IsSuccessor(caughtUp bool) bool {
	if ab.core.Life() != 0 {
		return false
	}
	members := ab.core.Era().Members
	voter := members.Life(ab.cfg.Node)
	if caughtUp && ab.predecessor == nil {
		ab.predecessor = new(voter)
	}
	return voter != 0 && (!caughtUp || voter == *ab.predecessor)
}

// OutlookPrefix begins every Outlook.
const OutlookPrefix = "this new disk will get the vote automatically"

// Outlook says when this node's new disk will get the vote automatically, or what prevents that. It
// returns "" if the disk votes, or if it needs an operator in any case.
func (p *Peers) Outlook() string { return p.replacementOutlook }

// SetOutlook sets the result of Outlook.
func (p *Peers) SetOutlook(text string) { p.replacementOutlook = text }
