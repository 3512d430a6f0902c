package sim

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/frame"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// groundTruth notes what really happens in a run, without looking at any node's trace events. The
// methods of a nil *groundTruth do nothing.
type groundTruth struct {
	lives  []*processLife
	reigns []*reign

	proposedAt []time.Duration // when each slot first got a vote, from slot 1 on
	// chosenAt holds when a leader first knew each slot to be chosen. A follower can know earlier, but
	// no client is served while the leader does not hear it.
	chosenAt []time.Duration

	slowMessages []interval // from the sending to the arrival of each message that a fault has delayed
	slowJobs     []interval // the jobs of disks and state machines that took more than a moment
}

// An interval is a span of virtual time.
type interval struct{ from, to time.Duration }

func (i interval) overlaps(other interval) bool { return i.from <= other.to && other.from <= i.to }

func (i interval) String() string {
	if i.to == foreverDuration {
		return fmt.Sprintf("from %.3f on", i.from.Seconds())
	}
	return fmt.Sprintf("from %.3f to %.3f", i.from.Seconds(), i.to.Seconds())
}

// A processLife is the history of one process.
type processLife struct {
	interval // its to is foreverDuration while the process runs
	id       paxos.NodeID
	disk     *memfs.Disk

	startedEmpty bool          // its replica started without any records, or has not started
	stopped      bool          // it has ended by itself or on request, and was not killed before that
	lostEvents   bool          // it died while its disk was stalled
	stalledUntil time.Duration // the end of the last disk job that waited for a stall
	pauses       []interval
	// arrivedAt holds the times of the Paxos messages from each peer. heardAt omits those that the
	// node has not passed to its replica, as during its start.
	arrivedAt, heardAt [paxos.MaxNodes][]time.Duration
	beatsTo            [paxos.MaxNodes][]time.Duration // when it sent a heartbeat to each peer
	// claimedAt holds the times of the heartbeats in which the owner of a ballot has claimed to lead.
	claimedAt map[paxos.Ballot][]time.Duration

	campaignedAt time.Duration // when it last became a candidate
	role         paxos.Role
	lackedVoteAt time.Duration // the last time at which its disk had no vote, or 0

	configs []learnedConfig
	leaders []followedLeader
	reign   *reign // nil unless it leads

	flightEvents  []byte        // as written by its end
	flightInputs  []byte        // only in an idle run
	recordedFrom  time.Duration // the time of the first of them
	recordedUntil time.Duration // the time of the last
}

// A reign is the time in which a replica has the role of the leader, with one ballot.
type reign struct {
	interval
	life         *processLife
	ballot       paxos.Ballot
	campaignedAt time.Duration // when it became a candidate
	successor    paxos.NodeID  // the node that it told to take over, or 0
}

type learnedConfig struct {
	at time.Duration
	paxos.Governed
}

type followedLeader struct {
	at     time.Duration
	leader paxos.NodeID
}

func newGroundTruth(isWanted bool) *groundTruth {
	if !isWanted {
		return nil
	}
	return new(groundTruth)
}

func (g *groundTruth) noteStart(p *Process) {
	if g == nil {
		return
	}
	p.life = &processLife{
		interval:     interval{p.world.now, foreverDuration},
		id:           p.ID(),
		disk:         p.machine.disk,
		startedEmpty: true,
		claimedAt:    map[paxos.Ballot][]time.Duration{},
	}
	g.lives = append(g.lives, p.life)
}

// noteReplay notes that a process has found a record on its disk.
func (g *groundTruth) noteReplay(p *Process, rec *paxos.Record) {
	// A node can replay its format without having a single record in its log.
	isFromLog := rec.Kind != paxos.Format || rec.LSN != 0
	if g != nil && isFromLog {
		p.life.startedEmpty = false
	}
}

func (g *groundTruth) noteEnd(p *Process) {
	if g == nil {
		return
	}
	life := p.life
	life.to = p.world.now
	if life.reign != nil {
		life.reign.to = life.to
	}
	life.takeRecording(p)
}

