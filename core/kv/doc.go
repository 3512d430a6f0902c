// Package kv is the state machine that the cluster replicates: etcd's data model, executed
// deterministically, one chosen command at a time.
//
// # What is assumed
//
// Every replica applies the same commands in the same order, from the same [Limits]. Then every
// replica holds the same state and gives the same answers, byte for byte, on any machine: nothing
// here reads a clock, draws a random number, starts a goroutine, or takes the order of a Go map
// (B-32). [Store.Hash] shows after each command, at no cost, whether that held.
//
// # What is kept
//
//	keys      key -> its versions              what is read, now or at a revision that is over
//	changes   (revision, sub) -> version       what a watch tells, and a compaction looks at
//	leases    id -> lease                      (renewal) -> lease, for the driver's clock
//	attached  (lease, key) -> version          what goes when a lease ends
//	sessions  client -> highest sequence number, last use, the latest encoded responses
//
// The revision of the store is 1 when it is empty and rises by one with each command that changes a
// pair: a transaction is one revision whatever it writes, and so is the end of many leases; a
// transaction that writes nothing is none, nor is a lease granted or a compaction. A version is
// never changed once it is in a tree. With its key and value it is one allocation without pointers.
//
// All are B-trees, not hash tables: keys is this package's own, the others are those of
// github.com/tidwall/btree. Ranges are the data model's first operation, so order is needed anyway.
// And their copy is copy-on-write:
// [Store.Clone] costs a few words whatever the store holds, so a snapshot is written, or a large
// range read, from the clone while the original goes on applying, with no pause.
//
// # Commands and answers
//
// A [Request] is encoded by [AppendRequest], judged by [Request.Check] before it costs a slot of
// the log, chosen, and given as bytes to [Store.Apply] or [Store.ApplyOnce] on every replica. The
// answer is an encoded [Response], whose [Code] says why a command was refused in etcd's terms. A
// refused command changed no pair. Everything that a command may hold is bounded by the constants
// of this package, everything that the store may hold by its [Limits].
//
// A request that exceeds the usual limits is marked as [Request.Large]. If it does not fit into
// one entry of the log, the driver sends it as several of [Part]. The store holds those, within a
// bound, and executes the command at the last one, in one revision.
//
// # Exactly once
//
// [Store.ApplyOnce] executes the command of a (client, seq) at most once and answers repetitions
// from what it answered first (B-31). The table that it needs is part of the state (B-35), is
// bounded, and forgets by the order of commands, never by time (B-36). A client that it has
// forgotten is refused, never executed again. [Store.ApplyNext] also executes a client's commands
// in the order of their numbers (B-27).
//
// # Leases
//
// Time is the driver's. The state numbers each grant and renewal of a lease; the leader's driver
// learns of them from [Store.LeasesRenewedAfter] and measures by its own clock. When a term is over
// it proposes OpLeaseExpire with the number that it measured from, and the log decides: a lease
// that was renewed, or ended and granted again, before that command was chosen has another number
// and stays (B-36). A clock that runs fast ends leases early, one that runs slow ends them late,
// and no clock makes replicas differ. A driver that has not measured yet gives each lease its whole
// term.
//
// # Watches
//
// [Store.Watch] reads the history from any revision that was not compacted, in batches bounded in
// bytes that end where a revision ends. It only reads, so that a driver serves watches that lag
// from a clone. For those that are up to date it reads what is new once and asks each:
// [Watch.Wants].
//
// A watch may begin at the compacted revision itself, as in etcd, and then hears the deletions of
// that revision too.
//
// # Compaction
//
// A compaction takes effect for readers at once. What nobody can see any more is then freed little
// by little, a fixed number of changes with each command that follows, at the same place on every
// replica; no command waits for it. The answers, the events of a watch and OpHash do not depend on
// how far that came. While nobody writes, a driver that wants the memory back proposes commands
// until [Store.Sweeping] says that nothing is left: the same compaction again, which is refused,
// does.
//
// # Alarms
//
// How much a node can hold is its own affair, and not the same for all. So a node judges a command
// by its own quota before it proposes it, and has the log say that there is no room: OpAlarm. From
// there on every replica refuses the same commands, until the alarm is cleared. [Alarms] tells
// which.
//
// # Users
//
// Users, roles and tokens are part of the state, [Auth], and OpAuth changes them. The driver checks
// passwords, tokens and certificates, and writes who asks into the command: [Caller]. The store
// judges a command when it executes it, [Store.Permits], so nothing is done with a permission or a
// password that the log has taken away before. A command without a caller is nobody's: a driver
// that has not heard yet that authentication is enabled lets no stranger in.
//
// # Snapshots
//
// [Store.Snapshot] writes the state in chunks, a [Loader] reads it in pieces of any size. Equal
// states have equal bytes. A restored store goes on exactly as the one that was written would have:
// it holds the sessions with their replies, the leases with their renewals, and how far freeing
// came. The last chunk carries the hash, which the Loader computes again from nothing, so that it
// also checks what the replica that wrote it kept up to date by steps. A hash is not a signature:
// what comes from a peer is as good as the peer.
//
// [Store.History] gives the pairs alone, as they came about, for a backup in another format; a
// [Builder] makes a store of that.
//
// # Programs of several versions
//
// Nodes are upgraded one by one, and every replica must answer a command alike. So a command of a
// new kind waits until all nodes know it: the log says which feature level the cluster uses,
// [Store.Level], and OpLevel raises it when something is to be used that needs more, and every node
// is known to do it. Whoever adds an operation, or a meaning to one:
//
//   - raises the constant [Level] by one, which nodes tell each other in their handshakes;
//   - notes that level in the table levelNeeded, so that the operation is Malformed before it;
//   - adds what it keeps to the snapshot where the store's level is at least that one.
//
// From then on, no older program can take part or go back. An entry that is no command of the
// store, as one of package paxos, waits for the same level: its driver asks the store before it
// proposes one.
//
//	level  what it brings
//	1      OpAlarm; Limits.Bytes has no effect any more; a compaction frees what the compacted
//	       revision itself replaced, too
//	2      OpAuth; commands that name their caller; OpMemo
//	3      nothing here: configurations of package paxos may name a witness
//	4      Large commands; OpPart; Limits.Leases is ignored; a driver may list
//	       removed disks in the memo
//
// # What is not protected
//
// The store trusts its driver to apply only what was chosen, in order, from one goroutine at a
// time. It bounds commands, not answers: a range of everything answers with everything, and a
// delete of everything takes its time; whoever serves strangers sets a Limit. [Txn] refuses two
// kinds of overlapping writes that etcd lets pass.
package kv
