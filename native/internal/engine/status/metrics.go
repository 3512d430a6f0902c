package status

import (
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/recording"
	"github.com/synodlab/synod/native/internal/engine/request"
	"github.com/synodlab/synod/native/internal/engine/storage"
	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/internal/metric"
)

// Metrics are the Prometheus metrics that every replicated state machine has. Collect runs on other
// goroutines, which must not touch the core. The event loop therefore copies the core's
// numbers here twice a second.
type Metrics struct {
	cfg            *base.Config
	core           *recording.Core
	counters       *base.Counters
	network        base.Network
	storage        *storage.Storage
	reporter       *Reporter
	clients        *request.Clients
	fsyncHistogram *metric.Histogram

	mu               sync.Mutex // guards what follows
	coreCounters     []uint64   // indexed by paxos.Counter; empty before bootstrap
	queuedCommands   int        // commands that have not been given to a leader yet
	inFlightCommands int        // commands of this node's clients that were given to a leader
	leaderPatience   time.Duration
}

// NewMetrics returns the metrics of a node.
func NewMetrics(c base.Context, r *Reporter, clients *request.Clients,
	s *storage.Storage) *Metrics {
	return &Metrics{
		cfg:            c.Config,
		core:           c.Core,
		counters:       c.Counters,
		storage:        s,
		reporter:       r,
		clients:        clients,
		fsyncHistogram: SyncHistogram("synod_fsync_seconds"),
	}
}

// SetNetwork sets the network. It must be called before Collect.
func (m *Metrics) SetNetwork(n base.Network) { m.network = n }

// SyncHistogram returns a histogram for the durations of syncs.
func SyncHistogram(name string) *metric.Histogram {
	// The buckets range from 50 µs, for a fast disk, to 1.6 s, which is more than the default
	// election timeout.
	return metric.NewHistogram(&metric.Desc{
		Name: name,
		Help: "The time that each sync of the log takes, in seconds.",
	}, 50e-6, 16)
}

// Synced notes the duration of a sync. Any goroutine may call it.
func (m *Metrics) Synced(took time.Duration) {
	m.fsyncHistogram.Observe(took.Seconds())
	if onSync := m.cfg.OnSync; onSync != nil {
		onSync(took)
	}
}

// Copy saves the queue lengths, the core's counters and the patience of its watchdog for Collect.
// The event loop calls it.
func (m *Metrics) Copy(queued, open int, watchdog *paxos.Watchdog) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.queuedCommands = queued
	m.inFlightCommands = open
	m.coreCounters = m.coreCounters[:0]
	if r := m.core; r.IsOpen() {
		m.leaderPatience = time.Duration(watchdog.Patience())
		for i := range paxos.Counters() {
			m.coreCounters = append(m.coreCounters, r.Counter(paxos.Counter(i)))
		}
	}
}

// Describe returns the description of the metric synod_name.
func Describe(name, help string, labels ...string) *metric.Desc {
	return &metric.Desc{Name: "synod_" + name, Help: help, Labels: labels}
}

