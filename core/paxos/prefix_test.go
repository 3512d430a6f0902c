package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// loggedFollower is a follower whose records are kept, so that it can be restarted.
type loggedFollower struct {
	*soloReplica
	log []Record
}

func newLoggedFollower(t *testing.T) *loggedFollower {
	l := &loggedFollower{soloReplica: &soloReplica{t: t}}
	require.NoError(t, l.restart(nil))
	return l
}

// sync drains the replica, makes its records durable, and returns how many there were.
func (l *loggedFollower) sync() int {
	written := l.drain().Write
	for _, rec := range written {
		rec.Entries = cloneEntries(rec.Entries)
		l.log = append(l.log, rec)
	}
	l.r.Persisted(l.r.Written())
	l.execute()
	return len(written)
}

// restart reopens the replica and replays its log, together with the snapshot if it is not nil.
func (l *loggedFollower) restart(snapshot *Record) error {
	c := configOf(3, 2, largeLimits(), 1)
	r, err := Open(&c)
	require.NoError(l.t, err)
	l.soloReplica = &soloReplica{t: l.t, clusterSize: 3, r: r}
	for i := range l.log {
		if err := r.Replay(&l.log[i]); err != nil {
			return err
		}
		if i == 0 && snapshot != nil {
			require.NoError(l.t, r.Replay(snapshot))
		}
		l.drain()
		l.execute()
	}
	r.Start(0)
	l.sync()
	return nil
}

// choose makes the follower vote in slot s, and then learn that the slot is chosen.
func (l *loggedFollower) choose(s Slot) {
	b := NewBallot(1, 1, 1)
	l.step(l.accept(1, b, s, s-1, "x"))
	l.sync()
	l.step(Message{Kind: Chosen, From: 1, To: 2, Life: 1, Ballot: b, Chosen: s})
	require.Zero(l.t, l.sync())
}

// heartbeat advances the time to the next heartbeat, and returns how many records the replica
// writes.
func (l *loggedFollower) heartbeat() int {
	l.now = l.r.elector.nextHeartbeatAt
	l.r.Tick(l.now)
	return l.sync()
}

func TestCommitIndexRecordIsWrittenOnceAndOnlyWhenIdle(t *testing.T) {
	l := newLoggedFollower(t)
	for s := Slot(1); s <= 5; s++ {
		l.choose(s)
		require.Zero(t, l.heartbeat())
	}
	require.Equal(t, 1, l.heartbeat())
	require.Zero(t, l.heartbeat()+l.heartbeat())
	require.NoError(t, l.restart(nil))
	require.EqualValues(t, 5, l.r.Prefix())
}

func TestCommitIndexGetsItsOwnLogRecordOnlyIfNeeded(t *testing.T) {
	l := newLoggedFollower(t)
	l.choose(1)
	lsn := l.r.WritePrefix()
	require.Greater(t, lsn, l.r.Durable())
	require.Equal(t, 1, l.sync())
	require.Equal(t, lsn, l.r.WritePrefix())

	l.choose(2)
	l.step(l.accept(1, NewBallot(1, 1, 1), 3, 2, "x"))
	lsn = l.r.WritePrefix()
	require.Equal(t, 1, l.sync())
	require.Equal(t, lsn, l.r.Durable())
	require.NoError(t, l.restart(nil))
	require.EqualValues(t, 2, l.r.Prefix())
}

func TestVotesBelowAnInstalledSnapshotAreNeverReplayedAsChosen(t *testing.T) {
	older := snapshotOf(t, value(9, 1, "a"))
	snapshot := snapshotOf(t, value(9, 1, "a"), value(9, 2, "b"))
	for name, install := range map[string]func(*loggedFollower){
		"while running": func(l *loggedFollower) { require.NoError(t, l.r.Installed(&snapshot)) },
		"across a crash": func(l *loggedFollower) {
			// The snapshot was stored, and the node crashed before it wrote anything else.
			require.NoError(t, l.restart(&snapshot))
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLoggedFollower(t)
			l.step(l.accept(1, NewBallot(1, 1, 1), 1, 0, "lost", "lost too"))
			l.sync()
			install(l)
			l.stepChosen(0, value(9, 3, "c")) // must not be merged into the snapshot's record
			l.sync()

			require.ErrorIs(t, l.restart(nil), ErrSnapshotNeeded)
			require.Zero(t, l.r.Prefix())
			require.ErrorIs(t, l.restart(&older), ErrSnapshotNeeded)
			records := len(l.log)
			require.NoError(t, l.restart(&snapshot))
			require.EqualValues(t, 3, l.r.Prefix())
			require.Len(t, l.log, records, "the install is recorded once")
		})
	}
}

func TestReplicaRestartsFromItsLogWithOrWithoutItsSnapshot(t *testing.T) {
	l := newLoggedFollower(t)
	l.choose(1)
	own := l.checkpoint()
	l.r.WritePrefix()
	l.sync()
	require.NoError(t, l.restart(&own))
	require.NoError(t, l.restart(nil))
	require.EqualValues(t, 1, l.r.Prefix())
}

func TestLogGapDoesNotAdvanceTheChosenPrefix(t *testing.T) {
	l := newLoggedFollower(t)
	l.step(l.accept(1, NewBallot(1, 1, 1), 1, 0, "lost"))
	l.sync()
	l.log = append(l.log, Record{Kind: Chosen, LSN: l.r.Written() + 1, Chosen: 2})
	require.ErrorIs(t, l.restart(nil), ErrSnapshotNeeded)
	require.Zero(t, l.r.Prefix())
}

func TestLogMayBeginRightAfterASnapshotInstall(t *testing.T) {
	snapshot := snapshotOf(t, value(9, 1, "a"))
	l := newLoggedFollower(t)
	require.NoError(t, l.r.Installed(&snapshot))
	var header Record
	l.r.Header(&header)
	l.log = []Record{header}
	l.sync()
	require.NoError(t, l.restart(&snapshot))
}
