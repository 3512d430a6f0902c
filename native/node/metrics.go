package node

import (
	"math/bits"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/status"
	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/internal/metric"
	"github.com/synodlab/synod/native/internal/metric/prom"
)

// The metrics of the store. Their names are fixed, because dashboards use them.
var (
	storeRevisionMetric = status.Describe("store_revision",
		"The current revision of the key-value store.")
	storeKeysMetric  = status.Describe("store_keys", "The number of keys in the store.")
	storeBytesMetric = status.Describe("store_bytes",
		"The total size of all keys and values in the store, including their history, in bytes.")
	storeVersionsMetric = status.Describe("store_versions",
		"The number of key versions in the store, including history. Compaction reduces it.")
	quotaUsedMetric = status.Describe("quota_used_bytes",
		"The size of the store that counts toward the quota, in bytes. It includes keys, values and their overhead.")
	oldQuotaAccountingMetric = status.Describe("quota_old_accounting",
		"The value is 1 while the quota ignores overhead, because the store's existing data would otherwise exceed it. Compact the store or raise the quota to end that.")
	storeLeasesMetric = status.Describe("store_leases",
		"The number of leases that have not expired or been revoked.")
	alarmsMetric = status.Describe("alarms",
		"The number of members with an active alarm, by alarm (NOSPACE or CORRUPT). "+
			"All nodes refuse writes until the alarm is cleared.", "alarm")
	backupsMetric = status.Describe("backups_total",
		"The number of up-to-date backups of this node that `synod backup` has verified and saved.")
)

// CountBackup adds one to the metric synod_backups_total. Call it once a backup of this node is
// verified and durable.
func (n *Node) CountBackup() { n.metrics.backups.Add(1) }

// Describe implements prometheus.Collector. It finds the set of metrics by collecting them.
func (n *Node) Describe(ch chan<- *prometheus.Desc) { prometheus.DescribeByCollect(n, ch) }

// Collect implements prometheus.Collector.
func (n *Node) Collect(ch chan<- prometheus.Metric) {
	out := prom.Sink(ch)
	s := n.Status()
	n.engine.Collect(out)
	out.Gauge(storeRevisionMetric, float64(s.Store.Revision))
	out.Gauge(storeKeysMetric, float64(s.Store.Keys))
	out.Gauge(storeBytesMetric, float64(s.Store.Bytes))
	out.Gauge(quotaUsedMetric, float64(quotaUsedBytes(&s.Store)))
	out.Flag(oldQuotaAccountingMetric, n.quota.usesLegacyAccounting(&s.Store))
	out.Gauge(storeVersionsMetric, float64(s.Store.Versions))
	out.Gauge(storeLeasesMetric, float64(s.Store.Leases))
	out.Gauge(alarmsMetric, float64(bits.OnesCount64(s.Store.Alarms.NoSpace)), "NOSPACE")
	out.Gauge(alarmsMetric, float64(bits.OnesCount64(s.Store.Alarms.Corrupt)), "CORRUPT")
	out.Count(backupsMetric, n.metrics.backups.Load())
	n.collectEtcdMetrics(&s, out)
	n.metrics.applyLatency.Collect(ch)
	n.metrics.peerRoundTrip.Collect(ch)
}

// The metrics below have etcd's names and meanings, so that dashboards and alerts written for etcd
// keep working. Metrics without an equivalent in Synod are omitted rather than faked.

func newEtcdMetric(name, help string, labels ...string) *metric.Desc {
	return &metric.Desc{Name: "etcd_" + name, Help: help, Labels: labels}
}

