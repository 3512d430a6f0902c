package paxos

// A Kind is the type of a message, record or entry. All three share one numbering, so a kind byte
// in a dump is unambiguous.
type Kind uint8

// The kinds of messages.
const (
	Beat     Kind = 1 + iota // heartbeat: the sender's leader, reachable peers and chosen prefix
	Prepare                  // phase 1a: requests a promise at Ballot for the slots in Span
	Promise                  // phase 1b: one part of a promise
	Accept                   // phase 2a: proposes Entries at Ballot for the slots in Span
	Accepted                 // phase 2b: the sender has accepted all of Span at exactly Ballot
	Nack                     // rejects a request at Ballot because the sender promised VBallot
	Chosen                   // carries chosen Entries, or only announces the chosen prefix
	Fetch                    // requests the chosen entries in Span
	Read                     // asks whether Ballot is still the highest promise, to confirm reads
	ReadOK                   // confirms a Read
	Voted                    // for pairs: the leader's votes in Span are durable; see ShareVotes
)

// The kinds of records. Accepted and Chosen are used for both records and messages.
const (
	Format     Kind = 32 + iota // identifies this disk and the cluster that it belongs to
	Promised                    // Ballot is promised
	Snapshot                    // every slot below Span.Hi is in a snapshot
	Unreadable                  // tells Replay that the votes in Span are lost; never written
)

// The kinds of entries.
const (
	Noop      Kind = 64 + iota // fills a slot without affecting the state machine
	Value                      // a command for the state machine
	Configure                  // a new configuration
)

var kindNames = [...]string{
	Beat: "beat", Prepare: "prepare", Promise: "promise", Accept: "accept", Accepted: "accepted",
	Nack: "nack", Chosen: "chosen", Fetch: "fetch", Read: "read", ReadOK: "readok",
	Voted:  "voted",
	Format: "format", Promised: "promised", Snapshot: "snapshot", Unreadable: "unreadable",
	Noop: "noop", Value: "value", Configure: "configure",
}

// String returns the kind's name in lower case, or "?" if the kind is unknown.
func (k Kind) String() string {
	if int(k) < len(kindNames) && kindNames[k] != "" {
		return kindNames[k]
	}
	return "?"
}

// isReply reports whether messages of this kind are sent only in reply to a request.
func (k Kind) isReply() bool {
	const all uint32 = 1<<Promise | 1<<Accepted | 1<<Nack | 1<<ReadOK
	bit := uint32(1) << (k % 32)
	return bit&all != 0
}

func (k Kind) isMessage() bool { return k >= Beat && k <= Voted }
func (k Kind) isEntry() bool   { return k >= Noop && k <= Configure }
func (k Kind) isWALRecord() bool {
	return k == Accepted || k == Chosen || (k >= Format && k <= Unreadable)
}

// An Entry is the value that the cluster agrees on for one slot.
//
// Client and Seq together identify the entry, so that the node that proposed it can recognize it in
// a slot. Client is 0 for entries that no client proposed. A Noop has no identity and no data.
type Entry struct {
	Kind   Kind
	Client uint64
	Seq    uint64
	Data   []byte // owned by the entry's creator; each function says how long it stays valid
}

// A Message is a message between nodes. All kinds share this struct, and Entries is its only
// pointer. Fields that a kind does not use are zero.
//
//	Kind      Ballot     VBallot     Span              Entries       Round
//	Beat      leader's               up to lost votes                sender's status
//	Prepare   requested              slots requested                 1 if a part was lost
//	Promise   requested  of Entries  slots covered     first slots   oldest slot available
//	Accept    leader's               slots of Entries  all of Span
//	Accepted  of Span                slots accepted    all, or none  1 or 2 if the window is full
//	Nack      rejected   promised
//	Chosen    leader's               slots of Entries  all, or none
//	Fetch                see below   slots requested
//	Read      leader's                                               read round
//	ReadOK    requested  promised                                    read round
//	Voted     leader's               slots accepted
//
// A promise may be split into several Promise messages, called parts, whose spans together cover
// the requested slots (B-24). In each part, the first len(Entries) slots of Span hold Entries,
// which were accepted at VBallot. The acceptor has accepted nothing in the rest of Span. VBallot is
// Certain if the entries are known to be chosen. A Promise with Ballot 0 promises nothing; a
// Witness uses it to reply to a Fetch.
//
// The VBallot of a Fetch is 0, unless the sender's disk has lost the entries. It then says that the
// entries which were accepted in Span at exactly VBallot are chosen.
//
// From and To are the sender and the recipient, and Life is the sender's incarnation. In a reply,
// Echo is the incarnation of the node that made the request. Era is the configuration of the slots
// in Span, as far as the sender knows.
//
// Chosen is the sender's chosen prefix: every slot up to it is chosen. In a message from the leader
// of Ballot, it also tells the recipient that any entry up to that slot which the recipient
// accepted at exactly Ballot is the chosen one. It says nothing about entries accepted at other
// ballots (B-28).
type Message struct {
	Kind     Kind
	From, To NodeID
	Life     Life
	Echo     Life
	Era      Era
	Ballot   Ballot
	VBallot  Ballot
	Span     Span
	Chosen   Slot
	Round    uint64
	Entries  []Entry
}

// initReply initializes out as a reply to m. The reply goes to m's sender, echoes the sender's
// incarnation, and has the same ballot.
func (m *Message) initReply(k Kind, life Life, out *Message) {
	*out = Message{
		Kind:   k,
		From:   m.To,
		To:     m.From,
		Life:   life,
		Echo:   m.Life,
		Era:    m.Era,
		Ballot: m.Ballot,
	}
}
