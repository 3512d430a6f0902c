package node

import (
	"math/bits"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/rsm/recording"
)

// Why the loop dropped what a peer sent, or could not send a frame. None of it harms: all that
// matters is sent again. What the replica drops, it counts itself.
const (
	dropGarbage = iota // it cannot be read, or no node may say it
	dropEarly          // it needs a cluster, and this node knows of none yet
	dropCluster        // it is of another cluster
	dropSender         // it speaks for another node or life than its handshake did
	dropUnsent         // it is too large for its lane, or for a node that is no peer
	drops
)

// dropNames are the values of the label reason.
var dropNames = [drops]string{"garbage", "early", "cluster", "sender", "unsent"}

// metrics count what operators watch, from the start of the process on. Collect runs on goroutines
// of the HTTP listener, where the replica must not be touched: the loop copies its numbers here
// with each report, so that they are half a second old at most.
type metrics struct {
	drop   [drops]atomic.Uint64 // messages dropped, by reason
	failed atomic.Uint64        // commands of this node's clients that ended in an error
	fsync  prometheus.Histogram // seconds of each sync of the log
	wal    prometheus.Histogram // the same, by etcd's name
	pings  *prometheus.HistogramVec

	mu       sync.Mutex // guards what follows
	counters []uint64   // of the replica, by paxos.Counter; empty before genesis
	queued   int        // commands that wait for a leader or for room in the window
	open     int        // commands of this node's clients that were given to a leader
}

func newMetrics() *metrics {
	syncs := func(name string) prometheus.Histogram {
		return prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: name,
			Help: "Time that one sync of the log took.",
			// From 50 µs, which a fast disk takes, to 1.6 s, longer than the others wait for a
			// leader.
			Buckets: prometheus.ExponentialBuckets(50e-6, 2, 16),
		})
	}
	return &metrics{fsync: syncs("synod_fsync_seconds"),
		wal: syncs("etcd_disk_wal_fsync_duration_seconds"), pings: peerTimes()}
}

func (m *metrics) dropped(why int) { m.drop[why].Add(1) }

func (m *metrics) synced(took time.Duration) {
	m.fsync.Observe(took.Seconds())
	m.wal.Observe(took.Seconds())
}

// copy takes the loop's numbers over.
func (m *metrics) copy(r *recording.Replica, queued, open int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.queued, m.open = queued, open
	if !r.IsOpen() {
		return
	}
	m.counters = m.counters[:0]
	for i := range paxos.Counters() {
		m.counters = append(m.counters, r.Counter(paxos.Counter(i)))
	}
}

func describeMetric(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("synod_"+name, help, labels, nil)
}

// The texts are what an operator reads at /metrics. The names are fixed: dashboards hold them.
var (
	chosenDesc = describeMetric("chosen_slots",
		"Last slot up to which this node knows every choice. It rises on all nodes alike.")
	appliedDesc = describeMetric("applied_slots",
		"Last slot whose command this node has executed.")
	leaderDesc = describeMetric("leads", "1 if this node leads, else 0.")
	leadDesc   = describeMetric("leader", "Number of the leader that this node follows, 0 if none.")
	roundDesc  = describeMetric("ballot_round",
		"Round of the highest ballot that this node promised. It rises with each election.")
	revisionDesc = describeMetric("store_revision", "Revision of the key-value store.")
	otherDesc    = describeMetric("other_stores",
		"Nodes whose stores were found to differ from this one's. It must be 0.")
	fullDesc = describeMetric("disk_full",
		"1 if the disk has too little room for writes, 2 if the log waits for room.")
	keysDesc     = describeMetric("store_keys", "Keys that have a value.")
	bytesDesc    = describeMetric("store_bytes", "Keys and values of all versions that are kept.")
	versionsDesc = describeMetric("store_versions",
		"Versions of keys that are kept; compaction makes them fewer.")
	leasesDesc = describeMetric("store_leases", "Leases that have not ended.")
	alarmDesc  = describeMetric("alarms",
		"Members for which an alarm is on, by alarm; writes are refused until it is cleared.",
		"alarm")
	behindDesc = describeMetric("peer_behind_slots",
		"Slots that this node knows to be chosen, and a connected peer did not at its last "+
			"heartbeat. Ask the leader.", "peer")
	eraDesc = describeMetric("era",
		"Number of the newest configuration. It rises with each change of the members.")
	votesDesc = describeMetric("votes", "1 if this node votes, 0 if it only learns.")
	peersDesc = describeMetric("peers_connected",
		"Other nodes that this node is connected to.")
	pendingDesc = describeMetric("commands_pending",
		"Commands of this node's clients that have no answer yet, at most 4096.")
	openDesc   = describeMetric("commands_under_way", "Commands of clients given to a leader.")
	queuedDesc = describeMetric("commands_queued", "Commands that wait for a leader or for room.")
	coreDesc   = describeMetric("replica_total",
		"What else the replica counted, as campaigns, leads and resent batches.", "what")
	refusedDesc = describeMetric("refused_total",
		"Commands that the replica did not take at once, by reason. Most are tried again.",
		"reason")
	droppedDesc  = describeMetric("dropped_total", "Messages dropped, by reason.", "reason")
	logBytesDesc = describeMetric("log_written_bytes_total", "Bytes written to the log.")
	logRecsDesc  = describeMetric("log_records_total", "Records appended to the log.")
	logSyncsDesc = describeMetric("log_writes_total",
		"Writes of the log, each durable before its records count.")
	lostDesc = describeMetric("peer_lost_total",
		"Messages to a peer that were given up: it was down, or its queue was full.", "peer", "why")
	refusalsDesc = describeMetric("handshakes_refused_total",
		"Handshakes refused, by this node or by a peer.", "by")
)

