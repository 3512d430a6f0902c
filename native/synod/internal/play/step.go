package play

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/synodlab/synod/native/internal/electionreplay"
	"github.com/synodlab/synod/native/internal/flight"
)

const (
	// These times let a visitor see the cluster before and during a fault.
	leadInTime, faultTime = 1200 * time.Millisecond, 2 * time.Second
	// stepTimeout also bounds the number of keys that a step writes.
	stepTimeout  = 2 * time.Minute
	pollInterval = 50 * time.Millisecond
	// silenceTimeout is how long a step waits for a node that it has not harmed.
	silenceTimeout = 10 * time.Second
)

// StepReport is the progress of a step in cluster.json. Its times are in milliseconds.
type StepReport struct {
	Name string `json:"name"`
	// Phase is "writing", "fault", "recovering" and "reading" in turn, and then "done" or "failed".
	Phase     string `json:"phase"`
	Error     string `json:"error,omitempty"`
	Node      int    `json:"node"`           // the victim
	Through   int    `json:"through"`        // the node that the client writes to
	Prefix    string `json:"prefix"`         // of the client's keys
	File      string `json:"file,omitempty"` // the damaged file
	Confirmed int    `json:"confirmed"`
	Chart     []int  `json:"chart"` // the confirmed writes in each tenth of a second
	// FaultAt and RevivedAt count from the start of the chart.
	FaultAt   int64       `json:"fault_at,omitempty"`
	RevivedAt int64       `json:"revived_at,omitempty"`
	Result    *StepResult `json:"result,omitempty"` // only in the phase "done"
	// Incident is the number under which the step's trace is served, once the step has ended.
	Incident int `json:"incident,omitempty"`
}

// StepResult holds the measurements of a step that has run to its end.
type StepResult struct {
	// Pause is the longest time between two confirmed writes, from the fault until another leader
	// confirms writes. If the victim is a follower, it is measured until that has recovered.
	Pause       int64 `json:"pause"`
	PauseBefore int64 `json:"pause_before"` // the longest before the fault
	// Recovery is the time from the victim's return until all is well, or until a new disk votes.
	Recovery    int64 `json:"recovery"`
	Missing     int   `json:"missing"` // the most confirmed writes that any node lacks
	DamageFound bool  `json:"damage_found,omitempty"`
}

// A step injects one fault while a client writes, ends the fault, and reads the writes back.
type step struct {
	fault
	cluster         *localCluster
	victim, through *localNode
	writer          writer
	cancel          context.CancelCauseFunc
	ended           chan struct{}
	recoveredAt     time.Time // when the cluster was seen to be whole again

	mu     sync.Mutex
	report StepReport
}

func (s *step) update(change func(*StepReport)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.report)
}

func (s *step) progress() StepReport {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.report
}

func (s *step) run(ctx context.Context) {
	defer close(s.ended)
	defer s.cancel(nil)
	timeout := time.AfterFunc(stepTimeout, func() {
		s.cancel(fmt.Errorf("the cluster has not recovered after %v", stepTimeout))
	})
	defer timeout.Stop()

	// Another fault, such as a signal from a terminal, would falsify the figures.
	s.cluster.setOnUnplannedExit(func(n *localNode) {
		s.cancel(fmt.Errorf("the process of node %d has ended during the step", n.id))
	})
	for _, n := range s.cluster.nodes {
		if n != s.victim {
			go s.cancelIfSilent(ctx, n)
		}
	}

	writing, stopWriting := context.WithCancel(ctx)
	var client sync.WaitGroup
	client.Go(func() {
		if err := s.writer.run(writing, s.through); err != nil {
			s.cancel(err)
		}
	})
	var result StepResult
	err := s.measure(ctx, &result)
	stopWriting()
	client.Wait()
	if err == nil {
		err = s.verify(ctx, &result)
	}
	if err == nil && !s.hitsLeader {
		s.timeRecovery(ctx, &result)
	}
	s.cluster.setOnUnplannedExit(nil)
	// The page can restart a node that an interrupted step leaves stopped, but cannot resume one.
	err = errors.Join(err, s.cluster.setFrozen(s.victim, false))

	var pause electionreplay.Pause
	// Only the complete measurement of a leader's failure says how long an election has taken.
	if err == nil && s.hitsLeader {
		pause.Leader = strconv.Itoa(s.victim.id)
		pause.Length = time.Duration(result.Pause) * time.Millisecond
	}
	incident := s.cluster.incidents.endStep(s.progress().Name, s.writer.began, pause, err != nil)
	s.update(func(r *StepReport) {
		r.Incident = incident
		if err != nil {
			r.Phase, r.Error = "failed", err.Error()
		} else {
			r.Phase = "done"
			r.Result = &result
		}
	})
}

