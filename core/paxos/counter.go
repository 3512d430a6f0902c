package paxos

// A Counter identifies one of a replica's statistics. Most count dropped messages, refused requests
// or rare events.
type Counter uint8

// The counters. Those that start with Drop count dropped messages, and those that start with
// Refused count requests that got the Refusal of the same name.
const (
	DropAddress   Counter = iota // wrong recipient, or invalid sender
	DropLife                     // wrong incarnation of the sender or recipient
	DropKind                     // unknown message kind
	DropMalformed                // inconsistent, or exceeds the limits
	DropOwner                    // the sender does not own the ballot
	DropJump                     // the round is too far above all rounds seen (B-23)
	DropStale                    // belongs to an outdated ballot or request
	DropRepeated                 // a repeated Prepare whose reply is in flight or no longer allowed
	DropLearner                  // asks a non-voter to vote
	DropEra                      // belongs to a different configuration
	DropWindow                   // slots are outside the window or do not fit; the sender retries
	DropBusy                     // the queue of records or replies is full; the sender retries
	DropEarly                    // arrived before Start
	Nacked                       // requests rejected because of a higher promise
	Campaigns                    // elections started
	Leads                        // elections won
	Resent                       // batches retransmitted
	Fetches                      // requests sent for chosen entries
	Supplies                     // requests received for entries that are no longer in memory
	RefusedNotLeader
	RefusedElecting
	RefusedFull
	RefusedTooLarge
	RefusedDuplicate
	RefusedMalformed
	RefusedStale
	DropLeased  // a Prepare arrived while another node held this acceptor's lease
	Abdications // times that the leader lost its quorum, stalled or transferred leadership
	Superseding // chosen configurations that had no effect, such as outdated ones
	// Contradictions counts Accept messages with a second value for the same slot and ballot. They
	// prove that a disk has lost durable data, for example because it was restored from an old
	// copy.
	Contradictions
	numCounters
)

var counterNames = [numCounters]string{
	"drop_address", "drop_life", "drop_kind", "drop_malformed", "drop_owner", "drop_jump",
	"drop_stale", "drop_repeated", "drop_learner", "drop_era", "drop_window", "drop_busy",
	"drop_early", "nacked", "campaigns", "leads", "resent", "fetches", "supplies",
	"refused_not_leader", "refused_electing", "refused_full", "refused_too_large",
	"refused_duplicate", "refused_malformed", "refused_stale", "drop_leased", "abdications",
	"superseding", "contradictions",
}

// Counters returns the number of counters. Every valid Counter is less than this number.
func Counters() int { return int(numCounters) }

// String returns the counter's name in snake case, or "?" if the counter is unknown.
func (c Counter) String() string {
	if c >= numCounters {
		return "?"
	}
	return counterNames[c]
}

// Counter returns the value of counter c. All counters start at zero when the replica is opened.
func (r *Replica) Counter(c Counter) uint64 {
	if c >= numCounters {
		return 0
	}
	return r.counters[c]
}
