package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// warmUpTime and coolDownTime are how long the load runs before a fault, and after the recovery.
const warmUpTime, coolDownTime = time.Second, 3 * time.Second

// A round causes and ends one fault on a new cluster.
type round struct {
	*cluster
	row   *row
	tally *tally
	// checksReports makes the round compare the reports with the fault, which may prolong it.
	checksReports bool

	leader  int
	victims []int
	waiters []waiters // of each node
	details string    // for the progress report

	checkSessions func() error // nil unless the fault comes from withSessions

	tokens      sync.Map     // the last login at each node
	probes      atomic.Int32 // numbers the keys that probe writes
	ackedProbes sync.Map     // holds those that were acknowledged
}

// run follows the steps that the package comment lists, and adds the outcome to the tally.
func (r *round) run(ctx context.Context, number int) error {
	if err := r.chooseLeader(ctx, number); err != nil {
		return err
	}
	// The probes connect and log in now, so that they need not do so after the fault.
	err := forEach(r.nodes(), func(i int) error { return r.awaitWrite(ctx, i, patience) })
	if err != nil {
		return err
	}
	clients, closeClients := context.WithCancel(ctx)
	defer closeClients()
	if err := r.age(clients); err != nil {
		return fmt.Errorf("aging the cluster: %w", err)
	}
	w, err := newWorkload(clients, r.cluster)
	if err != nil {
		return err
	}
	stop := w.start(ctx, r.row.load.interval)
	stopPlain := func() []request { return nil }
	stopLoad := sync.OnceValue(func() time.Time {
		stopped := time.Now()
		var both sync.WaitGroup
		both.Go(stop)
		w.plainRequests = stopPlain()
		both.Wait()
		return stopped
	})
	defer stopLoad()
	sleep(ctx, warmUpTime)
	if err := r.awaitNoTrouble(ctx, "healthy under load"); err != nil {
		return err
	}
	if err := r.chooseVictims(ctx); err != nil {
		return err
	}
	if r.row.impact != nil {
		stop, err := r.startPlainClients(clients)
		if err != nil {
			return err
		}
		stopPlain = stop
	}
	if r.row.load.latency {
		sleep(ctx, baselineTime)
	}

	began := time.Now()
	endFault, err := r.row.begin(r, ctx)
	if err != nil {
		return fmt.Errorf("causing the fault: %w", err)
	}
	ends := time.Now().Add(r.row.length)
	reportErr := r.checkReports(ctx)
	sleep(ctx, time.Until(ends))
	if r.row.load.alone {
		stopLoad() // A starting process would take the CPU for longer than the pause.
	}
	if err := endFault(); err != nil {
		return fmt.Errorf("ending the fault: %w", err)
	}
	renewals := w.renewals()

	took, err := r.awaitRecovery(ctx)
	if err != nil {
		if r.Name == "synod" || !errors.Is(err, errNotBack) {
			return err
		}
		r.note(err.Error())
		if r.row.impact == nil {
			return nil // The history cannot be completed, and nothing is reported from it.
		}
	}
	reportErr = errors.Join(reportErr, r.awaitNoTrouble(ctx, "healthy again"))
	if r.checkSessions != nil {
		reportErr = errors.Join(reportErr, r.checkSessions())
	}
	if !r.row.load.alone {
		sleep(ctx, coolDownTime)
	}
	h, err := r.checkHistory(ctx, w, began, stopLoad(), renewals)
	if err != nil || r.Name != "synod" {
		return err
	}
	for i := range r.Size() {
		reportErr = errors.Join(reportErr, r.checkWaiters(ctx, i))
	}
	closeClients()
	if took > r.row.limit {
		err = fmt.Errorf("the nodes were back after %.1f s, but the limit is %v", took.Seconds(),
			r.row.limit)
	}
	return errors.Join(err, reportErr, r.checkVotesAndData(ctx, h))
}