// takeRecording copies what the flight recorder of a process has written.
func (l *processLife) takeRecording(p *Process) {
	l.lostEvents = l.stalledUntil > max(p.world.now-time.Second, 0)
	if p.Engine == nil {
		return
	}
	l.stopped = p.stopping || base.Closed(p.Engine.Done())
	recording := p.Engine.WrittenFlightRecording()
	l.flightEvents = recording.Events
	if p.world.options.Idle {
		l.flightInputs = recording.Inputs
	}
	l.recordedFrom = l.from
	l.recordedUntil = timeOfLastLine(l.flightEvents)

	firstLine, _, _ := bytes.Cut(l.flightEvents, []byte("\n"))
	var first struct {
		At         int64
		Kind, Note string
	}
	if json.Unmarshal(firstLine, &first) != nil || first.Kind == "restart" || first.Note == "starts" {
		return
	}

	// The recorder has deleted its oldest files. On a real disk, those of earlier processes go first.
	l.recordedFrom = time.UnixMicro(first.At).Sub(simulationStartTime)
	for _, earlier := range p.world.truth.lives {
		if earlier != l && earlier.disk == l.disk {
			earlier.flightEvents = nil
		}
	}
}

func timeOfLastLine(lines []byte) time.Duration {
	lines = bytes.TrimSuffix(lines, []byte("\n"))
	var last struct{ At int64 }
	if json.Unmarshal(lines[bytes.LastIndexByte(lines, '\n')+1:], &last) != nil {
		return 0
	}
	return time.UnixMicro(last.At).Sub(simulationStartTime)
}

func (g *groundTruth) notePause(p *Process, lasts time.Duration) {
	if g != nil {
		p.life.pauses = append(p.life.pauses, interval{p.world.now, p.world.now + lasts})
	}
}

// noteDiskStall notes that a disk job of a process has to wait until the given time.
func (g *groundTruth) noteDiskStall(p *Process, until time.Duration) {
	if g != nil && p.life != nil {
		p.life.stalledUntil = max(p.life.stalledUntil, until)
	}
}

// noteJob notes how long a job of a disk or a state machine will take.
func (g *groundTruth) noteJob(p *Process, takes time.Duration) {
	if g != nil && takes > time.Millisecond {
		g.slowJobs = append(g.slowJobs, interval{p.world.now, p.world.now + takes})
	}
}

func (g *groundTruth) noteMessage(p *Process, m *paxos.Message) {
	if g == nil {
		return
	}
	p.life.heardAt[m.From] = append(p.life.heardAt[m.From], p.world.now)
	if m.Kind == paxos.Beat && m.Ballot != 0 && m.Ballot.Node() == m.From {
		p.life.claimedAt[m.Ballot] = append(p.life.claimedAt[m.Ballot], p.world.now)
	}
}

// noteArrival notes a frame that has spent the given interval in the network. A paused process reads
// it later than that.
func (g *groundTruth) noteArrival(p *Process, from paxos.NodeID, data []byte, transit interval) {
	if g == nil || frame.Kind(data[0]) != frame.Message {
		return
	}
	p.life.arrivedAt[from] = append(p.life.arrivedAt[from], p.world.now)
	if transit.to-transit.from > p.world.Plan.LinkTime {
		g.slowMessages = append(g.slowMessages, transit)
	}
}

// longestDelay returns how long the slowest message took that was in flight during an interval, or 0
// if none was slower than usual.
func (g *groundTruth) longestDelay(during interval) (longest time.Duration) {
	for _, transit := range g.slowMessages {
		if transit.overlaps(during) {
			longest = max(longest, transit.to-transit.from)
		}
	}
	return longest
}

// campaignNowFlag is the flag in a heartbeat's Round with which a leader hands over.
const campaignNowFlag = 1 << 2

