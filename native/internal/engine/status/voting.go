package status

import (
	"strconv"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/internal/notice"
)

// votingCondition explains why this node does not vote. It returns no condition if it votes, or if
// it is a replica.
func (r *Reporter) votingCondition() health.Condition {
	p := r.core
	switch {
	case r.peers.Duplicate() != "":
		return health.Duplicate.New().Advising("stop this process and remove %s (%s)", r.cfg.Dir,
			r.peers.Duplicate())
	case r.storage.Repair.Salvaging(), p.IsOpen() && p.Votes(): // a repair has its own condition
		return health.Condition{}
	case !p.IsOpen() && r.cfg.MissingData != "":
		return health.NotJoined.New().Advising("start a node that has the data; %s",
			r.cfg.MissingData)
	case !p.IsOpen() && r.cfg.Join:
		return health.NotJoined.New()
	case !p.IsOpen():
		return health.NotBootstrapped.New()
	}

	era := p.Era()
	switch named := era.Members.Disk(p.Node()); {
	case named == r.diskID: // the configuration is chosen, but not in effect yet
		return health.Learner.Saying("learner: this disk votes from slot %d on",
			era.From).Advising("wait")
	case r.peers.IsReplica(p.Node()):
		return health.Condition{}
	case named == paxos.DiskID{} && p.Life() != 0:
		return health.Learner.Saying(
			"learner: this disk no longer votes, because it is not in the configuration of era %d",
			era.Era)
	case named == paxos.DiskID{}:
		return health.Learner.New()
	case p.Life() != 0:
		return health.DiskReturned.New()
	case r.peers.Outlook() != "" && p.LiveLeader() != paxos.NoNode:
		return health.AwaitingVote.Saying("%s", r.peers.Outlook())
	}
	return health.NewDisk.New()
}

// replicaSettingCondition reports a node that is declared a replica under the number of a voter.
func (r *Reporter) replicaSettingCondition(s *Status) (none health.Condition) {
	// A node that is catching up may still see the voters of long ago.
	if !r.cfg.Replica || s.Replica || !r.urgentFacts.CaughtUp {
		return none
	}
	return health.ReplicaIsVoter.New()
}

// LogVoterStatus logs whether this node votes, and if not, why. It logs only when that has changed.
func (r *Reporter) LogVoterStatus() {
	// A replica that is catching up may see a voter of long ago under its own number.
	if r.cfg.Replica && !r.urgentFacts.CaughtUp {
		return
	}

	c := r.votingCondition()
	if c.Name == health.AwaitingVote { // the outlook changes often, and is logged separately
		c = health.NewDisk.New()
	}
	if c.What == r.noVoteReason {
		return
	}
	r.noVoteReason = c.What
	if c.What == "" && r.peers.IsReplica(r.cfg.Node) {
		notice.Log(r.cfg.Logger, "this node is a replica now")
		return
	}
	if c.What == "" {
		notice.Log(r.cfg.Logger, "this node is a voter now")
		return
	}
	// The remedy depends on the state of the cluster, which a starting node does not know yet.
	r.cfg.Logger.Warn(c.What + "; `synod status` and /healthz say what to do")
}

// VotersText lists the voters. A disk's incarnation number follows the node number unless it is 1:
// in "1 2.3 4", node 2 votes with incarnation 3.
func VotersText(m *paxos.Members) string {
	var b []byte
	for v := m.Voters().Next(0); v != paxos.NoNode; v = m.Voters().Next(v + 1) {
		if len(b) > 0 {
			b = append(b, ' ')
		}
		b = strconv.AppendUint(b, uint64(v), 10)
		if life := m.Life(v); life != base.FirstLife {
			b = strconv.AppendUint(append(b, '.'), uint64(life), 10)
		}
	}
	return string(b)
}

// QuorumsText returns the sizes of the prepare and accept quorums, as in 2/2.
func QuorumsText(m *paxos.Members) string {
	return strconv.Itoa(m.Prepare()) + "/" + strconv.Itoa(m.Accept())
}
