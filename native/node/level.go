package node

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/notice"
	"github.com/synodlab/synod/native/wire"
)

// A LevelError says that this program is too old for its cluster or directory: other nodes use what
// it does not know.
type LevelError struct {
	Dir    string
	Level  uint16 // that the cluster uses
	Knows  uint16 // that this program can do
	Reason string // where that was found
}

func (e *LevelError) Error() string {
	return fmt.Sprintf("data directory %s: %s uses feature level %d, and this program knows only "+
		"levels up to %d: start a newer one", e.Dir, e.Reason, e.Level, e.Knows)
}

// checkLevel refuses a level that this program does not know.
func (c *Config) checkLevel(level uint16, where string) error {
	if level > c.level {
		return &LevelError{Dir: c.Dir, Level: level, Knows: c.level, Reason: where}
	}
	return nil
}

// featureLevel is what the nodes of the cluster may use of each other's programs.
type featureLevel struct {
	cfg    *Config
	peers  *peers
	roster *roster
	used   uint16 // that the log has come to
}

// follow sees that this program can execute what comes next, and that no node takes part that
// cannot. It is called with the level of the store whenever that may have risen.
func (f *featureLevel) follow(level uint16, where string) error {
	if err := f.cfg.checkLevel(level, where); err != nil {
		return err
	}
	if level > f.used {
		f.used = level
		f.roster.raise(level)
		notice.Log(f.cfg.Logger, "the cluster uses a feature level that older versions do not "+
			"know: they cannot take part any more", slog.Int("level", int(level)),
			slog.String("says", where))
		if f.peers.wire != nil {
			f.peers.shakeHands() // a node that knows less was admitted before
		}
	}
	return nil
}

// levelQuestion asks the loop whether a feature level may be proposed.
type levelQuestion struct {
	level  uint16
	answer chan error
}

// answer tells those who wait for a feature level whether they may propose it.
func (f *featureLevel) answer(waiting []levelQuestion) {
	for _, q := range waiting {
		q.answer <- f.obstacle(q.level, f.peers.wire.Status())
	}
}

// obstacle returns why the cluster may not use a feature level yet. It may when every voter,
// and every learner that is there, said in its handshake that it knows the level. A node that was
// there lately with an older program may come back: it is waited for.
func (f *featureLevel) obstacle(level uint16, all []wire.PeerStatus) error {
	if level <= f.used { // somebody else was faster
		return nil
	}
	r, now := f.peers.replica, f.peers.clock.now()
	if !r.IsOpen() {
		return ErrNotReady
	}
	era := r.Era()
	// A witness executes nothing.
	missing := era.Members.Voters().Without(f.cfg.Node) &^ era.Members.Witnesses()
	for i := range all {
		p := &all[i]
		id := paxos.NodeID(p.Node)
		seen := f.peers.known.Nodes[id].SeenAt
		switch {
		case p.Up && p.Hello.Level < level:
			return fmt.Errorf("%w: node %d runs an older one", ErrOlderNode, id)
		case p.Up:
			missing = missing.Without(id)
		case seen != 0 && now-seen < paxos.Time(strangerPatience) && f.roster.knew(id) < level:
			missing = missing.With(id)
		}
	}
	for id := range paxos.NodeID(paxos.MaxNodes) {
		if missing.Has(id) {
			return fmt.Errorf("%w: node %d is not there to say so", ErrOlderNode, id)
		}
	}
	return nil
}

// useLevel has the cluster use a feature level, for a command that needs it, unless it does so
// already. From then on no older program can take part, so it is called for nothing less.
func (n *Node) useLevel(ctx context.Context, level uint16) error {
	for {
		if n.machine.level() >= level {
			return nil
		}
		q := levelQuestion{level, make(chan error, 1)}
		if !n.inbox.put(func(b *batch) { b.levels = append(b.levels, q) }) {
			return ErrStopped
		}
		select {
		case err := <-q.answer:
			if err != nil {
				return err
			}
		case <-n.stopped.Done():
			return ErrStopped
		case <-ctx.Done():
			return ctx.Err()
		}
		// In one step: after each the nodes shake hands anew, and are not there for a moment.
		raise := kv.Request{Op: kv.OpLevel, Level: level}
		if _, err := n.do(ctx, kv.AppendRequest(nil, &raise)); err != nil {
			return err
		}
	}
}

// raise tells which level a node must know to be admitted.
func (r *roster) raise(level uint16) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.level = level
}

// knew returns the level that a node told when it was met last; 0 if it was not.
func (r *roster) knew(id paxos.NodeID) uint16 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.met[id].Level
}
