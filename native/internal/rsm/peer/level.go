package peer

import (
	"fmt"
	"log/slog"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/notice"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

// FeatureLevel is what the nodes of the cluster may use of each other's programs.
type FeatureLevel struct {
	cfg    *base.Config
	peers  *Peers
	roster *Roster
	used   uint16 // that the log has come to
}

// NewFeatureLevel returns the feature level of a cluster that has not raised it.
func NewFeatureLevel(p *Peers, r *Roster) *FeatureLevel {
	return &FeatureLevel{cfg: p.Config, peers: p, roster: r}
}

// Follow shuts out the nodes that do not know a level. It is called with the level of the machine
// whenever that may have risen.
func (f *FeatureLevel) Follow(level uint16, where string) {
	if level > f.used {
		f.used = level
		f.roster.raise(level)
		notice.Log(f.cfg.Logger, "the cluster uses a feature level that older versions do not "+
			"know: they cannot take part any more", slog.Int("level", int(level)),
			slog.String("says", where))
		if f.peers.Network != nil {
			f.peers.ShakeHands() // a node that knows less was admitted before
		}
	}
}

// Obstacle returns why the cluster may not use a feature level yet. It may when every voter,
// and every learner that is there, said in its handshake that it knows the level. A node that was
// there lately with an older program may come back: it is waited for.
func (f *FeatureLevel) Obstacle(level uint16) error {
	if level <= f.used { // somebody else was faster
		return nil
	}
	r, now := f.peers.Replica, f.peers.Turn.Now
	if !r.IsOpen() {
		return base.ErrNotReady
	}
	era, all := r.Era(), f.peers.Network.Status()
	// A witness executes nothing.
	missing := era.Members.Voters().Without(f.cfg.Node) &^ era.Members.Witnesses()
	for i := range all {
		p := &all[i]
		id := paxos.NodeID(p.Node)
		seen := f.peers.Known.Nodes[id].SeenAt
		switch {
		case p.Up && p.Hello.Level < level:
			return fmt.Errorf("%w: node %d runs an older one", base.ErrOlderNode, id)
		case p.Up:
			missing = missing.Without(id)
		case seen != 0 && now-seen < paxos.Time(strangerPatience) && f.roster.Knew(id) < level:
			missing = missing.With(id)
		}
	}
	for id := range paxos.NodeID(paxos.MaxNodes) {
		if missing.Has(id) {
			return fmt.Errorf("%w: node %d is not there to say so", base.ErrOlderNode, id)
		}
	}
	return nil
}

// raise tells which level a node must know to be admitted.
func (r *Roster) raise(level uint16) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.level = level
}

// Knew returns the level that a node told when it was met last; 0 if it was not.
func (r *Roster) Knew(id paxos.NodeID) uint16 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.met[id].Level
}
