// Package paxos lets you run Multi-Paxos with your own disk and network. With it, a small
// cluster agrees on a log of commands. An entry that the cluster has agreed on never changes, and
// survives the crash of any minority of the nodes.
//
// For a library that includes the disk and the network, use [github.com/synodlab/synod/native/rsm].
//
// # Guarantees and assumptions
//
// The log is a sequence of slots, and the acceptors choose exactly one entry for each slot. An
// entry is chosen as soon as an accept quorum has accepted it at the same ballot, even if no node
// knows that yet.
//
// The package assumes that a disk keeps every write that it reported as durable, and that nodes
// send only the messages that this package produces. Messages may be lost, duplicated, delayed or
// reordered, and any node may crash and restart. Clocks may be wrong, unless you enable leases. The
// package does not protect against malicious nodes, disks that lose durable writes unnoticed, or
// the loss of more disks than the quorums can tolerate.
//
// # If you know Raft
//
// A ballot corresponds to a term, a slot to a log index, "chosen" to "committed", and the chosen
// prefix to the commit index. Phase 1 corresponds to RequestVote and phase 2 to AppendEntries.
// There are two main differences. First, a node with an outdated log can become leader, because it
// learns the missing entries during phase 1. Second, a follower may accept slots out of order, so
// its log can have gaps. Note that a "vote" here is an accepted entry. A vote for a candidate is
// called a promise.
//
// A new leader does not erase the votes of a node that missed its election. If their slots stay
// unused, any later election can choose them, long after their clients have given up (B-62). To
// prevent that, look above [Replica.Prefix] for slots where [Replica.Accepted] returns a nonzero
// ballot below [Replica.Ballot], and have the leader fill them with commands that do nothing.
//
// # The protocol
//
// A ballot identifies one attempt to become leader, and belongs to exactly one node. To lead at
// ballot b, a node runs two phases:
//
//   - Phase 1 runs once for all undecided slots. Prepare(b) asks each acceptor to promise that it
//     will accept nothing below b, and to report the entries that it has already accepted. Once a
//     prepare quorum has promised, the candidate knows the only value that may have been chosen in
//     each slot: the one reported with the highest ballot. It must propose that value. If no
//     acceptor reported a value for a slot, none was chosen there, and the candidate may propose
//     any value.
//   - Phase 2 runs for each slot. Accept(b, entry) asks each acceptor to accept the entry, unless
//     it has promised a higher ballot. When an accept quorum has replied Accepted(b), the entry is
//     chosen, and the leader announces that with a Chosen message.
//
// In this example with three nodes, A leads and gets x chosen. Then A crashes and B takes over:
//
//	A  Prepare 1.A ──▶ B C      B and C promise 1.A, and report no entries
//	A  Accept 1.A x ─▶ B C      A and B accept, so x is chosen; the message to C is lost
//	   A crashes
//	B  Prepare 2.B ──▶ C        C promises 2.B and reports no entries; B has x at 1.A
//	B  Accept 2.B x ─▶ C        B must propose x again, because x may have been chosen
//
// The protocol is safe because every prepare quorum shares a member with every accept quorum. A
// node that completes phase 1 therefore learns every value that was chosen at a lower ballot and
// proposes it again, so two ballots can never choose different values. The argument holds whatever
// the network does, provided that an acceptor never forgets a promise or a vote. For that reason an
// acceptor replies only after the corresponding log record is durable. The file paxos.model has
// the complete argument, in a form that a solver checks.
//
// Phase 1 is needed only when the leader or the configuration changes. An established leader
// commits a batch of commands with one round trip of phase 2.
//
// # Leader election
//
// Two nodes that keep taking leadership from each other can prevent progress forever, and no rule
// can completely exclude that. Elections make it unlikely, and have no effect on safety. Every node
// sends heartbeats to every other node. A heartbeat lists the nodes that the sender hears, and says
// whether the sender follows a leader. A node becomes a candidate when two conditions hold: neither
// it nor any node that it hears has had a leader for a randomized election timeout, and it has
// two-way contact with the quorums that a leader needs. As with Raft's PreVote, a partitioned node
// therefore does not raise its ballot, and does not disrupt the cluster when it returns. A link
// that works in only one direction counts as down. A leader steps down if it loses contact with its
// quorums or if its proposals make no progress. It can also transfer leadership to another node.
//
// A slow disk or link does not trigger a new election, because the extra work would slow it down
// further. A candidate keeps its ballot until it learns that a higher one was promised. No node
// campaigns while a promise is still being written or transmitted, and data that is still in flight
// is not sent again. If the driver reports the speed of the links ([Replica.Carries]), the leader
// limits its undecided commands to the amount that the links can transfer in half an election
// timeout, because its successor must receive all of them before it can lead.
//
// # Changing membership
//
// A configuration lists the voters and the sizes of the two quorums. It is chosen like any other
// command. A configuration chosen in slot i governs the slots from i + α on, where α is the window:
// the number of slots that may be undecided at once. A leader proposes in slot s only after it has
// applied slot s - α, so it always knows the voters of s, and a configuration has no effect before
// it is chosen. The undecided slots may span several configurations. In that case phase 1 and reads
// need a quorum in each of them.
//
//	slot     1 ... i ........... i+α-1 | i+α ...
//	         era 1                     | era 2, chosen in slot i
//
// Configurations are numbered, and the number is called an era. Each new configuration names the
// era that it replaces. If two configurations replace the same era, every node treats the second as
// a no-op. A single change may replace any set of voters with any other. The old voters are needed
// until [Output.Settled] reports the new era.
//
// The right to vote belongs to a disk, not to a machine. A [Member] consists of a node ID, a disk
// ID, and an incarnation number ([Life]) that counts the disks that the node has had. A node whose
// disk was wiped gets a new disk ID. It learns chosen entries, but does not vote until a
// configuration lists it with a new incarnation. A vote counts only in configurations that list the
// sender with exactly that incarnation.
//
// # Reads
//
// A read does not use a slot; it works like Raft's ReadIndex. The leader notes its chosen prefix
// and asks the acceptors whether they have promised a higher ballot. If an accept quorum has not,
// then no other leader had chosen anything when the read arrived, and any state machine that has
// applied the noted prefix may answer the read. A new leader serves reads only after every entry
// that phase 1 reported has been chosen again.
//
// A follower and the leader are a pair if they form an accept quorum. Pairs can save a round trip,
// for reads ([Replica.Vouch]) and for writes ([Replica.ShareVotes]). Both rules are optional.
//
// # Snapshots
//
// A snapshot lets a node delete the beginning of its log. The snapshot holds the state of the state
// machine and the configurations of the following slots. The promise is repeated in the first
// record of the remaining log. A peer that needs deleted slots receives the snapshot instead. That
// peer keeps its votes above the snapshot, because it may have acknowledged them. It drops its
// votes below the snapshot, because they may differ from the chosen entries.
//
// # Damaged disks
//
// A driver that knows which votes its disk has lost can report them (see [Replica.Replay]). The
// replica then keeps accepting entries, but its promises leave out those slots, so no candidate
// takes a lost vote for an empty slot. As a candidate, the replica counts a quorum for each slot
// separately. Nodes that have lost different votes can therefore still elect a leader. A leader
// fills the slots of lost votes even if it has no commands.
//
// # Two replicas and a witness
//
// A [Witness] is a voter that is only an acceptor, without a state machine. It is recognized by a
// disk ID that comes from [WitnessDisk]. It counts toward quorums like any other voter, but
// replicas contact it only while another replica does not respond. A configuration may have one
// witness, provided that both quorum sizes are two. Leases are disabled in such a configuration.
//
// # Types
//
// [Acceptor], [Proposer] and [Learner] implement the three Paxos roles, for one slot or many, and
// are safe to use on their own. [Outbox] holds replies back until the records that they depend on
// are durable. [Replica] is a complete node: it combines an acceptor and a proposer over one ring
// buffer of slots, and adds elections, reads, membership changes and catch-up. It learns chosen
// entries by itself, without a Learner. Its documentation describes the duties of the driver, which
// is the program that embeds the replica and does its I/O.
//
// All of these types are pure state machines. They use no clock, file, socket or goroutine, and
// their only randomness comes from a seed. They allocate nothing after construction, except that
// large payload buffers grow on demand, 1 MiB at a time. Unless a function says otherwise, it does
// not retain its arguments, and its results are valid until the next call.
//
// # Where each rule is
//
//	check the recipient and the sender of a message    replica.go       step
//	give or refuse a promise                           acceptor.go      checkPrepare
//	postpone a promise                                 promise.go       onPrepare
//	raise the promised ballot                          acceptor.go      promise
//	accept or reject a proposal                        accept.go        onAccept
//	collect the entries accepted at lower ballots      proposer.go      adoptReportedVotes
//	handle reported entries that do not fit in memory  proposer.go      storeAdoptedEntry
//	propose the reported entries again                 campaign.go      repropose
//	admit or refuse a command                          proposal.go      checkCommand
//	decide that a slot is chosen                       proposer.go      advanceFirstUnchosen
//	hold a reply until its record is durable           outbox.go        Hold
//	confirm a read                                     read_index.go    confirmReads
//	learn a slot from the leader's vote and one's own  pairs.go         learnFromLeaderAccepts
//	keep a lease that was granted                      lease.go         grantLease
//	put a chosen configuration into effect             epochs.go        applyChange
//	decide when a removed voter may be switched off    transition.go    advanceConfigTransition
//	distinguish a replacement disk from the old one    epochs.go        validSuccessor
//	start an election                                  elector.go       campaignIfDue
//	replace a crashed leader without a timeout         suspect.go       Suspect
//	replace a silent leader without a timeout          watchdog.go      Watchdog, Doubt
//	step down for lack of a quorum or of progress      elector.go       resignIfIsolatedOrStalled
//	step down after another leader's entry was chosen  replica.go       advanceChosenPrefix
//	fetch missed entries from a peer                   catchup.go       scheduleFetch
//	keep fetching from the same peer                   catchup.go       preferredCatchupPeer
//	derive missed entries from the votes of a witness  catchup.go       onWitnessVotes
//	decide when to contact a witness                   standby.go       needsWitnesses
//	delete old votes from a witness                    witness.go       trimAndPersist
//	leave a lost vote out of a promise                 acceptor.go      Report
//	complete phase 1 despite lost votes                lost_votes.go    countPromisesPerSlot
//	resolve lost votes, and elect a node that can win  lost_votes_progress.go
//	replace slots with a snapshot                      snapshot.go      Installed
//	record in the log that a snapshot was installed    prefix.go        writeSnapshotInstallRecord
//
// Message handlers make their checks in the same order. First they check that the sender may make
// the request and that this node may answer it. Second they check that the ballot is not below the
// promise; this is the only failure that gets a reply, a Nack. Third they check that the message is
// well formed. Last they check that it is consistent with this node's state and that there is space
// for it. A handler promises or accepts only after all checks have passed.
//
// # Glossary
//
//   - Chosen prefix: the highest slot up to which every slot is known to be chosen.
//   - Open slot: an undecided slot, that is, a slot above the chosen prefix.
//   - Window, or α: the maximum number of open slots in use at once.
//   - Era: the number of a configuration. Eras count up in the order in which they were chosen.
//   - Incarnation ([Life]): a number that grows whenever a node's disk is replaced. A restart does
//     not change it.
//   - Learner: a node that is in no configuration. It receives chosen entries but does not vote.
//   - Vote: an entry that an acceptor has accepted in one slot at one ballot.
//   - Run: a range of consecutive slots that an acceptor has accepted at the same ballot.
//   - Match: the end of the run that a peer has acknowledged to the leader.
//   - Heartbeat ([Beat]): the message that every node periodically sends to every other node.
//   - Record: one item in a node's write-ahead log, numbered by its [LSN].
//   - B-14 and similar IDs: scenarios that show what goes wrong when a rule is broken. They are
//     listed in core/scenario/library/pitfalls, and "synod run B-14" runs one.
//
// # Formats
//
// Numbers are little-endian. The formats have no checksums, so the transport and the disk must
// frame and protect the bytes. The encoding is canonical: each value has exactly one encoding, and
// the decoders reject all other input. The columns show the offset, field and size.
//
//	message                 record                  entry
//	 0  kind      1          0  kind      1          0  kind      1
//	 1  from      1          1  LSN       8          1  client    8
//	 2  to        1          9  ballot    8          9  seq       8
//	 3  life      2         17  span.lo   8         17  bytes     4
//	 5  echo      2         25  span.hi   8         21  data  bytes
//	 7  era       4         33  chosen    8
//	11  ballot    8         41  entries   4
//	19  vballot   8         45  entry ...
//	27  span.lo   8
//	35  span.hi   8
//	43  chosen    8
//	51  round     8
//	59  entries   4
//	63  entry ...
package paxos