func (g *groundTruth) noteOutput(p *Process, r *paxos.Replica, out *paxos.Output) {
	if g == nil {
		return
	}
	life := p.life
	now := p.world.now

	if old := life.reign; old != nil && (r.Role() != paxos.Leader || r.Ballot() != old.ballot) {
		old.to = now
		life.reign = nil
	}
	for i := range out.Send {
		m := &out.Send[i]
		if m.Kind != paxos.Beat {
			continue
		}
		life.beatsTo[m.To] = append(life.beatsTo[m.To], now)
		if m.Round&campaignNowFlag != 0 {
			g.noteHandOver(life, m, now)
		}
	}
	if r.Role() != life.role && life.role != paxos.Candidate {
		life.campaignedAt = now
	}
	life.role = r.Role()
	if r.Role() == paxos.Leader && life.reign == nil {
		life.reign = &reign{interval: interval{now, foreverDuration}, life: life, ballot: r.Ballot()}
		life.reign.campaignedAt = life.campaignedAt
		g.reigns = append(g.reigns, life.reign)
	}

	if !r.Votes() {
		life.lackedVoteAt = now
	}
	if n := len(life.leaders); n == 0 || life.leaders[n-1].leader != r.Leader() {
		life.leaders = append(life.leaders, followedLeader{now, r.Leader()})
	}
	if n := len(life.configs); n == 0 || life.configs[n-1].Era != r.Era().Era {
		life.configs = append(life.configs, learnedConfig{now, r.Era()})
	}

	for i := range out.Write {
		if w := &out.Write[i]; w.Kind == paxos.Accepted {
			g.proposedAt = padWith(g.proposedAt, int(w.Span.Hi)-1, now)
		}
	}
	if r.Role() == paxos.Leader {
		g.chosenAt = padWith(g.chosenAt, int(r.Prefix()), now)
	}
}

func (g *groundTruth) noteHandOver(life *processLife, m *paxos.Message, now time.Duration) {
	i := slices.IndexFunc(g.reigns, func(r *reign) bool { return r.ballot == m.Ballot })
	if i < 0 { // the node has won and handed over in one step
		i = len(g.reigns)
		g.reigns = append(g.reigns, &reign{interval: interval{now, now}, life: life, ballot: m.Ballot})
		g.reigns[i].campaignedAt = now
	}
	g.reigns[i].successor = m.To
}

func padWith(times []time.Duration, length int, at time.Duration) []time.Duration {
	for len(times) < length {
		times = append(times, at)
	}
	return times
}

func (l *processLife) hasRecordedStop() bool {
	return bytes.Contains(l.flightEvents, []byte(`"stops`))
}

// isPausedDuring reports whether the process was paused at any time in an interval.
func (l *processLife) isPausedDuring(i interval) bool {
	return slices.ContainsFunc(l.pauses, i.overlaps)
}

// heardDuring reports whether the process received a message from a peer in an interval.
func (l *processLife) heardDuring(peer paxos.NodeID, i interval) bool {
	return i.containsAny(l.heardAt[peer])
}

// containsAny reports whether an interval contains one of the given times, which are in order.
func (i interval) containsAny(times []time.Duration) bool {
	next, _ := slices.BinarySearch(times, i.from)
	return next < len(times) && times[next] <= i.to
}

// followsDuring reports whether the process took a node for its leader at any time in an interval.
func (l *processLife) followsDuring(leader paxos.NodeID, i interval) bool {
	for k, f := range l.leaders {
		until := l.to
		if k+1 < len(l.leaders) {
			until = l.leaders[k+1].at
		}
		if f.leader == leader && i.overlaps(interval{f.at, until}) {
			return true
		}
	}
	return false
}

// madeProgressWithin reports whether a slot was both proposed and chosen within an interval. A slot
// does not count if it was chosen by a node that woke up, because its proposer need not have been
// running any more. Neither does one just before a death, which the last heartbeat dates early.
func (g *groundTruth) madeProgressWithin(i interval) bool {
	first, _ := slices.BinarySearch(g.proposedAt, i.from)
	for slot := first; slot < min(len(g.proposedAt), len(g.chosenAt)); slot++ {
		voting := interval{g.proposedAt[slot], g.chosenAt[slot]}
		if voting.to > i.to {
			break
		}
		endsDuring := func(pause interval) bool { return voting.overlaps(interval{pause.to, pause.to}) }
		wakes := func(l *processLife) bool { return slices.ContainsFunc(l.pauses, endsDuring) }
		dies := func(l *processLife) bool { return voting.to <= l.to && l.to < voting.to+100*time.Millisecond }
		if !slices.ContainsFunc(g.lives, wakes) && !slices.ContainsFunc(g.lives, dies) {
			return true
		}
	}
	return false
}
