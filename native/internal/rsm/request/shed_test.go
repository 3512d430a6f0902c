package request

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/frame"
)

func TestFollowerShedsLongQueuedCommandsAfterTheLeaderReportsBusy(t *testing.T) {
	const second = paxos.Time(time.Second)
	k, late := oneForwardedProposal()
	k.loopTurn.Now, late.dispatchedAt = 7*second, 7*second
	queued := func(since paxos.Time) *Proposal {
		p := NewProposal(nil, NewCall())
		p.arrivedAt, p.waitedInQueue = since, true
		return p
	}
	require.False(t, k.shedIfDeadlineTooClose(k.loopTurn.Now, queued(second), 0))
	k.OnForwardResult(k.loopTurn.Now, 2, &frame.Frame{ID: late.id, Outcome: frame.Busy})
	require.ErrorIs(t, answerOf(k.clients, &late.request).err, base.ErrBusy)
	require.True(t, k.shedIfDeadlineTooClose(k.loopTurn.Now, queued(second), 0))
	require.False(t, k.shedIfDeadlineTooClose(k.loopTurn.Now, queued(6*second), 0))
}

func TestResentCommandIsNeverReportedAsRefused(t *testing.T) {
	k, p := oneForwardedProposal()
	p.inDoubt = true
	k.OnForwardResult(1, 2, &frame.Frame{ID: p.id, Outcome: frame.Busy})
	require.Nil(t, answerOf(k.clients, &p.request))
}

func TestAdmissionControlAllocatesNothing(t *testing.T) {
	k, p := oneForwardedProposal()
	require.Zero(t, testing.AllocsPerRun(1000, func() {
		k.loopTurn.Now += paxos.Time(time.Millisecond)
		now := k.loopTurn.Now
		k.admit(now, p)
		k.proposeWindow.noteCommandSent(now, 1, 100)
		k.proposeWindow.noteCommandsFinished(now, 0, 1)
		k.recordExecution(&p.commandLoadSample)
		k.predictor.removePendingWork(now, p.costBytes)
	}))
}
