package flight

import (
	"fmt"
	"time"
)

// scriptedCluster writes the recordings of three nodes that mostly exchange heartbeats. The
// whole-node simulation tests the account with real recorders.
type scriptedCluster struct {
	recordings [4]Recording // by node, from 1
	now        time.Time
	skew       [4]time.Duration
	isOld      [4]bool // the node runs release 0.11
	slot       int
	delay      time.Duration // of each heartbeat

	leader, round int
	silent        [4]bool    // the node is down or paused
	cut           [4][4]bool // by sender and receiver
	lastHeard     [4][4]time.Time
	suspects      [4][4]bool
	events, sends [4]int
}

var clusterStart = time.Date(2026, time.March, 4, 10, 9, 0, 0, time.UTC)

// newScriptedCluster returns a cluster that node 1 has led since before its recordings begin.
func newScriptedCluster() *scriptedCluster {
	return &scriptedCluster{now: clusterStart, leader: 1, round: 1}
}

func (c *scriptedCluster) record(node int, kind, format string, args ...any) {
	r := &c.recordings[node]
	if !c.isOld[node] && (len(r.Events) == 0 || kind == "restart" || kind == "configure") {
		format += `,"format":2`
	}
	r.Events = fmt.Appendf(r.Events, `{"event":%d,"at":%d,"node":"%d","kind":%q%s}`+"\n",
		c.events[node], c.now.Add(c.skew[node]).UnixMicro(), node, kind, fmt.Sprintf(format, args...))
	c.events[node]++
}

func (c *scriptedCluster) note(node int, text string) { c.record(node, "note", `,"note":%q`, text) }

func (c *scriptedCluster) ballot() string {
	if c.leader == 0 {
		return ""
	}
	return fmt.Sprintf(`,"ballot":"%d.1.%d"`, c.round, c.leader)
}

func (c *scriptedCluster) configure(node, era int, voters, remark string) {
	c.record(node, "configure", `,"ballot":%d,"value":%q,"note":"quorums 2/2%s"`, era, voters, remark)
}

// run lets each running node send a heartbeat every 0.1 s.
func (c *scriptedCluster) run(d time.Duration) {
	for end := c.now.Add(d); c.now.Before(end); {
		c.now = c.now.Add(100 * time.Millisecond)
		for from := 1; from <= 3; from++ {
			for to := 1; to <= 3; to++ {
				if from != to {
					c.beat(from, to)
				}
			}
		}
	}
}

func (c *scriptedCluster) beat(from, to int) {
	c.sends[from]++
	message := fmt.Sprintf(`,"id":%d,"from":"%d","to":"%d","message":"beat"%s`,
		from<<28|c.sends[from], from, to, c.ballot())
	if !c.silent[from] {
		c.record(from, "send", "%s", message)
	}
	if c.silent[to] {
		return
	}

	if !c.silent[from] && !c.cut[from][to] {
		c.now = c.now.Add(c.delay)
		c.record(to, "deliver", "%s", message)
		c.now = c.now.Add(-c.delay)
		c.lastHeard[from][to] = c.now
	}
	if isMissed := c.now.Sub(c.lastHeard[from][to]) > time.Second; isMissed != c.suspects[from][to] {
		c.suspects[from][to] = isMissed
		verdict := map[bool]string{true: "suspects", false: "trusts"}[isMissed]
		c.record(to, "note", `,"to":"%d","note":%q`, from, verdict)
	}
}

func (c *scriptedCluster) elect(node int) {
	c.leader = node
	c.round++
	c.record(node, "lead", "%s", c.ballot())
}

func (c *scriptedCluster) restart(node int) {
	if c.leader == node {
		c.leader = 0
	}
	c.silent[node] = false
	c.events[node] = 0
	c.sends[node] += 1 << 24
	c.record(node, "restart", "")
	c.configure(node, 1, "1 2 3", "")
}

func (c *scriptedCluster) isolate(node int, isCut bool) {
	for other := range c.cut {
		c.cut[node][other] = isCut
		c.cut[other][node] = isCut
	}
}

// account returns the account of some nodes' recordings, or of all.
func (c *scriptedCluster) account(last time.Duration, nodes ...int) (lines []string) {
	for _, line := range AccountOf(c.merge(last, nodes...).Log) {
		lines = append(lines, line.String())
	}
	return lines
}

func (c *scriptedCluster) merge(last time.Duration, nodes ...int) *Trace {
	if nodes == nil {
		nodes = []int{1, 2, 3}
	}
	var recordings []*Recording
	for _, node := range nodes {
		recordings = append(recordings, &c.recordings[node])
	}
	return Merge(recordings, last)
}
