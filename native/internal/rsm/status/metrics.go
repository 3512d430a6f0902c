package status

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/metric"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/recording"
	"github.com/synodlab/synod/native/internal/rsm/request"
	"github.com/synodlab/synod/native/internal/rsm/storage"
)

// Metrics are the Prometheus metrics that every replicated state machine has. Collect runs on other
// goroutines, which must not touch the replica. The event loop therefore copies the replica's
// numbers here twice a second.
type Metrics struct {
	cfg      *base.Config
	replica  *recording.Replica
	counters *base.Counters
	network  base.Network
	storage  *storage.Storage
	reporter *Reporter
	clients  *request.Clients
	fsync    *metric.Histogram

	mu       sync.Mutex // guards what follows
	copied   []uint64   // the replica's counters, indexed by paxos.Counter; empty before bootstrap
	queued   int        // commands that have not been given to a leader yet
	inFlight int        // commands of this node's clients that were given to a leader
}

// NewMetrics returns the metrics of a node.
func NewMetrics(c base.Context, r *Reporter, clients *request.Clients,
	s *storage.Storage) *Metrics {
	return &Metrics{cfg: c.Config, replica: c.Replica, counters: c.Counters, storage: s,
		reporter: r, clients: clients, fsync: SyncHistogram("synod_fsync_seconds")}
}

// SetNetwork sets the network. It must be called before Collect.
func (m *Metrics) SetNetwork(n base.Network) { m.network = n }

// SyncHistogram returns a histogram for the durations of syncs.
func SyncHistogram(name string) *metric.Histogram {
	// The buckets range from 50 µs, for a fast disk, to 1.6 s, which is more than the default
	// election timeout.
	return metric.NewHistogram(&metric.Desc{Name: name,
		Help: "The time that each sync of the log takes, in seconds."}, 50e-6, 16)
}

// Synced notes the duration of a sync. Any goroutine may call it.
func (m *Metrics) Synced(took time.Duration) {
	m.fsync.Observe(took.Seconds())
	if onSync := m.cfg.OnSync; onSync != nil {
		onSync(took)
	}
}