var (
	hasLeaderMetric = newEtcdMetric("server_has_leader",
		"The value is 1 if this node knows a leader and reaches it, and 0 otherwise.")
	isLeaderMetric = newEtcdMetric("server_is_leader",
		"The value is 1 if this node is the leader, and 0 otherwise.")
	isLearnerMetric = newEtcdMetric("server_is_learner",
		"The value is 1 if this node belongs to a cluster but does not vote, and 0 otherwise.")
	leaderChangesMetric = newEtcdMetric("server_leader_changes_seen_total",
		"The number of leader changes that this node has seen.")
	proposalsCommittedMetric = newEtcdMetric("server_proposals_committed_total",
		"The number of log slots known to be chosen. It equals synod_chosen_slots.")
	proposalsAppliedMetric = newEtcdMetric("server_proposals_applied_total",
		"The number of log slots that this node has executed. It equals synod_applied_slots.")
	proposalsPendingMetric = newEtcdMetric("server_proposals_pending",
		"The number of unanswered commands from this node's clients. It equals synod_commands_pending.")
	proposalsFailedMetric = newEtcdMetric("server_proposals_failed_total",
		"The number of commands from this node's clients that failed without a response from the store, for example because of a timeout.")
	dbSizeMetric = newEtcdMetric("mvcc_db_total_size_in_bytes",
		"The size of the store as the quota counts it, in bytes. It equals synod_quota_used_bytes.")
	dbSizeInUseMetric = newEtcdMetric("mvcc_db_total_size_in_use_in_bytes",
		"The size of the data in use, in bytes. "+
			"It equals synod_quota_used_bytes, because Synod has no database file with unused pages.")
	quotaBytesMetric = newEtcdMetric("server_quota_backend_bytes",
		"The value of synod_quota_used_bytes at which this node refuses puts, or 0 if there is no limit.")
	totalKeysMetric = newEtcdMetric("debugging_mvcc_keys_total",
		"The number of keys in the store. It equals synod_store_keys.")
	currentRevisionMetric = newEtcdMetric("debugging_mvcc_current_revision",
		"The current revision of the store. It equals synod_store_revision.")
	compactRevisionMetric = newEtcdMetric("debugging_mvcc_compact_revision",
		"The revision of the last compaction, or -1 if there has been none.")
	peerSentBytesMetric = newEtcdMetric("network_peer_sent_bytes_total",
		"The number of bytes sent to each peer. The label \"To\" is the peer's node number.", "To")
	peerReceivedBytesMetric = newEtcdMetric("network_peer_received_bytes_total",
		"The number of bytes received from all peers.")
	peerSendFailuresMetric = newEtcdMetric("network_peer_sent_failures_total",
		"The number of messages to each peer that were discarded, as in synod_peer_lost_total. "+
			"The label \"To\" is the peer's node number.", "To")
)

// etcdMetrics measure the work of a node as an etcd server. The histograms have etcd's names.
type etcdMetrics struct {
	backups       atomic.Uint64
	fsyncLatency  *metric.Histogram
	applyLatency  prometheus.Histogram
	peerRoundTrip *prometheus.HistogramVec
}

func newEtcdMetrics() etcdMetrics {
	return etcdMetrics{
		fsyncLatency: status.SyncHistogram("etcd_disk_wal_fsync_duration_seconds"),
		applyLatency: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "etcd_disk_backend_commit_duration_seconds",
			Help:    "The time that the in-memory store takes to execute a batch of commands, in seconds.",
			Buckets: prometheus.ExponentialBuckets(0.001, 2, 14),
		}),
		peerRoundTrip: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "etcd_network_peer_round_trip_time_seconds",
			Help:    `The round-trip time of pings to each peer, in seconds. The label "To" is the peer's node number.`,
			Buckets: prometheus.ExponentialBuckets(0.0001, 2, 16),
		}, []string{"To"}),
	}
}

func (m *etcdMetrics) observeFsync(took time.Duration) { m.fsyncLatency.Observe(took.Seconds()) }

func (m *etcdMetrics) observeApply(took time.Duration) { m.applyLatency.Observe(took.Seconds()) }

func (m *etcdMetrics) observeRoundTrip(node uint8, took time.Duration) {
	m.peerRoundTrip.WithLabelValues(strconv.Itoa(int(node))).Observe(took.Seconds())
}

func (n *Node) collectEtcdMetrics(s *Status, out metric.Sink) {
	pending, _ := n.engine.Pending()
	out.Flag(hasLeaderMetric, s.Leader != paxos.NoNode &&
		!n.engine.Status().Conditions.Has(health.LeaderUnreachable))
	out.Flag(isLeaderMetric, s.Role == paxos.Leader)
	out.Flag(isLearnerMetric, s.Founded() && !s.Votes)
	out.Count(leaderChangesMetric, n.engine.LeaderChanges())
	out.Count(proposalsCommittedMetric, uint64(s.Chosen))
	out.Count(proposalsAppliedMetric, uint64(s.Applied))
	out.Gauge(proposalsPendingMetric, float64(pending))
	out.Count(proposalsFailedMetric, n.engine.Counters().Failed.Load())

	// etcd's alert divides the size by the quota, so both must count the overhead.
	used := float64(quotaUsedBytes(&s.Store))
	out.Gauge(dbSizeMetric, used)
	out.Gauge(dbSizeInUseMetric, used)
	out.Gauge(quotaBytesMetric, float64(max(s.Quota, 0)))
	out.Gauge(totalKeysMetric, float64(s.Store.Keys))
	out.Gauge(currentRevisionMetric, float64(s.Store.Revision))
	out.Gauge(compactRevisionMetric, float64(s.Store.CompactRevision))

	network := n.engine.Network()
	for _, p := range network.Status() {
		to := strconv.Itoa(int(p.Node))
		out.Count(peerSentBytesMetric, p.Stats.Bytes, to)
		out.Count(peerSendFailuresMetric, p.Stats.LostDown+p.Stats.LostFull, to)
	}
	out.Count(peerReceivedBytesMetric, network.Stats().Bytes)

	n.metrics.fsyncLatency.Collect(out)
}