// Describe is that of prometheus.Collector: the set of metrics is found by collecting.
func (n *Node) Describe(ch chan<- *prometheus.Desc) { prometheus.DescribeByCollect(n, ch) }

// Collect is that of prometheus.Collector.
func (n *Node) Collect(ch chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	count := func(d *prometheus.Desc, v uint64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(v), labels...)
	}
	s := n.Status()
	n.collectReplica(&s, gauge)
	n.collectEtcd(&s, gauge, count)
	n.collectCounters(gauge, count)
	n.collectPeers(gauge, count)
	collectLog(n.log.Status(), count)
	n.collectSnapshot(gauge)
	n.metrics.fsync.Collect(ch)
	n.metrics.wal.Collect(ch)
	n.metrics.pings.Collect(ch)
}

func (n *Node) collectReplica(s *Status, gauge func(*prometheus.Desc, float64, ...string)) {
	leader := 0.0
	if s.Leader != paxos.NoNode {
		leader = float64(s.Leader)
	}
	gauge(eraDesc, float64(s.Era))
	gauge(votesDesc, one(s.Votes))
	gauge(chosenDesc, float64(s.Chosen))
	gauge(appliedDesc, float64(s.Applied))
	gauge(leaderDesc, one(s.Role == paxos.Leader))
	gauge(leadDesc, leader)
	gauge(roundDesc, float64(s.Promised.Round()))
	gauge(revisionDesc, float64(s.Store.Revision))
	gauge(fullDesc, n.room.metric())
	gauge(keysDesc, float64(s.Store.Keys))
	gauge(bytesDesc, float64(s.Store.Bytes))
	gauge(versionsDesc, float64(s.Store.Versions))
	gauge(leasesDesc, float64(s.Store.Leases))
	gauge(alarmDesc, float64(bits.OnesCount64(s.Store.Alarms.NoSpace)), "NOSPACE")
	gauge(alarmDesc, float64(bits.OnesCount64(s.Store.Alarms.Corrupt)), "CORRUPT")
	for i := range s.Members {
		if m := &s.Members[i]; m.Node != s.Node && m.Up && m.Behind >= 0 {
			gauge(behindDesc, float64(m.Behind), strconv.Itoa(int(m.Node)))
		}
	}
	gauge(otherDesc, float64(s.OtherStores.Len()))
	gauge(pendingDesc, float64(n.pending.count.Load()))
}

// collectCounters gives refusals and drops their own names, and the rest one for all.
func (n *Node) collectCounters(gauge func(*prometheus.Desc, float64, ...string),
	count func(*prometheus.Desc, uint64, ...string)) {
	m := n.metrics
	for i := range m.drop {
		count(droppedDesc, m.drop[i].Load(), dropNames[i])
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	gauge(openDesc, float64(m.open))
	gauge(queuedDesc, float64(m.queued))
	for i, v := range m.counters {
		name := paxos.Counter(i).String()
		if reason, is := strings.CutPrefix(name, "refused_"); is {
			count(refusedDesc, v, reason)
		} else if reason, is := strings.CutPrefix(name, "drop_"); is {
			count(droppedDesc, v, "replica_"+reason)
		} else {
			count(coreDesc, v, name)
		}
	}
}

func (n *Node) collectPeers(gauge func(*prometheus.Desc, float64, ...string),
	count func(*prometheus.Desc, uint64, ...string)) {
	up := 0.0
	for _, p := range n.peers.Status() {
		if p.Up {
			up++
		}
		peer := strconv.Itoa(int(p.Node))
		count(sentDesc, p.Stats.Bytes, peer)
		count(unsentDesc, p.Stats.LostDown+p.Stats.LostFull, peer)
		count(lostDesc, p.Stats.LostDown, peer, "down")
		count(lostDesc, p.Stats.LostFull, peer, "full")
	}
	gauge(peersDesc, up)
	all := n.peers.Stats()
	count(receivedDesc, all.Bytes)
	count(refusalsDesc, all.Refused, "this")
	count(refusalsDesc, all.Rejected, "peer")
}

func collectLog(s disk.Status, count func(*prometheus.Desc, uint64, ...string)) {
	count(logBytesDesc, s.Stats.Bytes)
	count(logRecsDesc, s.Stats.Records)
	count(logSyncsDesc, s.Stats.Writes)
}