// Copy saves the queue lengths and the replica's counters for Collect. The event loop calls it.
func (m *Metrics) Copy(queued, open int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.queued, m.inFlight, m.copied = queued, open, m.copied[:0]
	if r := m.replica; r.IsOpen() {
		for i := range paxos.Counters() {
			m.copied = append(m.copied, r.Counter(paxos.Counter(i)))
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
	chosenDesc = Describe("chosen_slots",
		"The number of consecutive log slots that this node knows to be chosen.")
	appliedDesc = Describe("applied_slots",
		"The number of log slots that this node has executed.")
	leaderDesc   = Describe("leads", "The value is 1 if this node is the leader, and 0 otherwise.")
	leaderIDDesc = Describe("leader",
		"The node number of the leader that this node follows, or 0 if no leader is known.")
	roundDesc = Describe("ballot_round",
		"The round of the highest ballot that this node has promised. It rises with each election.")
	otherStoresDesc = Describe("other_stores",
		"The number of nodes whose state was found to differ from this node's.")
	fullDesc = Describe("disk_full",
		"The value is 1 if the disk is nearly full, 2 if the log is waiting for free space, and "+
			"0 otherwise.")
	stalledDesc = Describe("disk_stalled",
		"The value is 1 while a write to the log has been running for more than 2 seconds, or "+
			"two election timeouts if that is longer.")
	catchingUpDesc = Describe("catching_up",
		"The value is 1 from startup until the node has caught up, and whenever it is more than "+
			"3 seconds behind a peer.")
	damageDesc = Describe("damage_found_total",
		"The number of times that this node has found a damaged file.")
	repairDesc = Describe("repairing", "The value is 1 while a damaged file is being replaced.")
	behindDesc = Describe("peer_behind_slots",
		"The number of chosen slots by which each connected peer trails this node, as of the "+
			"peer's last heartbeat. The leader's values are the most accurate.", "peer")
	witnessDesc = Describe("witness_can_vote",
		"The value is 1 if this node can reach the witness and the witness can write to its "+
			"storage. The metric is absent in a cluster without a witness.")
	singleCopyDesc = Describe("single_copy_slots",
		"The number of chosen slots that neither the other machine nor the witness is known to "+
			"have. The metric is absent in a cluster without a witness.")
	eraDesc = Describe("era",
		"The sequence number of the newest configuration. It rises with each membership change.")
	votesDesc = Describe("votes", "The value is 1 if this node is a voter, and 0 otherwise.")
	peersDesc = Describe("peers_connected",
		"The number of other nodes that this node is connected to.")
	pendingDesc = Describe("commands_pending",
		"The number of unanswered commands from this node's clients. At 4096, further commands "+
			"are refused because the node is busy.")
	openDesc = Describe("commands_under_way",
		"The number of pending commands that have been given to a leader.")
	queuedDesc = Describe("commands_queued",
		"The number of pending commands that are waiting for a leader or for space in its window.")
	coreDesc = Describe("replica_total",
		"The replica's other event counts, such as campaigns, resent batches and contradictions. "+
			"The label \"what\" names the event.", "what")
	refusedDesc = Describe("refused_total",
		"The number of commands that the replica did not accept immediately, by reason. Most of "+
			"them are retried.", "reason")
	droppedDesc = Describe("dropped_total",
		"The number of dropped messages, by reason. Drops are harmless, because messages are "+
			"retransmitted.", "reason")
	logBytesDesc = Describe("log_written_bytes_total", "The number of bytes written to the log.")
	logRecsDesc  = Describe("log_records_total", "The number of records appended to the log.")
	logSyncsDesc = Describe("log_writes_total",
		"The number of durable writes to the log. The ratio of records to writes shows how well "+
			"commands are batched.")
	lostDesc = Describe("peer_lost_total",
		"The number of messages to each peer that were discarded. The label \"why\" is \"down\" "+
			"if the peer was down, and \"full\" if its send queue was full.", "peer", "why")
	refusalsDesc = Describe("handshakes_refused_total",
		"The number of refused handshakes. The label \"by\" is \"this\" if this node refused, and "+
			"\"peer\" if the peer did.", "by")
	snapshotsDesc = Describe("snapshots_total", "The number of snapshots that were written.")
	failuresDesc  = Describe("snapshot_failures_total",
		"The number of snapshots that could not be written. The log grows until one succeeds.")
	snapshotBytesDesc = Describe("snapshot_bytes", "The size of the newest snapshot, in bytes.")
	snapshotTimeDesc  = Describe("snapshot_timestamp_seconds",
		"The time at which the newest snapshot was written, in seconds since the Unix epoch.")
)

// Collect reports all metrics.
func (m *Metrics) Collect(out metric.Sink) {
	m.collectReplica(out)
	m.collectCounters(out)
	m.collectPeers(out)
	m.collectDisk(out)
}

func (m *Metrics) collectReplica(out metric.Sink) {
	s := m.reporter.Status()
	leader := 0.0
	if s.Leader != paxos.NoNode {
		leader = float64(s.Leader)
	}
	out.Gauge(eraDesc, float64(s.Era))
	out.Flag(votesDesc, s.Votes)
	out.Flag(stalledDesc, s.Stalled)
	out.Flag(catchingUpDesc, s.Behind)
	out.Gauge(chosenDesc, float64(s.Chosen))
	out.Gauge(appliedDesc, float64(s.Applied))
	out.Flag(leaderDesc, s.Role == paxos.Leader)
	out.Gauge(leaderIDDesc, leader)
	out.Gauge(roundDesc, float64(s.Promised.Round()))
	for i := range s.Members {
		if m := &s.Members[i]; m.Node != s.Node && m.Up && m.Behind >= 0 {
			out.Gauge(behindDesc, float64(m.Behind), strconv.Itoa(int(m.Node)))
		} else if m.Witness {
			out.Flag(witnessDesc, m.Up)
			out.Gauge(singleCopyDesc, float64(s.SingleCopies))
		}
	}
	out.Gauge(otherStoresDesc, float64(s.OtherStores.Len()))
	out.Gauge(pendingDesc, float64(m.clients.Commands.Load()))
}

// collectCounters reports the replica's refusals and drops as metrics of their own, and all of its
// other counters as synod_replica_total.
func (m *Metrics) collectCounters(out metric.Sink) {
	for why := range base.DropReasons {
		out.Count(droppedDesc, m.counters.Dropped[why].Load(), why.String())
	}
	// The sink may block, and the loop must not wait for the lock meanwhile.
	m.mu.Lock()
	open, queued, counters := m.inFlight, m.queued, slices.Clone(m.copied)
	m.mu.Unlock()
	out.Gauge(openDesc, float64(open))
	out.Gauge(queuedDesc, float64(queued))
	for i, v := range counters {
		name := paxos.Counter(i).String()
		if reason, is := strings.CutPrefix(name, "refused_"); is {
			out.Count(refusedDesc, v, reason)
		} else if reason, is := strings.CutPrefix(name, "drop_"); is {
			out.Count(droppedDesc, v, "replica_"+reason)
		} else {
			out.Count(coreDesc, v, name)
		}
	}
}

func (m *Metrics) collectPeers(out metric.Sink) {
	up, network := 0.0, m.network
	for _, p := range network.Status() {
		if p.Up {
			up++
		}
		peer := strconv.Itoa(int(p.Node))
		out.Count(lostDesc, p.Stats.LostDown, peer, "down")
		out.Count(lostDesc, p.Stats.LostFull, peer, "full")
	}
	out.Gauge(peersDesc, up)
	all := network.Stats()
	out.Count(refusalsDesc, all.Refused, "this")
	out.Count(refusalsDesc, all.Rejected, "peer")
}

func (m *Metrics) collectDisk(out metric.Sink) {
	c, s := m.cfg, m.storage
	stats := s.Log.Status().Stats
	out.Count(logBytesDesc, stats.Bytes)
	out.Count(logRecsDesc, stats.Records)
	out.Count(logSyncsDesc, stats.Writes)
	out.Gauge(fullDesc, s.Space.Metric())
	out.Count(damageDesc, s.Repair.Found.Load())
	out.Flag(repairDesc, s.Repair.Active.Load())
	out.Count(snapshotsDesc, s.Snapshots.Written.Load())
	out.Count(failuresDesc, s.Snapshots.Failures.Load())
	m.fsync.Collect(out)
	kept := s.Files.Inventory()
	if kept.Newest == 0 || c.Files != nil {
		return
	}
	// A newer snapshot may have replaced the file just now.
	if f, err := os.Stat(filepath.Join(c.Dir, disk.SnapshotName(uint64(kept.Newest)))); err == nil {
		out.Gauge(snapshotBytesDesc, float64(f.Size()))
		out.Gauge(snapshotTimeDesc, float64(f.ModTime().UnixMilli())/1000)
	}
}
