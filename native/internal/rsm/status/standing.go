package status

import (
	"fmt"
	"strconv"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

// whyNoVote says what this node is in the cluster if it does not vote, "" if it does.
func (r *Reporter) whyNoVote() string {
	p := r.replica
	switch {
	case r.peers.Duplicate != "":
		return "out: this data directory is a copy, or was copied, and the other one is in use: " +
			"stop this process and remove " + r.cfg.Dir + " (" + r.peers.Duplicate + ")"
	case r.storage.Repair.Salvaging():
		return "" // the repair has its own text
	case !p.IsOpen() && r.cfg.Join:
		return "no genesis yet: no peer that belongs to the cluster has been met"
	case !p.IsOpen():
		return "the cluster is not founded yet: not all peers have been met"
	case p.Votes():
		return ""
	}
	era, own := p.Era(), p.Node()
	named := era.Members.Disk(own)
	switch {
	case named == r.peers.Disk: // the configuration is decided, and governs no open slot yet
		return fmt.Sprintf("learner: this disk votes from slot %d on", era.From)
	case p.Life() != 0:
		return fmt.Sprintf("out: the configuration of era %d does not name this disk; it learns, "+
			"and votes no more", era.Era)
	case named != paxos.DiskID{}:
		return fmt.Sprintf("learner: another disk of node %d votes; this one was wiped or "+
			"replaced, and cannot vote until `synod member replace %d` admits it", own, own)
	}
	return fmt.Sprintf("learner: no configuration names this disk; `synod member add %d` has it "+
		"vote", own)
}

// LogStanding logs what this node is in the cluster, when that has changed.
func (r *Reporter) LogStanding() {
	text := r.whyNoVote()
	if text == r.standing {
		return
	}
	r.standing = text
	if text == "" {
		text = "this node is a voter now"
	}
	r.cfg.Logger.Warn(text)
}

// VotersText lists the voters with the lives of their disks, as in 1 2.3 4: node 2 in its third.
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