// cancelIfSilent ends the step if a node stops answering, although its process exists.
func (s *step) cancelIfSilent(ctx context.Context, n *localNode) {
	for ; ctx.Err() == nil; sleep(ctx, watchInterval) {
		patience, cancel := context.WithTimeout(ctx, silenceTimeout)
		_, err := n.get(patience, "/version")
		cancel()
		if errors.Is(err, context.DeadlineExceeded) {
			s.cancel(fmt.Errorf("node %d has not answered for %v", n.id, silenceTimeout))
		}
	}
}

// measure takes the cluster through the fault and the recovery.
func (s *step) measure(ctx context.Context, result *StepResult) error {
	c := s.cluster
	w := &s.writer
	if err := s.writeUntil(ctx, func() bool { return w.now() > leadInTime }); err != nil {
		return err
	}
	// Otherwise the death of a follower could pass for a very quick failover.
	if leads := c.survey(ctx).leader() == s.victim.id; leads != s.hitsLeader {
		return errors.New("the leader changed before the fault")
	}
	result.PauseBefore = longestPause(w.times(), 0).Milliseconds()
	faultAt := w.now()
	if err := s.inject(s); err != nil {
		return err
	}
	s.update(func(r *StepReport) {
		r.Phase = "fault"
		r.FaultAt = faultAt.Milliseconds()
	})
	if err := s.writeUntil(ctx, func() bool { return c.survey(ctx).leader() != 0 }); err != nil {
		return err
	}
	pause := longestPause(w.times(), faultAt)
	until := w.now() + faultTime
	if err := s.writeUntil(ctx, func() bool { return w.now() > until }); err != nil {
		return err
	}

	revivedAt := w.now()
	if err := s.revive(); err != nil {
		return err
	}
	s.update(func(r *StepReport) {
		r.Phase = "recovering"
		r.RevivedAt = revivedAt.Milliseconds()
	})
	err := s.writeUntil(ctx, func() bool { return c.isWhole(c.survey(ctx)) })
	s.recoveredAt = time.Now()
	if !s.hitsLeader {
		pause = longestPause(w.times(), faultAt)
	}
	result.Pause = (pause + time.Millisecond - 1).Milliseconds() // never less than it was
	result.Recovery = (w.now() - revivedAt).Milliseconds()
	return err
}

// timeRecovery measures the recovery of a follower between two lines of the account, so that the
// result agrees with them. If the recordings lack those moments, the step's own measurement stands.
func (s *step) timeRecovery(ctx context.Context, result *StepResult) {
	c := s.cluster
	if s.progress().File != "" {
		clause := "node %d is healthy again, and has not needed the damaged part"
		if result.DamageFound {
			clause = "node %d has found the damage and repaired it, and is healthy again"
		}
		c.evidence.noteRecovery(s.victim, s.recoveredAt, fmt.Sprintf(clause, s.victim.id))
	}

	recordings, err := c.recordings(ctx)
	if err != nil {
		return
	}
	history, _ := flight.Reconstruct(recordings)
	startedAt, isKnown := history.LastStart(uint8(s.victim.id))
	if !isKnown {
		return
	}

	recoveredAt := timeOf(s.recoveredAt)
	// The survey learns only seconds later that a new disk has got its vote.
	if votesAt, found := history.LastReplacement(uint8(s.victim.id)); found && votesAt > startedAt {
		recoveredAt = votesAt
	}
	result.Recovery = (recoveredAt - startedAt).Duration().Milliseconds()
}

// writeUntil waits until a condition holds, and then until a later write is confirmed. Any pause
// that began before the condition held has then been recorded.
func (s *step) writeUntil(ctx context.Context, holds func() bool) error {
	w := &s.writer
	inFlight := 0
	return poll(ctx, func() bool {
		s.update(func(r *StepReport) { r.Confirmed, r.Chart = w.count(), w.chart() })
		if inFlight == 0 && holds() {
			inFlight = w.count() + 1
		}
		return inFlight != 0 && w.count() > inFlight
	})
}

// verify reads the confirmed writes from every node, including the victim.
func (s *step) verify(ctx context.Context, result *StepResult) error {
	s.update(func(r *StepReport) { r.Phase, r.Confirmed = "reading", s.writer.count() })
	for _, n := range s.cluster.nodes {
		if err := poll(ctx, func() bool {
			missing, err := s.writer.readBack(ctx, n)
			result.Missing = max(result.Missing, missing)
			return err == nil
		}); err != nil {
			return err
		}
	}
	if s.progress().File == "" {
		return nil
	}
	metrics, err := s.victim.get(ctx, "/metrics")
	result.DamageFound = reportsDamage.Match(metrics)
	return err
}

func poll(ctx context.Context, done func() bool) error {
	for ctx.Err() == nil && !done() {
		time.Sleep(pollInterval)
	}
	return context.Cause(ctx)
}
