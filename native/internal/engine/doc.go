// Package engine runs one node of a replicated state machine. It connects the protocol of package
// paxos to a disk, peers and a clock, and executes the chosen commands in a [base.Machine]. Package
// rsm runs a user's machine on it, and package node runs the key-value store.
//
// # Assumptions
//
// The engine assumes that the log keeps every durable record or notices its loss (package disk),
// that a connection belongs to the node named in its handshake (package wire), and that only one
// process at a time uses a data directory. Under these assumptions, a command that [Node.Do] has
// answered is executed exactly once by every node, in the same order, as long as the disks of an
// accept quorum survive.
//
// The engine does not defend against an attacker who can reach the peer listener; use TLS and
// network controls for that. If a command times out or the node stops after a leader has received
// the command, it may be impossible to know whether it will be executed. The caller then gets
// ErrUnknownOutcome, never a guess (`synod run B-22`).
//
// # Packages
//
// Each package imports only the ones below it in this list. A test enforces the order.
//
//	plain      the wrapper around a user's machine: sessions, versions, bookmarks
//	engine     the event loop and the methods that clients call
//	examine    inspection of the data directory of a stopped node
//	status     status, health messages, metrics, trace events, the flight recorder
//	placement  when a leader hands over, and to which node
//	request    pending commands, reads and changes: batching, forwarding, retries, deadlines
//	peer       addresses, admission, bootstrap, link measurement, the witness, state comparison
//	salvage    recovery from peers when the data directory is found damaged at startup
//	storage    the journal, snapshot scheduling, free space, catch-up of peers, repair, replay
//	apply      the queue in front of the state machine
//	snapshot   snapshot files and their transfer
//	base       configuration, the loop's context, errors, jobs, and the interfaces Machine and Env
//	frame      the messages between nodes
//	member     computing the configuration after a membership change; membership plans
//	recording  a core that records its inputs
//
// # Terms
//
//   - A turn is one iteration of the event loop.
//   - The core is the node's paxos.Replica, which holds the state of the protocol.
//   - To drain the core is to collect and act on its output.
//   - The genesis is the configuration with which a cluster was bootstrapped, and the founders are
//     its initial members.
//   - An era is the sequence number of a configuration.
//   - A disk is a data directory with its random ID. Each disk that votes under a node number has a
//     new incarnation number (paxos.Life).
//   - A process incarnation (wire.Hello.Incarnation) is a random number that identifies one run of
//     a node.
//   - A plan is a membership change that has been announced but has not happened yet. Plans are
//     stored in the memo, a string in the replicated state.
//
// # The event loop
//
// The loop never blocks. Its inputs are frames from peers, client requests, finished jobs and timer
// ticks, and they collect in one bounded inbox. A turn takes all inputs and drains the core
// once. Everything that arrived during the previous turn is therefore batched into one message per
// peer, one log record and one sync.
//
//	connections ─┐                   ┌─ messages ─> package wire
//	clients ─────┼─> inbox ─> turn ──┼─ answers ──> clients
//	timer ───────┤                   └─ jobs ─────> log, snapshots, state machine, flight recorder
//	             └──────────────────────────────────┘ (a finished job is an input)
//
// The loop passes each input to a component. Components share only a [base.Context]: the
// configuration, the turn, the core and the counters. Every other dependency is passed to them
// in newEventLoop (lifecycle.go), so a test can build one without a loop.
//
// Anything that may block runs as a [base.Job], including all disk I/O and all calls of the state
// machine. The loop does not touch a job's data until the job is done, so they share no lock. Even
// log lines are written on another goroutine. A stalled disk or a slow machine therefore delays
// only the requests that need it, while heartbeats, deadlines and status updates continue.
//
// The loop has no dedicated goroutine. The goroutine that delivers an input runs the turn, unless a
// turn is already in progress, and may then run one of the turn's jobs itself. Time and randomness
// come from a [base.Env], and no decision depends on map iteration order. This lets package sim run
// whole nodes in one thread and reproduce a run from its seed.
//
// Package paxos decides what to promise and accept, and builds every Paxos message. The engine
// never edits a message. It may delay or drop one, as a network could, and it decides which chosen
// entries to supply to a peer. The obligations that it meets are listed in core/docs/embedding.md.
//
// # Where to look
//
//	choosing the goroutine that runs a turn   inbox.go               runEventLoopOnCaller
//	taking inputs and draining the core    loop.go                runTurn
//	routing a peer's frame to its component   receive.go             dispatchFrame
//	batching requests                         request/batcher.go     shouldWait
//	deciding whose command is next            request/queue.go       next
//	limiting the commands in flight           request/congestion.go  resize
//	proposing a command, or forwarding it     request/proposal.go    dispatchOne
//	retrying a command after a leader change  request/retry.go       retryAfterLeaderChange
//	refusing commands under overload          request/admission.go   refuseIfTooLate
//	confirming a linearizable read            request/read.go        Dispatch
//	handing over to a better leader           handover.go            considerHandover
//	making a membership change                request/change.go      Work
//	replacing a lost disk automatically       replace.go             considerReplacement
//	deciding when a new disk may serve reads  request/readiness.go   Check
//	delaying messages outside the quorum      peer/coalesce.go       Delays
//	dropping needless retransmissions         peer/repeats.go        Drops
//	forming pairs with distant followers      peer/pairs.go          Share
//	writing and syncing log records           storage/journal.go     writeAndSync
//	executing chosen commands                 apply/queue.go         applyEntries
//	holding commands until they are durable   apply/durability.go    holdUntilDurable
//	writing snapshots and truncating the log  storage/snapshots.go   startIfDue
//	reserving space for the next snapshot     storage/space.go       onFreeDiskSpaceMeasured
//	keeping a burst out of that space         request/growth.go      hasDiskSpaceFor
//	refusing writes when voters lack space    lowspace.go            updateWriteRefusal
//	measuring the time without a leader       outages.go             updateLeaderlessTime
//	reading old log entries for a peer        storage/supply.go      readCatchUpData
//	flow control for a peer's catch-up        storage/stream.go      onFetch
//	asking only one peer for entries          peer/fetches.go        Drops
//	buffering those entries at the receiver   catchup.go             deliverToCore
//	scanning files for damage                 storage/scrub.go       verifyNextChunk
//	rewriting damaged files from memory       storage/repair.go      advanceFileReplacement
//	fetching lost data from peers at startup  salvage.go             beginLogSalvage
//	settling the votes for earlier leaders    noops.go               requestNoops
//	installing a peer's snapshot              loop.go                installSnapshot
//	deciding which records of a log count     storage/survey.go      surveyLogForDamage
//	recording how far the log is durable      storage/summarizer.go  startSummaryWriteIfDue
//	admitting or refusing a connection        peer/roster.go         CheckPeer
//	refusing a disk that has lost records     peer/logends.go        Admit
//	comparing the states of two nodes         peer/hashcheck.go      compareWithPeer
//	bootstrapping a cluster                   peer/bootstrap.go      createInitialClusterConfig
//	withholding data from a removed disk      exclusion.go           chosenEntriesAllowedFor
//	announcing a witness                      change.go              addWitness
//	receiving a witness's votes               peer/witness.go        dialWitness
//
// # Commands
//
// A command is identified by the pair (client, seq). A process picks a new client ID at each start,
// and seq counts its commands. A command keeps its ID through every retry, and the machine's
// session table executes each ID only once (B-31). A follower forwards the command to the leader,
// which replies only if it failed to get the command chosen. The follower learns of success when it
// applies the command itself. The response is therefore computed locally, and a client that wrote
// through a node can read its own writes there.
//
// If the leader fails, the next leader completes all proposals that it finds. This node then does a
// linearizable read, which finishes once it has executed all of them. A command that is still
// unanswered at that point was most likely lost, and is sent to the new leader. If it was not lost,
// it ends up in two slots, and only the first copy is executed. A command that has been sent more
// than once is in doubt. Its client can no longer be told that it had no effect, and gets
// either the machine's response or ErrUnknownOutcome. A command whose client has stopped waiting is
// not sent again.
//
// A forwarded command carries its client's remaining timeout, after which the leader drops it.
// Urgent commands go to the front of every queue.
//
// Commands that are in flight together may be executed in any order, even if one client sent them
// (B-27). A client that needs an order must wait for each answer.
//
// The session table remembers only the recent commands of recent processes. If it rejects a command
// because it has evicted the process, the command is retried with a new ID, unless it is in doubt.
//
// # Overload
//
// A command that is executed after its client has left is wasted work, and a proposed command
// cannot be taken back. A node therefore proposes or forwards only as much as the cluster finishes
// in a short time. Other commands wait in its queue, where the connections of its clients take
// turns, and so do the nodes at a leader. A command gets its sequence number when it leaves the
// queue. It is refused with ErrBusy once it has too little time left, or if the queue is full and
// its connection has the most bytes in it. Urgent, in-doubt and internal commands wait for no turn.
//
// A leader proposes as much as the cluster has recently finished in a third of the election
// timeout, and a follower forwards twice that. Short deadlines shorten this time, and a long round
// trip extends it. In the turns, each command counts as its size plus 128 bytes, and a costly one
// counts as more. A follower forwards at most 16 MiB at a time.
//
// Under load, batching adds up to about 2 ms to a request. A follower outside the quorum gets its
// messages up to 5 ms later, so its watches and local reads lag by that much.
//
// # Reads
//
// A linearizable read does not use a log slot. The leader runs a round of confirmations that begins
// after the read arrived. Once a quorum has replied, the leader knows that it is still the leader,
// and that no client can have seen a slot beyond those that it has chosen or shared. A follower
// asks it for that read index. The node that received the read executes the log up to the read
// index and answers from its own state. Reads that arrive together share a round. A read that fails
// or is lost is retried, and a late reply to an earlier attempt still confirms it. Its client gets
// ErrNoLeader if no leader is known after Config.LeaderWait.
//
// # Pairs
//
// The leader and a follower are a pair if they form an accept quorum. That follower then answers in
// one round trip. It vouches for the leader in its request for a read index, so the leader needs no
// round. A leader also tells distant followers with clients which of its votes are durable, so that
// they learn of chosen slots by themselves. A follower may thus be ahead of its leader, and only a
// read index, never the leader's own prefix, is sure to cover everything that clients have seen.
//
// The leader's reads must wait for the votes that it shares. It therefore shares them only with
// followers that have sent a request in the last three seconds, and have answered no ping within
// 5 ms in that time.
//
// # Hand-overs and automatic replacement
//
// Package placement specifies when a leader hands over, and when it gives the vote of a lost disk
// to a new one.
//
// # Bootstrap
//
// Each data directory has a random ID, which its node sends in every handshake. A founder
// bootstraps the cluster once it has received the ID of every founder directly from that founder.
// It writes all IDs into the first record of its log, the genesis, and none of its messages count
// until that record is durable. The hash of the genesis is the cluster ID. A node without a genesis
// adopts one from the first peer that has one. If a disk was wiped during bootstrap, the founders
// may have seen different IDs. Their cluster IDs then differ and they refuse each other, so a vote
// in one cluster never counts in the other.
//
// # Membership
//
// The log determines which nodes vote: each configuration lists nodes and their disks. A new or
// wiped disk that is in no configuration (B-11) is a learner. It receives chosen entries but can
// neither promise nor accept. [Node.Change] makes it a voter once it has caught up. A membership
// change is a command like any other, and takes effect only if the era on which it was based is
// still the newest (B-44). It is answered when the new configuration is in effect and a quorum of
// its voters has recorded that on disk. Only one disk at a time is connected under each node
// number, and the voting disk has priority.
//
// A node is dialed both at the address in the dialer's configuration and at the address that it
// announces in its handshake. Nodes share the addresses of their connected peers and of voters that
// are down, and save them in the data directory.
//
// # Replicas
//
// A node with Config.Replica is a learner on purpose, and says so in its handshake. Package paxos
// knows nothing of that. The leader refuses to give such a node a vote, and records it among the
// plans, so that every node misses it while it is away. A node under a voter's number never counts as
// a replica, whatever it says.
//
// Nothing waits for a replica. Its round trips do not size the window of commands, it blocks no
// feature level, the log that is kept for it is bounded, and no node that has a leader catches up
// from it. It measures its own lag with linearizable reads (request/recency.go).
//
// # Disks that lose data
//
// A vote is safe only as long as the voter's disk remembers it (B-11). Package storage finds and
// repairs damage with the help of a summary of the log, but cannot notice that both have gone back
// in time. Twice a second, each node therefore reports the last record of its summary to its peers,
// which save the report along with the addresses. Each log also lists the processes that wrote it
// and the first record of each, and handshakes carry that list. Peers can thus detect that a record
// is gone even if the log has since grown past it. They refuse such a disk, and both sides explain
// what to do.
//
// If a majority is rolled back together, those nodes may continue with each other and lose the
// writes acknowledged since. A node that was not rolled back refuses all of them and still has the
// data.
//
// A running node rereads its files as a restart would: by name, and bypassing the page cache. It
// also checks its newest record whenever it writes the summary, and the data that it sends to a
// peer. Before a clean stop, it checks its list of files, and both ends of each log file and of its
// newest snapshot. If the disk does not answer that check, the node waits 30 s if it has no peers
// or knows of damage, and otherwise one second. It looks for files of other clusters and nodes at
// startup, about once a minute, before it removes old files, and whenever it sends or receives a
// snapshot. A file whose beginning is incomplete, or does not match its name, has no known owner
// and counts as damaged.
//
// # Diverging states
//
// All nodes execute the same log, so their states have the same hash after each slot. Twice a
// second, each node sends its hash to its peers, and compares their hashes with its own for the
// same slot. A difference means that a computer has malfunctioned, or that two versions of the
// program execute a command differently.
//
// If a majority of the voters agrees, the cluster continues. The node that differs answers its
// clients with ErrAstray until its state matches a majority's again, even if it or its peers
// restart meanwhile. It need not reach the whole majority, because it believes the matches of a
// peer that has seen the difference. The machine is asked to raise an alarm only if all voters have
// been compared and no majority agrees.
//
// A node that knows that its state differs from a peer's sends no snapshots, unless a majority
// shares that state.
//
// A user's machine may get other code or another initial state at each start. Its node therefore
// writes an early snapshot (firstSnapshot), and checks each replay (peer.Replay) and each Restore.
// If one of them contradicts what the node had stored, the node serves no clients either, and
// counts in no majority. With a wrong state, it writes no snapshot, so a rollback loses nothing.
// HashChecker.CheckState in package peer decides this from all the facts.
//
// # Snapshots
//
// When the log has grown by both Config.SnapshotBytes and half the size of the state, the machine
// freezes its state and a job writes it to a snapshot file. The node keeps two snapshots, and the
// log from the older one on. A log segment is removed when the older snapshot covers all of its
// slots; the highest of those slots is stored in the header of the next segment. A node starts from
// its newest intact snapshot. If the log lacks chosen entries after that, the node fetches them
// from a peer before it votes (package salvage).
//
// A peer that needs entries that have been removed is offered the newest snapshot, and requests the
// file piece by piece. It installs the snapshot once the whole file is durable and has been read
// back. The peer's own log may contain votes for those slots that were never chosen. The log
// therefore records the installation, and cannot be replayed past that point without this snapshot
// or a later one.
//
// A [base.DiskMachine] keeps its data itself. Its snapshots are checkpoints without that data, and
// follow the same rules. Its peers are offered a whole snapshot that is written on demand
// (storage/exports.go), and replace it with a checkpoint once they have restored it.
//
// # Versions
//
// A cluster may mix this release with the previous one, so that its nodes can be upgraded one at a
// time, and a node can be downgraded on the same data directory. Each release announces a new
// frame.Revision, and peers below frame.MinRevision are refused. Release 0.13 is the exception:
// it is not supported, but announces the same revision as 0.14.
//
// A feature that older nodes could not execute requires a higher cluster feature level. The first
// command that needs the level raises it, provided that all voters and all connected learners but
// replicas have announced support for it in their handshakes. Otherwise the command fails with
// ErrOlderNode. Once the level is raised, a program that does not support it is refused by its
// peers and cannot open the data directory. New frame types need no feature level, because they are
// sent only to nodes whose handshakes announce a frame revision that includes them. A cluster
// raises itself to the base level, which all peers support, without asking them (baselevel.go).
package engine
