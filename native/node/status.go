package node

import (
	"encoding/hex"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/notice"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/internal/rsm/recording"
	"github.com/synodlab/synod/native/wire"
)

// Status is what a node knows of itself and its cluster.
type Status struct {
	Node     paxos.NodeID
	Cluster  paxos.ClusterID // zero before genesis
	Disk     disk.ID
	Role     paxos.Role
	Leader   paxos.NodeID // paxos.NoNode if none is known to live
	Ballot   paxos.Ballot // of the leader, or of the own attempt to lead
	Promised paxos.Ballot
	Chosen   paxos.Slot // chosen prefix
	Applied  paxos.Slot
	Store    kv.Stats
	Quota    int64      // bytes that the store may take by this node's flags; negative for no bound
	LogBytes int64      // on disk
	Life     paxos.Life // of this disk, 0 if it was given none
	Votes    bool       // a configuration that governs names this disk
	Ready    bool       // this disk has held the cluster's state: it answers local reads
	Era      paxos.Era  // of the newest configuration; 0 before genesis
	From     paxos.Slot // first slot that it governs
	Prepare  int        // sizes of its quorums
	Accept   int
	Members  []Member // in the order of their numbers; shared, and never changed
	// OtherStores are the nodes whose stores were found to differ from this one's.
	OtherStores paxos.NodeSet
	// WrongStores are the nodes whose stores differ from that of most voters; they answer no
	// client.
	WrongStores paxos.NodeSet
	Troubles    []string // what an operator should know, one line each; shared, and never changed
	PeerTLS     bool     // nodes are dialed with TLS
}

// Founded reports whether the node belongs to a cluster yet.
func (s *Status) Founded() bool { return s.Cluster != (paxos.ClusterID{}) }

// Member is a voter of the newest configuration, or another disk of the cluster that is connected:
// then it is a learner. Before genesis it is a founder.
type Member struct {
	Node        paxos.NodeID
	Disk        disk.ID    // zero before it was met
	Life        paxos.Life // in which it votes; 0: it learns
	PeerAddress string     // host:port
	HTTPAddress string     // "" until it told
	ClientURLs  []string   // empty until it told
	Up          bool       // this node reaches it, or is it
	// Behind is how many slots this node knows to be chosen that the member did not know of at its
	// last heartbeat; -1 before the first one.
	Behind int64
	// RoundTrip is the time of the last ping; 0 before the first.
	RoundTrip time.Duration
	// Witness says that it has no store and serves nobody. Its PeerAddress is a URL, and Note says
	// why it is of no use to this node now, if that is so.
	Witness bool
	Note    string
}

// Status tells how the node is. It costs a copy.
func (n *Node) Status() Status { return n.reporter.status() }

// reporter knows how the node and its cluster are, and tells callers of Status, the log, and the
// other nodes. The loop writes; status may be called from many goroutines.
type reporter struct {
	cfg     *Config
	disk    paxos.DiskID
	replica *recording.Replica
	peers   *peers
	copies  *copies
	roster  *roster
	room    *diskRoom

	leaders atomic.Uint64 // that this node has begun to follow

	mu   sync.Mutex
	last Status

	// The rest belongs to the loop alone.
	abouts [paxos.MaxNodes]about
	// duplicate says why this process takes no part: another one has its disk. "" if none has.
	duplicate string
	standing  string // of this node in the cluster, as it was logged last
	lead      lead   // as it was logged last
}

// about is what a member told of itself.
type about struct {
	address string
	clients []string
}

func (a *about) texts() []string { return append([]string{a.address}, a.clients...) }

func (a *about) empty() bool { return a.address == "" && len(a.clients) == 0 }

func newReporter(p *peers, id disk.ID) *reporter {
	r := &reporter{cfg: p.cfg, disk: paxos.DiskID(id), replica: p.replica, peers: p}
	r.last = Status{Node: p.cfg.Node, Disk: id, Leader: paxos.NoNode, Quota: p.cfg.QuotaBytes,
		PeerTLS: p.cfg.PeerTLS != nil}
	r.abouts[p.cfg.Node] = about{p.cfg.HTTPAddress, p.cfg.ClientURLs}
	return r
}

func (r *reporter) status() Status {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.last
}

// stored tells what the store holds.
func (r *reporter) stored() kv.Stats {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.last.Store
}

