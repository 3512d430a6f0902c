package status

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/request"
)

// Metrics are the Prometheus metrics that every replicated state machine has. Collect runs on other
// goroutines, which must not touch the replica, so the loop copies its numbers here with each
// report. They are at most half a second old.
type Metrics struct {
	reporter *Reporter
	clients  *request.Clients
	fsync    prometheus.Histogram

	mu       sync.Mutex // guards what follows
	counters []uint64   // of the replica, by paxos.Counter; empty before genesis
	queued   int        // commands that wait for a leader or for space in the window
	open     int        // commands of this node's clients that were given to a leader
}

// NewMetrics returns the metrics of a node.
func NewMetrics(r *Reporter, clients *request.Clients) *Metrics {
	return &Metrics{reporter: r, clients: clients, fsync: SyncHistogram("synod_fsync_seconds")}
}

// SyncHistogram returns a histogram for the durations of syncs.
func SyncHistogram(name string) prometheus.Histogram {
	return prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: name,
		Help: "Time that one sync of the log took.",
		// From 50 µs, which a fast disk takes, to 1.6 s, which is more than an election timeout.
		Buckets: prometheus.ExponentialBuckets(50e-6, 2, 16),
	})
}

// Synced notes the duration of a sync. Any goroutine may call it.
func (m *Metrics) Synced(took time.Duration) {
	m.fsync.Observe(took.Seconds())
	if onSync := m.reporter.cfg.OnSync; onSync != nil {
		onSync(took)
	}
}

// Copy takes the loop's numbers.
func (m *Metrics) Copy(queued, open int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.queued, m.open, m.counters = queued, open, m.counters[:0]
	if r := m.reporter.replica; r.IsOpen() {
		for i := range paxos.Counters() {
			m.counters = append(m.counters, r.Counter(paxos.Counter(i)))
		}
	}
}

// A Sink takes the metrics of one collection.
type Sink chan<- prometheus.Metric

// Gauge reports the value of a gauge.
func (s Sink) Gauge(d *prometheus.Desc, v float64, labels ...string) {
	s <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
}

// Flag reports a gauge that is 1 or 0.
func (s Sink) Flag(d *prometheus.Desc, set bool) {
	if set {
		s.Gauge(d, 1)
	} else {
		s.Gauge(d, 0)
	}
}

// Count reports the value of a counter.
func (s Sink) Count(d *prometheus.Desc, v uint64, labels ...string) {
	s <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(v), labels...)
}

// Describe returns the description of the metric synod_name.
func Describe(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("synod_"+name, help, labels, nil)
}