// checkHistory checks and counts what the clients saw. The load must have stopped.
func (r *round) checkHistory(ctx context.Context, w *workload, began, stopped time.Time,
	renewals []int32,
) (*history, error) {
	ctx, cancel := context.WithTimeout(ctx, nodeWaitTimeout)
	defer cancel()

	// The first victim may be a node of etcd that has not returned.
	reader := r.Clients[(r.victims[0]+1)%r.Size()]
	t := r.tally
	h, err := w.finish(ctx, reader)
	if err != nil {
		return nil, err
	}

	if r.row.impact != nil {
		lost, err := w.countLostLocks(ctx, reader, renewals)
		if err != nil {
			return nil, err
		}
		pause, pausedAt := h.longestPause(began, stopped)
		t.locks += len(w.locks)
		t.lostLocks += lost
		t.watches += len(h.watches)
		t.pauses = append(t.pauses, pause)
		h.countRequests(t, r.victims[0], began)
		t.normal.add(h, r.victims[0], began.Add(-baselineTime), began)
		t.adapted.add(h, r.victims[0], began.Add(adaptationTime), began.Add(r.row.length))
		// A pause that begins long after the fault has another cause, such as a stalled disk.
		r.details += fmt.Sprintf("  writes paused for %v, from %v after the fault began at %s\n",
			pause.Round(time.Millisecond), pausedAt.Sub(began).Round(time.Millisecond),
			began.Format("15:04:05.000"))
		r.details += listErrors("Go", h.requests) + listErrors("plain", h.plainRequests)
	}

	missed := t.missedEvents
	repeated := t.repeatedEvents
	h.countEvents(t, began)
	if t.missedEvents > missed || t.repeatedEvents > repeated {
		err = fmt.Errorf("the watches missed %d events, and repeated or reordered %d",
			t.missedEvents-missed, t.repeatedEvents-repeated)
	}

	if h.watchErr != nil {
		err = fmt.Errorf("a watch ended: %w", h.watchErr)
		// The client was told, so this is no violation of etcd's guarantees.
		if r.Name == "etcd" {
			r.note(err.Error())
			err = nil
		}
	}

	return h, errors.Join(err, h.checkLinearizable())
}

// chooseLeader moves the leadership of a mixed cluster to the other program in the first round,
// away from it in the second, and so on.
func (r *round) chooseLeader(ctx context.Context, number int) error {
	ctx, cancel := context.WithTimeout(ctx, nodeWaitTimeout)
	defer cancel()
	leader, err := r.Leader(ctx)
	otherLeads := number%2 == 0 || r.row.setup.has(withPreviousLeader)
	suits := func(i int) bool { return (r.OtherPrograms[i] != "") == otherLeads }
	i := slices.IndexFunc(r.nodes(), suits)
	if err != nil || suits(leader) || i < 0 {
		return err
	}
	status, err := r.Clients[i].Status(ctx, r.Endpoint(i))
	if err == nil {
		_, err = r.Clients[leader].MoveLeader(ctx, status.Header.MemberId)
	}
	if err != nil {
		return fmt.Errorf("making node %d the leader: %w", i+1, err)
	}
	return nil
}

func (r *round) chooseVictims(ctx context.Context) (err error) {
	if r.leader, err = r.Leader(ctx); err != nil {
		return err
	}
	for _, distance := range r.row.hits {
		if distance == replicaDistance {
			r.victims = append(r.victims, r.Size()-1)
		} else {
			r.victims = append(r.victims, (r.leader+distance)%min(r.Size(), r.countVoters()))
		}
	}
	return nil
}

// countVoters returns the number of voters, including a witness.
func (r *round) countVoters() int {
	if r.LastIsReplica {
		return len(r.Hosts) - 1
	}
	return len(r.Hosts)
}

// hostsExcept returns all other hosts, including that of a witness or a replica.
func (r *round) hostsExcept(some ...int) (others []int) {
	for i := range r.Hosts {
		if !slices.Contains(some, i) {
			others = append(others, i)
		}
	}
	return others
}

// note adds a line below the report, unless it is already there.
func (r *round) note(text string) {
	line := fmt.Sprintf("%s, %s: %s", r.row.name, r.Name, text)
	if !slices.Contains(r.row.notes, line) {
		r.row.notes = append(r.row.notes, line)
	}
}

// numbers converts the indexes of nodes to their numbers.
func numbers(indexes []int) (all []int) {
	for _, i := range indexes {
		all = append(all, i+1)
	}
	return all
}

// forEach calls do for all the nodes at once, waits for the calls, and returns the first error.
func forEach(nodes []int, do func(i int) error) error {
	var calls sync.WaitGroup
	errs := make([]error, len(nodes))
	for n, i := range nodes {
		calls.Go(func() { errs[n] = do(i) })
	}
	calls.Wait()
	return cmp.Or(errs...)
}

// repeat calls do in the background, with pauses, until it fails. The function that it returns
// stops that, and returns do's error.
func repeat(ctx context.Context, pause time.Duration, do func() error) (stop func() error) {
	ctx, cancel := context.WithCancel(ctx)
	result := make(chan error, 1)
	go func() {
		var err error
		for err == nil && ctx.Err() == nil {
			err = do()
			sleep(ctx, pause)
		}
		result <- err
	}()
	return func() error { cancel(); return <-result }
}