// logAlarms tells the log which alarms are on, when that has changed.
func (r *reporter) logAlarms(on kv.Alarms) {
	if on == (kv.Alarms{}) {
		notice.Log(r.cfg.Logger, "no alarm is on any more")
		return
	}
	r.cfg.Logger.Warn("an alarm is on: all nodes refuse writes until `etcdctl alarm disarm`",
		"alarm", alarmText(on))
}

// applied is the last slot that is executed here.
func (r *reporter) applied() paxos.Slot {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.last.Applied
}

// noteAbout notes where a member says that it is reached.
func (r *reporter) noteAbout(from paxos.NodeID, address string, clients []string) {
	r.abouts[from] = about{address, clients}
}

// noteAboutAbsent notes what a peer knows of a voter that is down, if this node knows nothing: what
// the voter itself told goes first.
func (r *reporter) noteAboutAbsent(f *frame.Frame) {
	if a := &r.abouts[f.Absent]; a.empty() {
		*a = about{f.HTTPAddress, f.ClientURLs}
	}
}

// configure notes the newest configuration.
func (r *reporter) configure(era *paxos.Governed) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := &r.last
	s.Era, s.From = era.Era, era.From
	s.Prepare, s.Accept = era.Members.Prepare(), era.Members.Accept()
}

