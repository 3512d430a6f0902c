package main

// A cluster is several replicas that run in one goroutine and pass messages in memory. Its first
// node is the leader from the start, and nothing ever fails.
type cluster interface {
	propose(commands int)      // makes a separate proposal for each command at the leader
	proposeBatch(commands int) // makes one proposal with all the commands at the leader
	step()                     // lets each node process its pending input once
	leaderApplied() uint64     // returns the number of commands that the leader has applied
	appliedByAll() uint64      // returns the number of commands that every node has applied
	messagesSent() uint64      // returns the number of messages sent between nodes
}

// payloadBytes is the size of every command.
const payloadBytes = 16

// commandsInFlight is the number of commands that the pipelined and batched loads keep in flight.
const commandsInFlight = 64

// maxIdleSteps is how often cluster.step may be called without progress before the run is aborted.
// Every load needs less than a tenth of this.
const maxIdleSteps = 1000

// A workload is a load pattern, together with its performance goals.
type workload struct {
	name string
	// commitCommands proposes the given number of commands and runs the cluster until all nodes
	// have applied them.
	commitCommands          func(c cluster, commands int)
	minSpeedupOverEtcd      float64 // goal: the minimum speedup over etcd raft
	maxSlowdownOverBaseline float64 // goal: the maximum time relative to copyOnlyCluster
}

var workloads = []workload{
	{"one at a time", runSerialWorkload, 15, 3.5},
	{"64 outstanding", runPipelinedWorkload, 30, 2},
	{"batches of 64", runBatchedWorkload, 8, 2},
}

func runSerialWorkload(c cluster, commands int) {
	for range commands {
		before := c.appliedByAll()
		c.propose(1)
		stepUntilApplied(c, before+1)
	}
}

func runBatchedWorkload(c cluster, commands int) {
	for commands > 0 {
		n := min(commands, commandsInFlight)
		before := c.appliedByAll()
		c.proposeBatch(n)
		stepUntilApplied(c, before+uint64(n))
		commands -= n
	}
}

func runPipelinedWorkload(c cluster, commands int) {
	start := c.appliedByAll()
	end := start + uint64(commands)
	proposed := start
	for idle := 0; proposed < end; idle++ {
		room := commandsInFlight - (proposed - c.leaderApplied())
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
	stepUntilApplied(c, end)
}

// stepUntilApplied runs the cluster until every node has applied a total of until commands.
func stepUntilApplied(c cluster, until uint64) {
	for turns := 0; c.appliedByAll() < until; turns++ {
		if turns > maxIdleSteps {
			panic("a cluster makes no progress")
		}
		c.step()
	}
}
