package fuzz

// A tactic is a short sequence of related scenario steps. For each seed, one element of weights is
// picked at random as the tactic's relative frequency. Most seeds thus disable some tactics and use
// others heavily.
type tactic struct {
	use     func(*adversary)
	weights []int
	traits  trait
}

// A trait describes the kind of cluster that a tactic is meant for.
type trait uint16

const (
	anyProtocol   trait = 1 << iota // the tactic also works for single-decree Paxos
	changeMembers                   // there are spare servers
	fillWindows                     // the limit on bytes is reached before the limit on slots
	wideWindow                      // the window holds many membership changes
	leases                          // leaders hold leases
	raceSnapshots                   // servers write snapshots, and writes take time
	slowDisks                       // a crash can lose the newest writes
	batches                         // servers collect several inputs before they act
	singleEntries                   // each message carries one entry
	slowLinks                       // messages wait in send queues
	pairs                           // followers count the votes of their leader
)

// networkTactics act on single messages, links and partitions, or set a trap.
var networkTactics = []tactic{
	{(*adversary).reconfigure, []int{0, 0, 3, 8}, changeMembers},
	{(*adversary).scatter, []int{0, 0, 0, 0, 6}, fillWindows},
	{(*adversary).outlast, []int{0, 0, 0, 0, 0, 0, 30}, leases},
	{(*adversary).raceSnapshot, []int{0, 0, 0, 0, 0, 0, 0, 20}, raceSnapshots},
	{(*adversary).wipeAny, []int{0, 0, 0, 1}, 0},
	{(*adversary).replaceDisk, []int{0, 0, 0, 0, 0, 0, 0, 20}, 0},
	{(*adversary).hurry, []int{0, 0, 0, 2, 20}, 0},
	{(*adversary).echo, []int{0, 0, 0, 6}, anyProtocol},
	{(*adversary).strand, []int{0, 0, 0, 0, 0, 20}, 0},
	{(*adversary).deliverOne, []int{5, 10, 40}, anyProtocol},
	{(*adversary).loseOne, []int{0, 2, 5}, anyProtocol},
	{(*adversary).exchange, []int{5, 15}, anyProtocol},
	{(*adversary).reshape, []int{2, 5}, anyProtocol},
	{(*adversary).syncOne, []int{2, 8}, anyProtocol},
	{(*adversary).campaign, []int{1, 4}, anyProtocol},
	{(*adversary).crash, []int{0, 0, 1, 4}, anyProtocol},
	{(*adversary).tickOne, []int{2, 10}, 0},
	{(*adversary).gossip, []int{3, 10}, 0},
	{(*adversary).overthrow, []int{1, 4}, 0},
	{(*adversary).bypass, []int{0, 2, 8, 100}, 0},
	{(*adversary).write, []int{5, 15}, 0},
	{(*adversary).read, []int{0, 4, 10}, 0},
	{(*adversary).handOver, []int{0, 1, 3}, 0},
	{(*adversary).flood, []int{0, 0, 0, 0, 1}, 0},
}

// quorumTactics lead the cluster into a rare state, and continue from there with rivalMoves.
var quorumTactics = []tactic{
	{(*adversary).compete, []int{2, 10}, 0},
	{(*adversary).reunite, []int{1, 3}, 0},
	{(*adversary).fork, []int{0, 0, 3, 30}, changeMembers},
	{(*adversary).fork, []int{0, 0, 0, 0, 0, 100}, changeMembers | leases},
	{(*adversary).straddle, []int{0, 0, 0, 15}, changeMembers},
	{(*adversary).overtake, []int{0, 0, 0, 0, 30}, changeMembers},
	{(*adversary).replaceVoter, []int{0, 0, 0, 0, 0, 0, 0, 30}, 0},
	{(*adversary).stretchLease, []int{0, 0, 0, 0, 0, 20}, leases},
	{(*adversary).churn, []int{0, 0, 2, 20}, 0},
	{(*adversary).rewrite, []int{0, 0, 0, 0, 0, 0, 0, 0, 0, 20}, singleEntries},
	{(*adversary).interrupt, []int{0, 0, 0, 0, 0, 0, 40}, slowLinks},
	{(*adversary).starve, []int{0, 0, 0, 0, 15}, 0},
	{(*adversary).pileChanges, []int{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 30},
		changeMembers | wideWindow | batches},
	{(*adversary).scatter, []int{0, 0, 0, 0, 0, 0, 0, 0, 0, 10}, fillWindows},
	{(*adversary).overload, []int{0, 0, 0, 0, 0, 0, 0, 10}, batches},
	{(*adversary).outrun, []int{0, 0, 0, 0, 0, 20}, pairs},
}

// witnessTactics are added to quorumTactics in a cluster that has a witness.
var witnessTactics = []tactic{
	{(*adversary).alternate, []int{5, 100}, slowDisks},
	{(*adversary).strand, []int{0, 30}, slowDisks},
}

// rivalMoves mostly let one leader take one step of the protocol with a few servers.
var rivalMoves = []tactic{
	{(*adversary).commitAny, []int{5, 15}, 0},
	{(*adversary).proposeAny, []int{1, 6}, 0},
	{(*adversary).confirmAny, []int{2, 10}, 0},
	{(*adversary).overlapReads, []int{0, 1, 4}, 0},
	{(*adversary).readAtFollower, []int{0, 1, 4}, 0},
	{(*adversary).resumeAny, []int{4, 12}, 0},
	{(*adversary).tickAny, []int{0, 3}, 0},
	{(*adversary).challenge, []int{1, 4}, 0},
	{(*adversary).changeAny, []int{0, 1, 4}, 0},
	{(*adversary).teachAny, []int{0, 3}, 0},
	{(*adversary).transferAny, []int{0, 1, 5}, 0},
	{(*adversary).reboot, []int{0, 1, 5}, 0},
	{(*adversary).stallDisk, []int{0, 0, 2}, 0},
	{(*adversary).rejoin, []int{0, 0, 0, 2}, 0},
	{(*adversary).deliverOne, []int{0, 5}, 0},
	{(*adversary).loseOne, []int{0, 2}, 0},
}

// A repertoire holds the tactics of one seed. Each occurs as many times as its weight says.
type repertoire []func(*adversary)

func (r repertoire) pick(c *random) func(*adversary) { return pick(c, r...) }

// drawRepertoire picks a weight for each tactic, and records the traits of those that are in use.
func (s *style) drawRepertoire(tactics []tactic) (r repertoire) {
	for _, t := range tactics {
		if s.oneDecree && t.traits&anyProtocol == 0 {
			continue
		}
		for range pick(&s.random, t.weights...) {
			r, s.traits = append(r, t.use), s.traits|t.traits
		}
	}
	return r
}

// uses reports whether one of the seed's tactics has any of the traits in t.
func (s *style) uses(t trait) bool { return s.traits&t != 0 }