// refresh brings the numbers up to date, once a turn.
func (r *reporter) refresh(store kv.Stats, ready bool) {
	if store.Alarms != r.stored().Alarms {
		r.logAlarms(store.Alarms) // without the lock: requests must not wait for the log
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	s := &r.last
	s.Store, s.Ready = store, ready
	if p := r.replica; p.IsOpen() {
		s.Cluster = p.Cluster()
		leader := r.peers.leader()
		if leader != s.Leader && leader != paxos.NoNode {
			r.leaders.Add(1)
		}
		s.Role, s.Leader = p.Role(), leader
		s.Ballot, s.Promised = p.Ballot(), p.Promised()
		s.Chosen, s.Applied = p.Prefix(), p.AppliedTo()
		s.Life, s.Votes = p.Life(), p.Votes()
	}
}

// report tells the log, the feed and the peers how this node is, and returns the members that it
// sees.
func (r *reporter) report(all []wire.PeerStatus, logBytes int64) []Member {
	if r.replica.IsOpen() {
		r.lead.note(r.cfg.Logger, r.peers.clock.now(), r.peers.leader(),
			r.replica.Promised().Round())
	}
	members, troubles := r.members(all), r.troubles(all)
	if slices.Contains(troubles, contradicted) && !slices.Contains(r.last.Troubles, contradicted) {
		r.cfg.Logger.Error(contradicted)
	}
	r.mu.Lock()
	r.last.Members, r.last.Troubles, r.last.LogBytes = members, troubles, logBytes
	r.last.OtherStores, r.last.WrongStores = r.copies.other, r.copies.wrong()
	s := r.last
	r.mu.Unlock()
	p := r.peers
	own := &r.abouts[r.cfg.Node]
	p.sendAll(all, wire.Urgent, frame.AppendAbout(p.buf[:0], p.tag, own.texts()))
	for i := range members {
		m := &members[i]
		if a := &r.abouts[m.Node]; m.Life != 0 && !m.Up && !a.empty() {
			f := frame.AppendAboutAbsent(p.buf[:0], p.tag, m.Node, a.texts())
			p.sendAll(all, wire.Bulk, f)
		}
	}
	if r.cfg.Feed != nil {
		_ = r.cfg.Feed.Publish(s.appendLine(nil)) // never empty, and far below the bound
	}
	return members
}

// members lists the voters, and the learners that are there.
func (r *reporter) members(all []wire.PeerStatus) []Member {
	var out []Member
	var era paxos.Governed
	founded := r.replica.IsOpen()
	if founded {
		era = r.replica.Era()
	}
	for id := range paxos.NodeID(paxos.MaxNodes) {
		m := r.member(id, &era, all)
		_, configured := r.cfg.Peers[id]
		if m.Life != 0 || m.Witness || m.Up && founded || configured && !founded {
			out = append(out, m)
		}
		if connected := disk.ID(r.diskOf(id)); m.Life != 0 && m.Up && connected != m.Disk {
			m.Disk, m.Life = connected, 0 // another disk goes by its number
			out = append(out, m)
			out[len(out)-2].Up = false
		}
	}
	return out
}

// diskOf returns the disk that is, or was last, connected under a number.
func (r *reporter) diskOf(id paxos.NodeID) paxos.DiskID {
	if id == r.cfg.Node {
		return r.disk
	}
	return r.peers.known.Nodes[id].Disk
}

func (r *reporter) member(id paxos.NodeID, era *paxos.Governed, all []wire.PeerStatus) Member {
	a := &r.abouts[id]
	m := Member{Node: id, Disk: disk.ID(r.diskOf(id)), PeerAddress: r.cfg.Peers[id],
		HTTPAddress: a.address, ClientURLs: a.clients, Up: id == r.cfg.Node}
	if life := era.Members.Life(id); life != 0 {
		m.Life, m.Disk = life, disk.ID(era.Members.Disk(id))
	}
	for i := range all {
		if all[i].Up && paxos.NodeID(all[i].Node) == id {
			m.Up, m.RoundTrip = true, all[i].RTT
		}
	}
	if peer := &r.peers.known.Nodes[id]; id != r.cfg.Node {
		m.Behind = -1
		if r.replica.IsOpen() && peer.HeardAt != 0 {
			m.Behind = int64(r.replica.Prefix() - min(peer.Prefix, r.replica.Prefix()))
		}
	}
	if address := r.peers.known.Nodes[id].Address; address != "" {
		m.PeerAddress = address
	}
	if w := r.peers.witness; id == w.node && id != 0 {
		w.describe(&m)
	}
	return m
}

// contradicted is what an operator must know of paxos.Contradictions.
const contradicted = "a leader proposed another value for a slot than it had before at the same " +
	"ballot: a disk has lost what was durable, perhaps an old copy of a data directory was put " +
	"back; replace that node with `synod member replace`"

// troubles lists what an operator should know.
func (r *reporter) troubles(all []wire.PeerStatus) (out []string) {
	if text := r.whyNoVote(); text != "" {
		out = append(out, text)
	}
	if text := r.room.trouble(); text != "" {
		out = append(out, text)
	}
	if text := r.peers.witness.trouble; text != "" {
		out = append(out, text)
	}
	for _, id := range r.peers.unlocated() {
		out = append(out, "node "+strconv.Itoa(int(id))+": no address is known; --peers says it")
	}
	if r.replica.IsOpen() && r.replica.Counter(paxos.Contradictions) > 0 {
		out = append(out, contradicted)
	}
	if r.roster.lacksMajority() {
		// The nodes that are refused may lead a cluster of their own.
		out = append(out, "most voters have lost records that this node has: stop all nodes "+
			"before any directory is emptied, and begin anew from this one: `synod restore "+
			"--survivor`")
	}
	out = append(out, r.copies.troubles()...)
	for i := range all {
		// A refused handshake needs an operator. A refused connection does not: the node is down.
		if p := &all[i]; p.Refused {
			out = append(out, "node "+strconv.Itoa(int(p.Node))+": "+p.Why)
		}
	}
	return out
}

// appendLine appends the status as one line of the feed, without its end.
func (s *Status) appendLine(dst []byte) []byte {
	dst = append(dst, `{"status":{"node":`...)
	dst = strconv.AppendUint(dst, uint64(s.Node), 10)
	dst = trace.AppendString(append(dst, `,"role":`...), s.Role.String())
	if s.Leader != paxos.NoNode {
		dst = strconv.AppendUint(append(dst, `,"leader":`...), uint64(s.Leader), 10)
	}
	dst = trace.AppendString(append(dst, `,"ballot":`...), ballotText(s.Ballot))
	dst = strconv.AppendUint(append(dst, `,"chosen":`...), uint64(s.Chosen), 10)
	dst = strconv.AppendUint(append(dst, `,"applied":`...), uint64(s.Applied), 10)
	dst = strconv.AppendInt(append(dst, `,"revision":`...), s.Store.Revision, 10)
	if !s.Ready {
		dst = append(dst, `,"ready":false`...)
	}
	if s.Founded() {
		dst = trace.AppendString(append(dst, `,"cluster":`...), hex.EncodeToString(s.Cluster[:]))
	}
	return append(dst, "}}"...)
}

// AppendJSON appends the status as it stands in a line of the feed, as an object of its own.
func (s *Status) AppendJSON(dst []byte) []byte {
	line := s.appendLine(nil)
	const before = len(`{"status":`)
	return append(dst, line[before:len(line)-1]...)
}

// ballotText is a ballot for people: round.life.node.
func ballotText(b paxos.Ballot) string {
	if b == 0 {
		return "0"
	}
	return strconv.FormatUint(b.Round(), 10) + "." + strconv.Itoa(int(b.Life())) + "." +
		strconv.Itoa(int(b.Node()))
}
