package peer

import (
	"fmt"
	"log/slog"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/recording"
	"github.com/synodlab/synod/native/internal/notice"
)

// FeatureLevel tracks the cluster's feature level, a version number that rises when the cluster
// starts to use a newer feature. Every node's program must support that level.
type FeatureLevel struct {
	cfg      *base.Config
	loopTurn *base.Turn
	core     *recording.Core
	peers    *Peers
	roster   *Roster
	current  uint16 // the level that the log has reached
}

// NewFeatureLevel returns a FeatureLevel that starts at level 0.
func NewFeatureLevel(c base.Context, p *Peers, r *Roster) *FeatureLevel {
	return &FeatureLevel{cfg: c.Config, loopTurn: c.Turn, core: c.Core, peers: p, roster: r}
}

// Follow records the state machine's feature level, and from then on refuses nodes that do not
// support it. It is called whenever the level may have risen.
func (f *FeatureLevel) Follow(level uint16, where string) {
	if level > f.current {
		f.current = level
		olderAdmitted := f.roster.raiseFeatureLevel(level)
		notice.Log(f.cfg.Logger, "the cluster uses a feature level that every node must support from now on",
			slog.Int("feature_level", int(level)), slog.String("says", where))
		// Reconnecting pauses writes, so do it only if an older node may still be connected.
		if olderAdmitted && f.peers.network != nil {
			f.peers.Reconnect()
		}
	}
}

// CheckUsable returns the reason why the cluster cannot use a feature level yet, or nil if it can.
// Every voter and every connected learner but a replica must have announced support for the level in
// its handshake. A recently connected node with an older version also blocks the level, because it
// may come back.
func (f *FeatureLevel) CheckUsable(level uint16) error {
	// The level may have been raised in the meantime, and every peer supports the base level.
	if level <= max(f.current, f.cfg.Codec.Format().BaseLevel) {
		return nil
	}
	r := f.core
	now := f.loopTurn.Now
	if !r.IsOpen() {
		return base.ErrNotReady
	}

	era := r.Era()
	all := f.peers.network.Status()
	// Witnesses execute no commands, so they need not support the level.
	missing := era.Members.Voters().Without(f.cfg.Node) &^ era.Members.Witnesses()
	for i := range all {
		p := &all[i]
		id := paxos.NodeID(p.Node)
		seen := f.peers.peerInfo.Nodes[id].SeenAt
		switch {
		case f.peers.IsReplica(id): // it is refused until it has been upgraded
		case p.Up && p.Hello.Level < level:
			return fmt.Errorf("%w: node %d runs an older version", base.ErrOlderNode, id)
		case p.Up:
			missing = missing.Without(id)
		case seen != 0 && now-seen < paxos.Time(nonMemberDialTimeout) &&
			f.roster.SupportedLevel(id) < level:
			missing = missing.With(id)
		}
	}

	for id := range paxos.NodeID(paxos.MaxNodes) {
		if missing.Has(id) {
			return fmt.Errorf("%w: node %d is not connected, so its version is unknown",
				base.ErrOlderNode, id)
		}
	}
	return nil
}

// raiseFeatureLevel sets the feature level that a node must support to be admitted. It reports
// whether a node without that level has been admitted, whose connections the caller must close.
func (r *Roster) raiseFeatureLevel(level uint16) (olderAdmitted bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.featureLevel = level
	olderAdmitted = r.lowestAdmittedLevel < level
	if olderAdmitted {
		r.lowestAdmittedLevel = level
	}
	return olderAdmitted
}

// SupportedLevel returns the feature level in a node's last handshake, or 0 if it has never
// connected.
func (r *Roster) SupportedLevel(id paxos.NodeID) uint16 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.peerHellos[id].Level
}
