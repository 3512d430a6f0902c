package sim

import (
	"fmt"
	"strconv"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/electionreplay"
)

// checkReplay returns the first problem in the replay of an election, or "".
func (v *accountView) checkReplay(e electionreplay.Election) string {
	for _, s := range e.Replay.Stages {
		c := claim{accountView: *v, at: v.timeOf(s.PictureAt)}
		c.slack += unwrittenTime // a death may be dated that much too early
		// A stage without records has no time. The last one shows only the progress of its slot.
		if s.Skipped || s.Name == electionreplay.FirstSlot {
			continue
		}

		hasOldLeader := e.Old == 0 || v.leadsDuring(paxos.NodeID(e.Old), interval{0, c.at + c.slack})
		if !hasOldLeader || (s.LacksMajority && !c.lacksQuorumAt(c.at)) || !all(s.Nodes, c.isDrawnTruly) {
			return fmt.Sprintf("in the replay %q, the stage at %v is false: %s %s %+v",
				e.Replay.Title, c.at, s.Sentence, s.Detail, s.Nodes)
		}
	}
	return ""
}

func (c claim) isDrawnTruly(n electionreplay.Node) bool {
	number, _ := strconv.Atoi(n.Name)
	id := paxos.NodeID(number)
	c.Nodes = []uint8{uint8(id)}
	switch n.Role {
	case electionreplay.Leader:
		return c.leadsDuring(id, c.around(c.at))
	case electionreplay.Stopped:
		return c.wasSilent() && c.anyLife(id, func(l *processLife) bool { return l.to != foreverDuration })
	case electionreplay.Silent:
		// Followers with requests replace a leader after a shorter silence than wasSilent requires.
		const shortestDoubt = 100 * time.Millisecond
		return c.wasSilent() || c.isSilentLeader(id, interval{c.at, c.at + shortestDoubt}) ||
			c.isSilentLeader(id, interval{c.at - shortestDoubt, c.at})
	}
	return true
}
