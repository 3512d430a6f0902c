package peer

import (
	"cmp"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/health"
)

// CheckState returns an error if this node knows that its state is wrong. It is the only place that
// decides this. Such a node keeps voting, but gives nothing from its state to clients or peers. Any
// goroutine may call it.
func (hc *HashChecker) CheckState() error {
	switch {
	case hc.restoreLostData():
		return base.ErrRestoreLostData
	case hc.Replay.differs.Load():
		return base.ErrReplayChanged
	case !hc.Diverged():
		return nil
	case hc.userMachine != nil:
		return base.ErrOutvoted
	}
	return base.ErrAstray
}

// RollbackNeedsLog reports whether the state is wrong, and other code could compute the right one
// from the stored snapshots and the log.
func (hc *HashChecker) RollbackNeedsLog() bool {
	return hc.userMachine != nil && hc.CheckState() != nil
}

// suspect reports whether this node contradicts what it had stored. It then keeps its hash to
// itself, so that a faulty deploy to most nodes cannot outvote the others. It stores no verdict,
// because that would outlast the rollback.
func (hc *HashChecker) suspect() bool { return hc.restoreLostData() || hc.Replay.differs.Load() }

func (hc *HashChecker) restoreLoss() *base.RestoreLoss {
	if hc.userMachine == nil {
		return nil
	}
	return hc.userMachine.RestoreLoss()
}

func (hc *HashChecker) restoreLostData() bool {
	loss := hc.restoreLoss()
	return loss != nil && loss.Refuses
}

// LogRestoreLoss logs the details, which may quote the state and so belong in no error. Any
// goroutine may call it.
func (hc *HashChecker) LogRestoreLoss() {
	switch loss := hc.restoreLoss(); {
	case loss == nil:
	case loss.Refuses:
		hc.cfg.Logger.Error(health.RestoreLostData.New().String(), "detail", loss.Detail)
	default:
		hc.cfg.Logger.Warn(health.RestoreIncomplete.New().String(), "detail", loss.Detail)
	}
}

func (hc *HashChecker) suspicionCondition() health.Condition {
	switch {
	case hc.restoreLostData():
		return health.RestoreLostData.New()
	case hc.Replay.differs.Load():
		return hc.Replay.condition()
	case hc.restoreLoss() != nil:
		return health.RestoreIncomplete.New()
	}
	return health.Condition{}
}

// SoundPeers returns the voters that can serve in place of this node, while its state is wrong. Any
// goroutine may call it.
func (hc *HashChecker) SoundPeers() paxos.NodeSet { return paxos.NodeSet(hc.soundPeers.Load()) }

// deferToSoundPeers finds those voters, and gives one of them the leadership.
func (hc *HashChecker) deferToSoundPeers() {
	var sound paxos.NodeSet
	switch {
	case hc.suspect():
		sound = hc.peersThatSendHashes() &^ hc.peersAgainstEarlierResults()
	case hc.Diverged():
		sound = cmp.Or(hc.agreeingMajority(), hc.verdict.Majority) & hc.differingPeers
	}
	sound &= hc.voters
	hc.soundPeers.Store(uint32(sound))

	if hc.core.Role() != paxos.Leader {
		return
	}
	for sound != 0 && hc.core.Transfer(sound.Next(0)) != paxos.Taken {
		sound = sound.Without(sound.Next(0))
	}
}

// peersThatSendHashes returns the connected peers that have a state and are not suspect.
func (hc *HashChecker) peersThatSendHashes() (out paxos.NodeSet) {
	for id := hc.connected.Next(0); id != paxos.NoNode; id = hc.connected.Next(id + 1) {
		if hc.peerReports[id].Slot != 0 {
			out = out.With(id)
		}
	}
	return out
}

// Accepted records that the entry in a slot has given every node the same state.
func (hc *HashChecker) Accepted(slot paxos.Slot) {
	hc.forgetState(slot)
	hc.outvotedPeers = 0
	hc.Results.forgetUpTo(slot)
	hc.Replay.forgetUpTo(slot)
	hc.LogRestoreLoss()

	// A replay also passes the states that were accepted before the verdict.
	switch v := &hc.verdict; {
	case slot > v.Slot:
		v.inForce.Store(false)
		v.Result = nil
		v.save()
	case v.Result != nil:
		hc.Results.doubt(v.Result.Slot)
	}
}