// The help texts appear at /metrics and in the manual. The names must not change, because
// dashboards use them.
var (
	conditionMetric = Describe("condition",
		"The value is 1 while this node reports the named condition, and 0 otherwise.", "name",
		"severity")
	replacementsMetric = Describe("automatic_replacements_total",
		"The number of times that this node, as the leader, has proposed to give the vote of a lost disk to a new one without an operator.")
	chosenSlotsMetric = Describe("chosen_slots",
		"The number of consecutive log slots that this node knows to be chosen.")
	appliedSlotsMetric = Describe("applied_slots",
		"The number of log slots that this node has executed.")
	isLeaderMetric = Describe("leads",
		"The value is 1 if this node is the leader, and 0 otherwise.")
	leaderIDMetric = Describe("leader",
		"The node number of the leader that this node follows, or 0 if no leader is known.")
	leaderPatienceMetric = Describe("leader_patience_seconds",
		"The time for which this node lets a request wait for a silent leader before it asks for an election, apart from two round trips. "+
			"It rises with the delays of the last five to ten minutes, up to the election timeout.")
	ballotRoundMetric = Describe("ballot_round",
		"The round of the highest ballot that this node has promised. It rises with each election.")
	divergedPeersMetric = Describe("other_stores",
		"The number of nodes whose state was found to differ from this node's.")
	diskFullMetric = Describe("disk_full",
		"The value is 1 if the disk is nearly full, 2 if the log is waiting for free space, and 0 otherwise.")
	diskUnwritableMetric = Describe("disk_unwritable",
		"The value is 1 after a write to the log has failed, and while the data directory is missing. "+
			"The node then does not vote.")
	diskStalledMetric = Describe("disk_stalled",
		"The value is 1 while a write to the log has been running for more than 2 seconds, or two election timeouts if that is longer.")
	catchingUpMetric = Describe("catching_up",
		"The value is 1 from startup until the node has caught up, and whenever it is more than 3 seconds behind a peer.")
	damageFoundMetric = Describe("damage_found_total",
		"The number of times that this node has found a damaged file.")
	repairingMetric = Describe("repairing",
		"The value is 1 while a damaged file is being replaced.")
	peerLagMetric = Describe("peer_behind_slots",
		"The number of chosen slots by which each connected peer trails this node, as of the peer's last heartbeat. "+
			"The leader's values are the most accurate.", "peer")
	replicaLagMetric = Describe("replica_lag_seconds",
		"The age of the oldest acknowledged write that this replica may lack, in seconds. "+
			"It is below 2 for a replica that keeps up, and +Inf until it has first caught up. "+
			"The metric is absent on other nodes.")
	replicaAwayMetric = Describe("replica_away",
		"The value is 1 for each replica that this node has no contact with, and 0 for the others. "+
			"The metric is absent on replicas, and in a cluster without any.", "peer")
	witnessCanVoteMetric = Describe("witness_can_vote",
		"The value is 1 if this node can reach the witness and the witness can write to its storage. "+
			"The metric is absent in a cluster without a witness.")
	singleCopySlotsMetric = Describe("single_copy_slots",
		"The number of chosen slots that neither the other machine nor the witness is known to have. "+
			"The metric is absent in a cluster without a witness.")
	configNumberMetric = Describe("era",
		"The sequence number of the newest configuration. It rises with each membership change.")
	isVoterMetric = Describe("votes",
		"The value is 1 if this node is a voter, and 0 otherwise.")
	connectedPeersMetric = Describe("peers_connected",
		"The number of other nodes that this node is connected to.")
	pendingCommandsMetric = Describe("commands_pending",
		"The number of unanswered commands from this node's clients.")
	overloadRefusalsMetric = Describe("overload_refusals_total",
		"The number of requests from this node's clients that were refused because of overload. "+
			"The label \"reason\" is \"deadline\", \"write_memory\" or \"read_memory\".", "reason")
	inFlightCommandsMetric = Describe("commands_under_way",
		"The number of pending commands that have been given to a leader.")
	queuedCommandsMetric = Describe("commands_queued",
		"The number of pending commands that are waiting for a leader or for their turn.")
	coreEventsMetric = Describe("replica_total",
		"The replica's other event counts, such as campaigns, resent batches and contradictions. "+
			"The label \"what\" names the event.", "what")
	refusedCommandsMetric = Describe("refused_total",
		"The number of commands that the replica did not accept immediately, by reason. Most of them are retried.",
		"reason")
	droppedMessagesMetric = Describe("dropped_total",
		"The number of dropped messages, by reason. Drops are harmless, because messages are retransmitted.",
		"reason")
	logBytesMetric = Describe("log_written_bytes_total",
		"The number of bytes written to the log.")
	logRecordsMetric = Describe("log_records_total", "The number of records appended to the log.")
	logSyncsMetric   = Describe("log_writes_total",
		"The number of durable writes to the log. The ratio of records to writes shows how well commands are batched.")
	lostMessagesMetric = Describe("peer_lost_total",
		"The number of messages to each peer that were discarded. "+
			`The label "why" is "down" if the peer was down, and "full" if its send queue was full.`,
		"peer", "why")
	lostRecordsMetric = Describe("peer_records_lost",
		"The value is 1 for each voter that this node refuses because its disk has lost durable log records, as an old copy of a data directory has.",
		"peer")
	refusedHandshakesMetric = Describe("handshakes_refused_total",
		"The number of refused handshakes. "+
			`The label "by" is "this" if this node refused, and "peer" if the peer did.`, "by")
	snapshotsWrittenMetric = Describe("snapshots_total",
		"The number of snapshots that were written.")
	snapshotFailuresMetric = Describe("snapshot_failures_total",
		"The number of snapshots that could not be written. The log grows until one succeeds.")
	snapshotBytesMetric = Describe("snapshot_bytes", "The size of the newest snapshot, in bytes.")
	snapshotTimeMetric  = Describe("snapshot_timestamp_seconds",
		"The time at which the newest snapshot was written, in seconds since the Unix epoch.")
)

// Collect reports all metrics.
func (m *Metrics) Collect(out metric.Sink) {
	m.collectCore(out)
	m.collectCounters(out)
	m.collectPeers(out)
	m.collectDisk(out)
}

func (m *Metrics) collectCore(out metric.Sink) {
	s := m.reporter.Health(m.cfg.Env.Now())
	for _, k := range health.Table {
		if k.Scope == health.OfAssessment {
			continue
		}
		holds := 0.0
		if s.Conditions.Has(k.Name) {
			holds = 1
		}
		out.Gauge(conditionMetric, holds, string(k.Name), string(k.Severity))
	}
	out.Count(replacementsMetric, m.reporter.replacements.Load())

	leader := 0.0
	if s.Leader != paxos.NoNode {
		leader = float64(s.Leader)
	}
	out.Gauge(configNumberMetric, float64(s.Era))
	out.Flag(isVoterMetric, s.Votes)
	out.Flag(diskStalledMetric, s.Stalled)
	out.Flag(catchingUpMetric, s.Behind)
	out.Gauge(chosenSlotsMetric, float64(s.Chosen))
	out.Gauge(appliedSlotsMetric, float64(s.Applied))
	out.Flag(isLeaderMetric, s.Role == paxos.Leader)
	out.Gauge(leaderIDMetric, leader)
	out.Gauge(ballotRoundMetric, float64(s.Promised.Round()))

	for i := range s.Members {
		if m := &s.Members[i]; m.Node != s.Node && m.Up && m.Behind >= 0 {
			out.Gauge(peerLagMetric, float64(m.Behind), strconv.Itoa(int(m.Node)))
		} else if m.Witness {
			out.Flag(witnessCanVoteMetric, m.Up)
			out.Gauge(singleCopySlotsMetric, float64(s.SingleCopies))
		}
	}

	m.collectReplicas(out, s)

	out.Gauge(divergedPeersMetric, float64(s.OtherStores.Len()))
	out.Gauge(pendingCommandsMetric, float64(m.clients.Commands.Load()))
}

