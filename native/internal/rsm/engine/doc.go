// Package engine runs one node of a replicated state machine. It gives the protocol of package
// paxos a disk, peers and a clock, and executes the chosen commands in a [base.Machine]. Package
// rsm puts a user's machine on top of it, and package node the key-value store.
//
// # Assumptions
//
// The log keeps what it reported as durable (package disk), a connection belongs to the node that
// its handshake named (package wire), and each data directory belongs to one process at a time.
// Then a command that [Node.Do] has answered is executed exactly once, by every node, in the same
// order, for as long as any accept quorum of disks is left.
//
// Nothing here keeps out an attacker who can reach the peer listener; that is the job of TLS and
// the network. If a command times out, or the node stops, while a leader has it, nobody may be able
// to tell whether it will be executed. The answer is then ErrUnknownOutcome, never a guess (`synod
// run B-22`).
//
// # Parts
//
// Each package imports only those below it in this list, and a test enforces that.
//
//	engine     the loop, and the calls of clients
//	status     status, troubles, metrics, trace events, the flight recorder
//	request    commands, reads and changes that wait: batching, forwarding, retries, deadlines
//	peer       addresses, admission, bootstrap, link measurement, the witness, state comparison
//	salvage    fetching from peers what a damaged directory lacks at a start
//	storage    the journal, when to write snapshots, free space, entries for peers, repair, replay
//	apply      the queue in front of the state machine
//	snapshot   snapshot files, and their transfer
//	base       configuration, errors, jobs, and the interfaces Machine and Env
//	frame      the messages between nodes
//	member     the configuration that a change of the members leads to; plans
//	recording  a replica that records its inputs
//
// # The loop
//
// The loop never waits. Its inputs are frames, requests, finished jobs and the time, and they
// collect in one bounded inbox. A turn takes all of them and drains the replica once, so everything
// that arrived during the last turn becomes one message to each peer, one record and one sync.
//
//	connections ─┐                   ┌─ messages ─> package wire
//	clients ─────┼─> inbox ─> turn ──┼─ answers ──> clients
//	timer ───────┤                   └─ jobs ─────> log, snapshots, state machine, flight recorder
//	             └──────────────────────────────────┘ (a finished job is an input)
//
// Anything that may wait is a [base.Job]: all disk work, and all calls of the state machine. The
// loop hands data to a job by not touching it until the job is done, so they share no lock. Even
// log lines are written on another goroutine. A stalled disk or a slow machine therefore delays
// only the requests that need it. Heartbeats, deadlines and the status go on.
//
// No goroutine is set aside for the loop. Whichever brings an input takes the turn, unless another
// is already taking one, and may then do one of the turn's jobs itself. The time and randomness
// come from a [base.Env], and no decision depends on the order of a map. So package sim can run
// whole nodes in one thread, and get the same run from the same seed.
//
// The loop holds no rule of the protocol. It never decides what may be said, promised or accepted.
//
// # Where to look
//
//	the goroutine that brings work takes the turn          inbox.go                work
//	the inputs are taken in, and the replica is drained    loop.go                 takeTurn
//	a peer's frame goes to the part that it is for         receive.go              dispatch
//	requests wait for the batch before them                ../request/gather.go    holds
//	a command is proposed here, or sent to the leader      ../request/proposal.go  giveOne
//	a command whose leader died is sent to the next        ../request/proposal.go  checkInherited
//	a read waits for the leader, and for its slot          ../request/read.go      Give
//	a change of the members is proposed and waited for     ../request/change.go    Work
//	a new disk may answer reads                            ../request/readiness.go  Check
//	a follower outside the quorum is told later            ../peer/thrift.go       Delays
//	records become durable                                 ../storage/journal.go   work
//	chosen commands are executed                           ../apply/queue.go       execute
//	... unless a restart must not undo them                ../apply/hold.go        take
//	a snapshot is written, and the log is released         ../storage/snapshots.go  work
//	there is always space for a snapshot                   ../storage/space.go     judge
//	writes are refused if too few voters have space        condition.go            checkSpace
//	a peer gets entries that have left memory              ../storage/supply.go    work
//	... as fast as its link carries them                   ../storage/stream.go    onFetch
//	... and keeps them until its replica has room          backlog.go              feedBacklog
//	damage is found                                        ../storage/scrub.go     step
//	... and the files are replaced from memory             ../storage/repair.go    work
//	... or, at a start, from the peers                     salvage.go              beginSalvage
//	a peer's snapshot replaces the state                   loop.go                 install
//	... and a start without it is refused                  ../storage/installs.go  check
//	a disk may connect, or not                             ../peer/roster.go       Judge
//	a disk that has lost records is refused                ../peer/logends.go      Admit
//	the states of two nodes are compared                   ../peer/copies.go       compare
//	the founders agree on the genesis                      ../peer/genesis.go      create
//	a removed disk is shut out                             exclusion.go            withhold
//	a witness is announced                                 change.go               planWitness
//	... and its answers count                              ../peer/witness.go      dialWitness
//
// # Commands
//
// A command is identified by (client, seq). A process draws a new client id at each start, and seq
// counts its commands. The command keeps this identity through every retry, and the machine's
// session table executes each identity once (B-31). A node that does not lead sends the command to
// the leader, which answers only if it could not have it chosen. The node sees that it was chosen
// when it applies the command itself. So the response is computed locally, and a client that wrote
// through one node reads its writes there.
//
// If the leader dies, the next one has all proposals chosen that it finds, and this node asks it,
// with a read, up to which slot that went. A command that is still unanswered when this node has
// executed that much was most likely lost, and is sent to the new leader. If it was not lost, it
// ends up in two slots, and only the first is executed. From the second copy on a command is
// doubtful: its client may no longer be told that it had no effect, only the machine's response or
// that the outcome is unknown. A command that no client waits for is not sent again.
//
// A forwarded command carries the time that its client has left, and the leader drops it after
// that. Urgent commands go before all others in each queue.
//
// Commands that are in flight together may be executed in any order, even if one client sent them
// (B-27). A client that needs an order waits for each answer.
//
// A session table remembers the last commands of the last processes. A command that it refuses
// because it has forgotten the process gets a new identity, unless it is doubtful.
//
// # Reads
//
// A linearizable read costs no slot. The leader has a quorum answer a round of questions that began
// after the read arrived. It then knows that it still leads, and that no client can have seen more
// than it knows to be chosen. A node that does not lead asks the leader which slot that is. Either
// node executes up to that slot and answers from its own state. Reads that arrive together share a
// round. A read that fails or is lost is simply asked for again. After four seconds its client is
// told that there is no leader.
//
// # Genesis
//
// Each data directory has a random id. A founder sends its own in every handshake, and founds the
// cluster when it has learnt the id of every founder from that founder. It writes them all in the
// first record of its log, and nothing that it says counts before that record is durable. The hash
// of that genesis is the cluster's id. A node without a genesis adopts that of the first node it
// meets that has one. If founders learnt different ids, because a disk was wiped in between, their
// cluster ids differ and they refuse each other, so no vote of one counts for the other.
//
// # Members
//
// The log decides which nodes vote: a configuration names nodes and their disks. A disk that no
// configuration names, whether new or wiped (B-11), learns what is chosen but can neither promise
// nor accept. [Node.Change] makes it a voter when it has caught up. A change is a command like any
// other, and is checked against the era that was the newest (B-44). It is answered when the new
// configuration governs and a quorum of its voters has that on disk. Only one disk at a time is
// connected under each node number, and the one that votes has priority.
//
// A node is dialed at the address in the dialer's configuration, and at the one that it announces
// in its handshake. Nodes tell each other the addresses of the nodes that they reach and of voters
// that are down. The data directory keeps these addresses.
//
// # Disks that forget
//
// A vote is worth something only while its disk remembers it (B-11). Twice a second each node tells
// the others up to which record its log is durable, and they keep that beside the addresses. A log
// lists the processes that wrote it and the first record of each, and handshakes carry that list.
// So the others notice that a record is gone even if the log has grown past it since. They refuse
// such a disk, whether an old copy was put back or the disk lost synced data, and both ends say
// what to do. A crash that tears the end of a log loses nothing that was reported. If a majority
// went back together, its nodes may go on with each other and without what was acknowledged since.
// A node that did not go back refuses them all, and still has that data.
//
// # States that differ
//
// All nodes execute the same log, so after each slot all states have the same hash. Twice a second
// each node sends the others its own, and compares theirs with what it had after the same slot. If
// they differ, a machine has computed wrongly, or two programs execute a command differently.
//
// The log is the same everywhere, and most voters have executed it alike. So the cluster goes on,
// and the node that differs answers its clients with ErrAstray until it is replaced, or until a
// restart computes its state again. Only if all voters were compared and no majority agrees is the
// machine told to raise an alarm.
//
// # Snapshots
//
// When the log has grown by Config.SnapshotBytes, and by half of the state's size, the machine
// freezes its state and a job writes that beside the log. Two snapshots are kept, and the log from
// the older one on. A segment is removed when its records name no later slot, which the header of
// the next segment says. A node starts from the newest sound snapshot that the log reaches back to.
// If there is none, it fetches one from a peer before it votes (package salvage).
//
// A peer that lacks released entries is offered the newest snapshot, and asks for the file piece by
// piece. It installs the snapshot when all of it is durable and has been read back. Its own log may
// hold votes for those slots that were never chosen, so the log marks the install, and cannot be
// replayed past that mark without this snapshot or a later one.
//
// # Versions
//
// Nodes of several versions work in one cluster, so that they can be upgraded one by one, and each
// may go back to the earlier program on the same directory. Anything that older nodes could not
// execute waits for the cluster's feature level. The first command that needs a higher level has it
// raised, if all voters and all connected learners said in their handshakes that they know it.
// Otherwise the error is ErrOlderNode. From then on a program that does not know the level is
// refused, by its peers and by its own directory. New frames need no level: they are sent only to
// nodes whose handshakes name a revision that has them.
package engine