// The texts are what an operator reads at /metrics. The names are fixed: dashboards hold them.
var (
	chosenDesc = Describe("chosen_slots",
		"Last slot up to which this node knows every choice. It rises on all nodes alike.")
	appliedDesc = Describe("applied_slots",
		"Last slot whose command this node has executed.")
	leaderDesc = Describe("leads", "1 if this node leads, else 0.")
	leadDesc   = Describe("leader", "Number of the leader that this node follows, 0 if none.")
	roundDesc  = Describe("ballot_round",
		"Round of the highest ballot that this node promised. It rises with each election.")
	otherDesc = Describe("other_stores",
		"Nodes whose stores were found to differ from this one's. It must be 0.")
	fullDesc = Describe("disk_full",
		"1 if the disk is nearly full, 2 if the log waits for space.")
	stalledDesc    = Describe("disk_stalled", "1 while a write of the log is taking far too long.")
	catchingUpDesc = Describe("catching_up",
		"1 from the start until the node has caught up, and while it is seconds behind a peer.")
	damageDesc = Describe("damage_found_total", "Times that a damaged file was found.")
	repairDesc = Describe("repairing", "1 while a damaged file is being replaced.")
	behindDesc = Describe("peer_behind_slots",
		"Slots that this node knows to be chosen, and a connected peer did not at its last "+
			"heartbeat. Ask the leader.", "peer")
	witnessDesc = Describe("witness_can_vote",
		"1 if this node reaches the witness, and its storage takes writes. Absent without one.")
	singleDesc = Describe("single_copy_slots",
		"Chosen slots that may be on this disk alone, in a cluster with a witness.")
	eraDesc = Describe("era",
		"Number of the newest configuration. It rises with each change of the members.")
	votesDesc = Describe("votes", "1 if this node votes, 0 if it only learns.")
	peersDesc = Describe("peers_connected",
		"Other nodes that this node is connected to.")
	pendingDesc = Describe("commands_pending",
		"Commands of this node's clients that have no answer yet, at most 4096.")
	openDesc   = Describe("commands_under_way", "Commands of clients given to a leader.")
	queuedDesc = Describe("commands_queued", "Commands that wait for a leader or for room.")
	coreDesc   = Describe("replica_total",
		"What else the replica counted, as campaigns, leads and resent batches.", "what")
	refusedDesc = Describe("refused_total",
		"Commands that the replica did not take at once, by reason. Most are tried again.",
		"reason")
	droppedDesc  = Describe("dropped_total", "Messages dropped, by reason.", "reason")
	logBytesDesc = Describe("log_written_bytes_total", "Bytes written to the log.")
	logRecsDesc  = Describe("log_records_total", "Records appended to the log.")
	logSyncsDesc = Describe("log_writes_total",
		"Writes of the log, each durable before its records count.")
	lostDesc = Describe("peer_lost_total",
		"Messages to a peer that were given up: it was down, or its queue was full.", "peer", "why")
	refusalsDesc = Describe("handshakes_refused_total",
		"Handshakes refused, by this node or by a peer.", "by")
	snapshotBytesDesc = Describe("snapshot_bytes",
		"Size of the newest snapshot of the store.")
	snapshotTimeDesc = Describe("snapshot_timestamp_seconds",
		"When the newest snapshot of the store was written, in seconds since 1970.")
)

// Collect reports all metrics.
func (m *Metrics) Collect(out Sink) {
	m.collectReplica(out)
	m.collectCounters(out)
	m.collectPeers(out)
	m.collectDisk(out)
}

func (m *Metrics) collectReplica(out Sink) {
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
	out.Gauge(leadDesc, leader)
	out.Gauge(roundDesc, float64(s.Promised.Round()))
	for i := range s.Members {
		if m := &s.Members[i]; m.Node != s.Node && m.Up && m.Behind >= 0 {
			out.Gauge(behindDesc, float64(m.Behind), strconv.Itoa(int(m.Node)))
		} else if m.Witness {
			out.Flag(witnessDesc, m.Up)
			out.Gauge(singleDesc, float64(s.SingleCopies))
		}
	}
	out.Gauge(otherDesc, float64(s.OtherStores.Len()))
	out.Gauge(pendingDesc, float64(m.clients.Commands.Load()))
}

// collectCounters gives refusals and drops their own names, and all other counters one name.
func (m *Metrics) collectCounters(out Sink) {
	for why := range base.DropReasons {
		out.Count(droppedDesc, m.reporter.peers.Counters.Dropped[why].Load(), why.String())
	}
	// The sink may block, and the loop must not wait for the lock meanwhile.
	m.mu.Lock()
	open, queued, counters := m.open, m.queued, slices.Clone(m.counters)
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

func (m *Metrics) collectPeers(out Sink) {
	up, network := 0.0, m.reporter.peers.Network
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

func (m *Metrics) collectDisk(out Sink) {
	c, s := m.reporter.cfg, m.reporter.storage
	stats := s.Log.Status().Stats
	out.Count(logBytesDesc, stats.Bytes)
	out.Count(logRecsDesc, stats.Records)
	out.Count(logSyncsDesc, stats.Writes)
	out.Gauge(fullDesc, s.Space.Metric())
	out.Count(damageDesc, s.Repair.Found.Load())
	out.Flag(repairDesc, s.Repair.Active.Load())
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