// collectReplicas reports the lag of this node if it is a replica, and otherwise which replicas are
// away.
func (m *Metrics) collectReplicas(out metric.Sink, s *Status) {
	if s.Replica {
		seconds := math.Inf(1)
		if lag, known := s.replicaLag(m.cfg.Env.Now()); known {
			seconds = lag.Seconds()
		}
		out.Gauge(replicaLagMetric, seconds)
		return
	}

	for i := range s.Members {
		if r := &s.Members[i]; r.Replica {
			away := 1.0
			if s.Links.InContactWith(r.Node) {
				away = 0
			}
			out.Gauge(replicaAwayMetric, away, strconv.Itoa(int(r.Node)))
		}
	}
}

// collectCounters reports the core's refusals and drops as metrics of their own, and all of its
// other counters as synod_replica_total.
func (m *Metrics) collectCounters(out metric.Sink) {
	for why := range base.DropReasons {
		out.Count(droppedMessagesMetric, m.counters.Dropped[why].Load(), why.String())
	}
	for why := range base.RefusalReasons {
		out.Count(overloadRefusalsMetric, m.counters.Refusals.Total(why), why.String())
	}

	// The sink may block, and the loop must not wait for the lock meanwhile.
	m.mu.Lock()
	open := m.inFlightCommands
	queued := m.queuedCommands
	patience := m.leaderPatience
	counters := slices.Clone(m.coreCounters)
	m.mu.Unlock()

	out.Gauge(inFlightCommandsMetric, float64(open))
	out.Gauge(queuedCommandsMetric, float64(queued))
	out.Gauge(leaderPatienceMetric, patience.Seconds())
	for i, v := range counters {
		name := paxos.Counter(i).String()
		if reason, is := strings.CutPrefix(name, "refused_"); is {
			out.Count(refusedCommandsMetric, v, reason)
		} else if reason, is := strings.CutPrefix(name, "drop_"); is {
			out.Count(droppedMessagesMetric, v, "replica_"+reason)
		} else {
			out.Count(coreEventsMetric, v, name)
		}
	}
}

func (m *Metrics) collectPeers(out metric.Sink) {
	up, network, forgetful := 0.0, m.network, m.reporter.roster.VotersWithLostRecords()
	for _, p := range network.Status() {
		if p.Up {
			up++
		}
		peer := strconv.Itoa(int(p.Node))
		out.Count(lostMessagesMetric, p.Stats.LostDown, peer, "down")
		out.Count(lostMessagesMetric, p.Stats.LostFull, peer, "full")
		lost := 0.0
		if forgetful.Has(paxos.NodeID(p.Node)) {
			lost = 1
		}
		out.Gauge(lostRecordsMetric, lost, peer)
	}
	out.Gauge(connectedPeersMetric, up)
	all := network.Stats()
	out.Count(refusedHandshakesMetric, all.Refused, "this")
	out.Count(refusedHandshakesMetric, all.Rejected, "peer")
}

func (m *Metrics) collectDisk(out metric.Sink) {
	c := m.cfg
	s := m.storage
	stats := s.Log.Status().Stats
	out.Count(logBytesMetric, stats.Bytes)
	out.Count(logRecordsMetric, stats.Records)
	out.Count(logSyncsMetric, stats.Writes)
	out.Gauge(diskFullMetric, s.Space.Metric())
	out.Flag(diskUnwritableMetric, s.Unwritable() != nil)
	out.Count(damageFoundMetric, s.Repair.Found.Load())
	out.Flag(repairingMetric, s.Repair.Active.Load())
	out.Count(snapshotsWrittenMetric, s.Snapshots.Written.Load())
	out.Count(snapshotFailuresMetric, s.Snapshots.Failures.Load())
	m.fsyncHistogram.Collect(out)
	kept := s.Files.Inventory()
	if kept.Newest == 0 || c.Files != nil {
		return
	}
	// A newer snapshot may have replaced the file just now.
	if f, err := os.Stat(filepath.Join(c.Dir, disk.SnapshotName(uint64(kept.Newest)))); err == nil {
		out.Gauge(snapshotBytesMetric, float64(f.Size()))
		out.Gauge(snapshotTimeMetric, float64(f.ModTime().UnixMilli())/1000)
	}
}
