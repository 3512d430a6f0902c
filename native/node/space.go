package node

import (
	"context"
	"log/slog"
	"math"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/notice"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

const (
	// DefaultQuotaBytes is how many bytes the store may take, if Config leaves it open.
	DefaultQuotaBytes = 2 << 30
	// leaseBytes is what a lease counts for, as in etcd.
	leaseBytes = 64
	// alarmWarnings is the time between two warnings that an alarm cannot be raised: whoever finds
	// something wrong tries again and again.
	alarmWarnings = paxos.Time(time.Minute)
)

// refuseForSpace answers a command that adds something, if this node's quota has no room for it or
// the alarm of that name is on: nil if neither is so. It comes before the command costs a slot, and
// disk. Nodes may have different quotas, so what they find is no rule for others before it is an
// alarm in the log.
func (n *Node) refuseForSpace(ctx context.Context, command []byte) ([]byte, error) {
	s := n.Stats()
	if n.hasSpace(&s, len(command)) {
		return nil, nil
	}
	var r kv.Request
	if kv.DecodeRequest(command, &r) != nil {
		return nil, nil // the store has the word for it
	}
	// Below this level a compaction keeps what its own revision has deleted, and no write may
	// follow to make a later revision. If an older node is in the way, that has to do.
	if r.Op == kv.OpCompact && r.Revision == s.Revision && n.engine.Space().Wanted() {
		_ = n.engine.UseLevel(ctx, levelOfAlarms)
	}
	added := r.PutBytes()
	if r.Op == kv.OpLeaseGrant {
		added = leaseBytes
	}
	if added == 0 {
		return nil, nil
	}
	refusal := kv.Response{Code: kv.NoSpace, Revision: s.Revision}
	if n.engine.Space().Refuses() { // this needs no alarm, and ends when space returns
		return kv.AppendResponse(nil, &refusal), nil
	}
	if s.Alarms.NoSpace != 0 {
		// It may have been cleared at another node, which this one has not heard of.
		on, err := n.alarms(ctx)
		if err != nil {
			return nil, err
		}
		if on.Corrupt != 0 {
			refusal.Code = kv.Corrupt // which a replica would say first
		}
		if on != (kv.Alarms{}) {
			return kv.AppendResponse(nil, &refusal), nil
		}
		s = n.Stats() // the read has caught up with whatever freed the space
	}
	if !n.hasRoom(&s, added) {
		n.tellFull(ctx, weight(&s))
		return kv.AppendResponse(nil, &refusal), nil
	}
	if s.Bytes+added > n.raiseAt() {
		// If an older node is in the way, the store says that there is no room.
		_ = n.engine.UseLevel(ctx, levelOfAlarms)
	}
	return nil, nil
}

// refuseQueued is base.Dialect.RefuseForSpace.
func (n *Node) refuseQueued(command []byte) []byte {
	if !adds(command) {
		return nil
	}
	return kv.AppendResponse(nil, &kv.Response{Code: kv.NoSpace, Revision: n.Stats().Revision})
}

// adds reports whether a command may add to the store. As in etcd, a transaction does if any of its
// branches may.
func adds(command []byte) bool {
	var r kv.Request
	return kv.DecodeRequest(command, &r) == nil && (r.Op == kv.OpLeaseGrant || r.PutBytes() > 0 ||
		r.Op == kv.OpPart && len(r.Part.Data) > 0)
}

// hasSpace reports whether there is room for any command of that size.
func (n *Node) hasSpace(s *kv.Stats, commandBytes int) bool {
	// What is added cannot be longer than the command.
	most := int64(commandBytes) + leaseBytes
	return s.Alarms.NoSpace == 0 && n.hasRoom(s, most) && s.Bytes+most <= n.raiseAt() &&
		!n.engine.Space().Wanted()
}

// raiseAt returns the size of the store from which its own limit must be lifted by a feature level.
// If the quota is larger, that happens early, because commands in flight are not counted yet.
func (n *Node) raiseAt() int64 {
	limit := n.machine.limit
	switch q := n.quota.configured; {
	case n.machine.published.Load().level >= levelOfAlarms:
		return math.MaxInt64
	case q < 0 || q > limit:
		return limit - limit/8
	}
	return limit
}

// tellFull has all nodes refuse what this one has no room for.
func (n *Node) tellFull(ctx context.Context, bytes int64) {
	err := n.raiseAlarm(ctx, kv.Alarms{NoSpace: 1 << n.cfg.Node})
	if err == nil {
		return
	}
	if n.toldFull.isDue(n.cfg.Now()) {
		n.cfg.Logger.Warn("the quota is used up: this node refuses writes; the others do not, "+
			"since the alarm could not be raised", "bytes", bytes, "quota", n.quota.bytes,
			"err", err)
	}
}

// lastWarning is when the log was warned of something last; 0: never.
type lastWarning struct{ at atomic.Int64 }

// isDue reports whether it is time to warn again, and notes that.
func (w *lastWarning) isDue(now paxos.Time) bool {
	last := w.at.Load()
	return (last == 0 || int64(now)-last > int64(alarmWarnings)) &&
		w.at.CompareAndSwap(last, int64(now))
}

// alarms returns the alarms that are on, as new as an answer of Read.
func (n *Node) alarms(ctx context.Context) (kv.Alarms, error) {
	var r kv.Response
	b, err := n.Read(ctx, kv.AppendRequest(nil, &kv.Request{Op: kv.OpAlarm}))
	if err == nil {
		err = kv.DecodeResponse(b, &r)
	}
	return r.Alarms, err
}

// raiseAlarm has alarms raised, which [kv.Alarms] explains. They stay on until an operator clears
// them. The first one needs a version on all nodes that knows alarms, and ends the way back to an
// older one; the error is that of Do.
func (n *Node) raiseAlarm(ctx context.Context, on kv.Alarms) error {
	_, err := n.Do(ctx, kv.AppendRequest(nil, &kv.Request{Op: kv.OpAlarm, Raise: on}))
	return err
}

// onDiverged is base.Dialect.Diverged. It raises the alarm CORRUPT without making the loop wait. It
// tries only once, because the loop calls it again for as long as the stores differ.
func (n *Node) onDiverged(nodes paxos.NodeSet) {
	on := kv.Alarms{Corrupt: uint64(nodes)}
	if on.Corrupt&^n.Stats().Alarms.Corrupt == 0 || !n.raising.CompareAndSwap(false, true) {
		return
	}
	n.cfg.Env.Go(func() {
		defer n.raising.Store(false)
		ctx, cancel := n.cfg.Env.WithTimeout(n.engine.Context(), base.LeaderWait)
		defer cancel()
		if err := n.raiseAlarm(ctx, on); err != nil && n.toldAlarm.isDue(n.cfg.Now()) {
			n.cfg.Logger.Warn("an alarm could not be raised", "alarm", alarmText(on), "err", err)
		}
	})
}

// logAlarms logs which alarms are on.
func logAlarms(log *slog.Logger, on kv.Alarms) {
	if on == (kv.Alarms{}) {
		notice.Log(log, "no alarm is on any more")
		return
	}
	log.Warn("an alarm is on: all nodes refuse writes until `etcdctl alarm disarm`",
		"alarm", alarmText(on))
}

// alarmText names alarms as an operator reads them: NOSPACE of node 1, CORRUPT of node 3.
func alarmText(a kv.Alarms) (text string) {
	for _, kind := range [...]struct {
		name    string
		members uint64
	}{{"NOSPACE", a.NoSpace}, {"CORRUPT", a.Corrupt}} {
		for id := range 64 {
			if kind.members>>id&1 == 0 {
				continue
			}
			if text != "" {
				text += ", "
			}
			text += kind.name + " of node " + strconv.Itoa(id)
		}
	}
	return text
}
