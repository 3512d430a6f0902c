package main

// A cluster is several replicas that run in one goroutine and pass messages in memory. Its first
// node is the leader from the start, and nothing ever fails.
type cluster interface {
	propose(commands int)      // makes a separate proposal for each command at the leader
	proposeBatch(commands int) // makes one proposal with all the commands at the leader
	step()                     // lets each node process its pending input once
	leaderApplied() uint64     // returns the number of commands that the leader has applied
	allApplied() uint64        // returns the number of commands that every node has applied
	sent() uint64              // returns the number of messages sent between nodes
}

// payloadBytes is the size of every command.
const payloadBytes = 16

// outstanding is the number of commands that the pipelined and batched loads keep in flight.
const outstanding = 64

// maxIdleSteps is how often cluster.step may be called without progress before the run is aborted.
// Every load needs less than a tenth of this.
const maxIdleSteps = 1000

// A workload is a load pattern, together with its performance goals.
type workload struct {
	name string
	// commit proposes the given number of commands and runs the cluster until all nodes have
	// applied them.
	commit        func(c cluster, commands int)
	minSpeedup    float64 // goal: the minimum speedup over etcd raft
	maxFloorRatio float64 // goal: the maximum time, as a multiple of floorCluster's time
}

var workloads = []workload{
	{"one at a time", serially, 15, 3.5},
	{"64 outstanding", pipelined, 30, 2},
	{"batches of 64", inBatches, 8, 2},
}

func serially(c cluster, commands int) {
	for range commands {
		before := c.allApplied()
		c.propose(1)
		drain(c, before+1)
	}
}

func inBatches(c cluster, commands int) {
	for commands > 0 {
		n := min(commands, outstanding)
		before := c.allApplied()
		c.proposeBatch(n)
		drain(c, before+uint64(n))
		commands -= n
	}
}

func pipelined(c cluster, commands int) {
	start := c.allApplied()
	end := start + uint64(commands)
	proposed := start
	for idle := 0; proposed < end; idle++ {
		room := outstanding - (proposed - c.leaderApplied())
		if n := min(room, end-proposed); n > 0 {
			c.propose(int(n))
			proposed += n
			idle = 0
		}
		c.step()
		if idle > maxIdleSteps {
			panic("a pipelined cluster makes no progress")
		}
	}
	drain(c, end)
}

// drain runs the cluster until every node has applied a total of until commands.
func drain(c cluster, until uint64) {
	for turns := 0; c.allApplied() < until; turns++ {
		if turns > maxIdleSteps {
			panic("a cluster makes no progress")
		}
		c.step()
	}
}
