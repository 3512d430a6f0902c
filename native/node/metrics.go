package node

import (
	"math/bits"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/status"
)

// The metrics of the store. Their names are fixed, because dashboards use them.
var (
	revisionDesc = status.Describe("store_revision", "Revision of the key-value store.")
	keysDesc     = status.Describe("store_keys", "Keys that have a value.")
	bytesDesc    = status.Describe("store_bytes", "Keys and values of all versions that are kept.")
	versionsDesc = status.Describe("store_versions",
		"Versions of keys that are kept; compaction makes them fewer.")
	quotaUsedDesc = status.Describe("quota_used_bytes",
		"What the store counts for against the quota: keys and values, and their overhead.")
	oldQuotaDesc = status.Describe("quota_old_accounting",
		"1 while the store exceeds its quota, and only keys and values are counted as before.")
	leasesDesc = status.Describe("store_leases", "Leases that have not ended.")
	alarmDesc  = status.Describe("alarms",
		"Members for which an alarm is on, by alarm; writes are refused until it is cleared.",
		"alarm")
)

// Describe implements prometheus.Collector. It finds the set of metrics by collecting them.
func (n *Node) Describe(ch chan<- *prometheus.Desc) { prometheus.DescribeByCollect(n, ch) }

// Collect implements prometheus.Collector.
func (n *Node) Collect(ch chan<- prometheus.Metric) {
	out, s := status.Sink(ch), n.Status()
	n.engine.Collect(out)
	out.Gauge(revisionDesc, float64(s.Store.Revision))
	out.Gauge(keysDesc, float64(s.Store.Keys))
	out.Gauge(bytesDesc, float64(s.Store.Bytes))
	out.Gauge(quotaUsedDesc, float64(weight(&s.Store)))
	out.Flag(oldQuotaDesc, n.quota.countsAsBefore(&s.Store))
	out.Gauge(versionsDesc, float64(s.Store.Versions))
	out.Gauge(leasesDesc, float64(s.Store.Leases))
	out.Gauge(alarmDesc, float64(bits.OnesCount64(s.Store.Alarms.NoSpace)), "NOSPACE")
	out.Gauge(alarmDesc, float64(bits.OnesCount64(s.Store.Alarms.Corrupt)), "CORRUPT")
	n.collectEtcd(&s, out)
}

// The metrics of etcd that mean the same here: dashboards and alerts that were made for etcd ask
// for them. What has no equivalent is left out rather than set to some number.

func describeEtcd(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("etcd_"+name, help, labels, nil)
}

var (
	hasLeaderDesc = describeEtcd("server_has_leader", "1 if a leader is known, else 0.")
	isLeaderDesc  = describeEtcd("server_is_leader", "1 if this node leads, else 0.")
	isLearnerDesc = describeEtcd("server_is_learner", "1 if this node does not vote, else 0.")
	leadersDesc   = describeEtcd("server_leader_changes_seen_total",
		"How often this node has begun to follow a leader.")
	committedDesc = describeEtcd("server_proposals_committed_total",
		"Slots whose choice is known, as synod_chosen_slots.")
	executedDesc = describeEtcd("server_proposals_applied_total",
		"Slots that are executed, as synod_applied_slots.")
	waitingDesc = describeEtcd("server_proposals_pending",
		"Commands of this node's clients without an answer, as synod_commands_pending.")
	failedDesc = describeEtcd("server_proposals_failed_total",
		"Commands of this node's clients that ended in an error of the node.")
	sizeDesc = describeEtcd("mvcc_db_total_size_in_bytes",
		"What the quota bounds: keys and values of all versions that are kept.")
	inUseDesc = describeEtcd("mvcc_db_total_size_in_use_in_bytes",
		"The same: there is no file that could be larger than what is in it.")
	quotaDesc = describeEtcd("server_quota_backend_bytes",
		"How large the store may become before this node refuses puts; 0 for no bound.")
	allKeysDesc = describeEtcd("debugging_mvcc_keys_total",
		"Keys that have a value, as synod_store_keys.")
	currentDesc = describeEtcd("debugging_mvcc_current_revision",
		"Revision of the store, as synod_store_revision.")
	compactedDesc = describeEtcd("debugging_mvcc_compact_revision",
		"Revision of the last compaction; -1 if there was none.")
	sentDesc     = describeEtcd("network_peer_sent_bytes_total", "Bytes sent to a node.", "To")
	receivedDesc = describeEtcd("network_peer_received_bytes_total",
		"Bytes that the other nodes sent to this one.")
	unsentDesc = describeEtcd("network_peer_sent_failures_total",
		"Messages to a node that were given up, as synod_peer_lost_total.", "To")
)

// etcdMetrics are the histograms that have etcd's names.
type etcdMetrics struct {
	syncs   prometheus.Histogram
	batches prometheus.Histogram
	pings   *prometheus.HistogramVec
}

func newEtcdMetrics() etcdMetrics {
	return etcdMetrics{
		syncs: status.SyncHistogram("etcd_disk_wal_fsync_duration_seconds"),
		batches: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "etcd_disk_backend_commit_duration_seconds",
			Help:    "Time that the store takes to execute a batch of commands.",
			Buckets: prometheus.ExponentialBuckets(0.001, 2, 14),
		}),
		pings: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "etcd_network_peer_round_trip_time_seconds",
			Help:    "Time of a ping to another node.",
			Buckets: prometheus.ExponentialBuckets(0.0001, 2, 16),
		}, []string{"To"}),
	}
}

func (m *etcdMetrics) onSync(took time.Duration) { m.syncs.Observe(took.Seconds()) }

func (m *etcdMetrics) onBatch(took time.Duration) { m.batches.Observe(took.Seconds()) }

func (m *etcdMetrics) onRoundTrip(node uint8, took time.Duration) {
	m.pings.WithLabelValues(strconv.Itoa(int(node))).Observe(took.Seconds())
}

func (n *Node) collectEtcd(s *Status, out status.Sink) {
	pending, _ := n.engine.Pending()
	out.Flag(hasLeaderDesc, s.Leader != paxos.NoNode)
	out.Flag(isLeaderDesc, s.Role == paxos.Leader)
	out.Flag(isLearnerDesc, s.Founded() && !s.Votes)
	out.Count(leadersDesc, n.engine.Leaders())
	out.Count(committedDesc, uint64(s.Chosen))
	out.Count(executedDesc, uint64(s.Applied))
	out.Gauge(waitingDesc, float64(pending))
	out.Count(failedDesc, n.engine.Counters().Failed.Load())
	out.Gauge(sizeDesc, float64(s.Store.Bytes))
	out.Gauge(inUseDesc, float64(s.Store.Bytes))
	out.Gauge(quotaDesc, float64(max(s.Quota, 0)))
	out.Gauge(allKeysDesc, float64(s.Store.Keys))
	out.Gauge(currentDesc, float64(s.Store.Revision))
	out.Gauge(compactedDesc, float64(s.Store.CompactRevision))
	network := n.engine.Network()
	for _, p := range network.Status() {
		to := strconv.Itoa(int(p.Node))
		out.Count(sentDesc, p.Stats.Bytes, to)
		out.Count(unsentDesc, p.Stats.LostDown+p.Stats.LostFull, to)
	}
	out.Count(receivedDesc, network.Stats().Bytes)
	n.metrics.syncs.Collect(out)
	n.metrics.batches.Collect(out)
	n.metrics.pings.Collect(out)
}
