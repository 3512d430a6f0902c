// Package node drives one replica: it gives the protocol of package paxos a disk, peers, a clock
// and the key-value store, and gives clients one call, [Node.Do].
//
// # What is assumed, and what is not protected
//
// Assumed: the log keeps what it said is durable (package disk), a connection belongs to the node
// that its handshake named (package wire), each data directory belongs to one process at a time.
// Then a command that Do answered is executed exactly once, by every node, in the same order, and
// stays so while any accept quorum of disks is left.
//
// Not protected: nothing here keeps an enemy out that can reach the peer listener; that is for TLS
// and the network. If time is up, or the node stops, while a leader has a command, nobody may be
// able to tell whether it will be executed: then the answer is [ErrUnknownOutcome], never a guess
// (`synod run B-22`).
//
// # The loop
//
// All that arrives waits in one bounded inbox. A turn of the loop takes all of it, and drains once,
// so that whatever came while it was busy becomes one message to each peer, one record, one sync.
// One goroutine at a time is at a turn, and owns the replica meanwhile: the one that brought the
// work if the node is idle, else one that the loop has for itself.
//
//	connections ─┐                         ┌─ Send ───> lanes of package wire
//	clients ─────┼─> inbox ─> loop: Step,  ├─ Write ──> log ─> syncer ─> inbox: Persisted
//	syncer ──────┤   Propose, Persisted,   ├─ Chosen ─> store ─> answers to clients
//	supplier ────┘   Tick, then Drain ─────┼─ Fates ──> answers, or the node that forwarded
//	                                       └─ Supply ─> supplier ─> inbox: Supplied
//
// The sync runs in a goroutine of its own: a leader's own write lasts beside its followers'. The
// loop holds no rule of the protocol; it never decides what may be said, promised or accepted.
//
// # Parts
//
// Each part is given what it needs, and none knows the loop. They depend on each other from the top
// of this table to its end:
//
//	loop       turn by turn: the inbox, the replica, what its output asks for
//	leases     which of them end now
//	requests   proposals, reads, changes and transfers: what waits for an answer, until it has one
//	store      the state machine, and its snapshots
//	log        the journal of records, where each slot is in it, and the supplier of peers
//	peers      the other nodes: where they are, what they know, what their links carry
//	genesis    how the cluster is founded or found, and which handshakes are accepted
//	reports    the status, metrics and events that others read
//
// What is new finds its place by what it waits for. A client that waits for something is a request.
// What follows from executed commands, as a watch does, hangs on the loop's apply, where the events
// of package trace do. A node that acts by itself when a time has come, as for the end of a lease,
// proposes a command like any client: an alarm is raised so. Encryption between nodes belongs to
// the connections of package wire, that of clients to package etcd; which peer may connect, to the
// roster.
//
// The packages below this one hold no goroutine of the loop's: frame is what nodes say to each
// other, member what a change of the members leads to, recording a replica that records its inputs,
// and snapshot the files of the store's state.
//
// # Where to look
//
//	a full node refuses, and raises an alarm                   space.go        refuseForSpace
//	there is always room for a snapshot, or the log waits      room.go         look
//	old history is compacted, and its memory given back        compaction.go   work
//	what arrived is taken in, and the replica is drained        loop.go         turn
//	whoever brings work takes the turn                          turns.go        work
//	a request is answered without a goroutine that waits        waiter.go       Start
//	requests wait for the batch before them                     gather.go       holds
//	a follower that the quorum does not need is told later      thrift.go       delays
//	what a peer sent goes to the part that it is for            receive.go      dispatch
//	a command is proposed here, or sent to the leader           proposal.go     giveOne
//	a command whose leader died is sent to the next             proposal.go     checkInherited
//	a new lease gets its id                                     grant.go        grant
//	leases are kept alive together                              keepalive.go    renew
//	a lease ends                                                lease.go        work
//	a read waits for the leader's word, and for its slot        read.go         give
//	watches see what is compacted at once                       follow.go       keep
//	a change of the members is proposed, and waited for         change.go       work
//	a witness is announced                                      witnessplan.go  planWitness
//	... and its answers count                                   witness.go      dialWitness
//	records become durable                                      journal.go      sync
//	chosen commands are executed                                loop.go         apply
//	... unless a restart must not undo them                     hold.go         take
//	a snapshot is written, and the log released                 snapshots.go    checkpoint
//	a peer gets what left the replica's memory                  supply.go       run
//	a snapshot of a peer takes the place of the store           loop.go         install
//	... and a start without it is refused                       installs.go     check
//	a cluster begins with a state                               restore.go      Restore
//	the one disk that is left is read                           survivor.go     ReadSurvivor
//	a data directory is looked into, and checked                examine.go      Examine
//	a disk may connect, or not                                  roster.go       judge
//	a disk that has lost records is refused                     logends.go      admit
//	the stores of two nodes are compared                        copies.go       compare
//	a new disk may answer reads                                 readiness.go    check
//	the founders agree on the genesis                           genesis.go      create
//
// # Commands
//
// A command is known by (client, seq): client is drawn anew at each start of a process, seq counts.
// It keeps this identity through every retry, and the store executes an identity once (B-31). Where
// a node does not lead, it sends the command to the leader, which answers only if it could not have
// it chosen: that it was, the node sees when it applies it itself. So the answer is computed here,
// and a client that wrote through one endpoint reads its writes there.
//
// If the leader dies, the next one has everything chosen that it finds of the old one's, and this
// node asks it, by a read, which slot that came to. A command that is not answered when this node
// has executed as much was most likely lost, and is sent again, to the new leader. If it was not
// lost, it comes to be in two slots: the store executes the first, and answers both alike. From the
// second copy on a command is doubtful: nobody may be told any more that it has no effect, only
// what the store answers or, when time is up, that the outcome is unknown. What no client waits for
// any more is not sent again.
//
// Commands that are under way together may be executed in any order, also if one client sent them
// (B-27): who needs an order waits for each answer.
//
// The store remembers the last commands of the last processes. What it refuses because it has
// forgotten the process gets a new identity, unless it is doubtful.
//
// # Reads
//
// A read that must be as new as its arrival costs no slot. The leader has a round of questions
// answered that began after the read arrived: then it still leads, and what it knows to be chosen
// is all that can have been answered to anybody. A node that does not lead asks the leader which
// slot that is. Either executes up to there and answers from its own store. Reads that arrive
// together share a round. If a leader fails a read, or the read is lost, it is asked for again,
// since it changes nothing; after four seconds its client hears that there is no leader.
//
// # Leases
//
// A lease ends by a command that names its last renewal, and the log decides whether that was the
// last (B-36). Every node notes by its own monotonic clock when it executed which renewals, so each
// can tell how long a lease has to live, and a new leader measures on where the last one stopped.
// Only the leader proposes an end, and only at its own ballot. When a new leader leads, or the
// leader's process stood still, clients may have been unable to renew: then no lease ends before
// its whole term has passed again, or a minute if that is shorter. So a lease ends late, but never
// early (B-43). After a restart a node knows of no renewal, and begins all terms anew.
//
// Leases that clients of one node keep alive at the same time are renewed by one command.
//
// # Genesis
//
// Each data directory has a random id. A founder says its own in every handshake, and founds the
// cluster when it knows the ids of all founders, each learnt from that founder: it writes them all
// in its log's first record, and nothing that it says before that record is durable has any weight.
// The hash of that record's genesis is the cluster's id. A node without a genesis takes over that
// of the first node it meets that has one. If founders learnt different ids, because a disk was
// wiped in between, and have founded, their cluster ids differ and they refuse each other: no vote
// of one counts for the other.
//
// # Members
//
// The log decides which nodes vote: a configuration names nodes and disks. A disk that none names,
// new or wiped (whenever that happened: B-11), learns what is chosen and says so; it can neither
// promise nor accept. [Node.Change] has it vote when it has caught up; it is a command like any
// other, judged against the era that was the newest (B-44), and it is answered when the new
// configuration governs and a quorum of its voters has that on disk. Of one node number only one
// disk is connected at a time; the one that votes goes first.
//
// A node is dialed where the configuration file of the dialer says and where the node itself says,
// in its handshake. Nodes tell each other where those are that they reach, and what they know of
// voters that are down. The data directory keeps these addresses.
//
// # Disks that forget
//
// A vote is worth something only while its disk remembers it (B-11). Twice a second each node tells
// the others up to which record its log is durable, and they keep that beside the addresses. A log
// knows which processes wrote it, from which record on, and each handshake tells: so the others see
// that a record is gone even if the log has grown past it since. They refuse such a disk, be it
// that an old copy of the directory was put back or that the disk lost what it had synced, and both
// ends say what to do. A crash that tears the end of a log takes nothing that was told. If a
// majority went back together, its nodes may go on with each other, without what was acknowledged
// since; who did not go back refuses them all, and still has it.
//
// # Copies that differ
//
// All nodes execute the same log, so after each slot all stores have the same hash. Twice a second
// each node tells the others its own, and compares theirs with what it had after the same slot. If
// they differ, a machine computed wrongly, or two programs execute a command differently.
//
// The log is the same everywhere, and most voters have executed it alike. So the cluster goes on
// writing, and the node whose store is another one does not answer clients any more, [ErrAstray],
// until it is replaced, or computes its store anew at a start. In etcd one such member ends all
// writes. Here that is left for the case that all voters were compared and no majority has the same
// store: then nobody's answers can be trusted, and the alarm CORRUPT in the log has all nodes
// refuse writes until an operator has decided.
//
// # Snapshots
//
// When the log has grown by Config.SnapshotBytes, and by half of the store's size, the store is
// cloned, which costs nothing, and written beside the log by a goroutine of its own. Two snapshots
// are kept, and the log from the older one on: whole segments go whose records name no later slot,
// which the header of the segment behind them says. A node starts from the newest sound snapshot
// that the log reaches back to, and refuses to start if there is none. A peer that lacks what was
// released is offered the newest snapshot, and asks for its file piece by piece; it takes it over
// when all of it is durable and was read back. Its own log may hold votes for those slots that were
// never chosen, so the log marks the install and cannot be replayed past that mark without the
// snapshot or a later one.
//
// # New clusters of old data
//
// [Restore] makes a data directory of a cluster that begins with a given state: a snapshot after
// slot 1, which its log never holds, so whoever joins gets the snapshot. It has a genesis of its
// own with one founder, hence an id that no cluster had before. Else it is a directory like any
// other, and older versions open it. [ReadSurvivor] finds the state on the disk of a node that does
// not run.
//
// # Versions
//
// Nodes of several versions work in one cluster, so that they can be upgraded one by one, and each
// may go back to the program before on the same directory. What older nodes could not execute waits
// for the cluster's feature level. The first command that needs a higher one has it raised, if all
// nodes that vote, and all that are there and learn, said in their handshakes that they know it:
// else the error is [ErrOlderNode]. From then on a program that does not know the level is refused,
// by its peers and by its own directory: [LevelError]. Package kv tells how something new gets a
// level, and what has one.
//
// # Space
//
// A node whose quota is used up answers puts and grants of leases itself, with kv.NoSpace, and has
// an alarm raised: an entry of the log, by which all nodes refuse them, whatever their own quotas.
// It stays on until an operator clears it. Where an older node keeps the alarm from being raised,
// only this node refuses, and all do at 2 GiB, which is in the limits of the store.
//
// What a compaction leaves is freed with the commands that follow, alike on every replica. While
// nobody writes, the leader proposes some. It also compacts by itself, if Config says so.
package node
