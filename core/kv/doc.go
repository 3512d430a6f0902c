// Package kv lets you send commands to an embedded node, or run its key-value store
// yourself. The store is the state machine that the cluster replicates. It implements etcd's data
// model and executes one chosen command at a time, deterministically. The code that feeds a [Store]
// its commands and supplies time and I/O is called the driver. A "pair" is a key with its value.
//
// # Assumptions
//
// Every replica starts from the same [Limits] and applies the same commands in the same order.
// Every replica then holds the same state and returns the same responses, byte for byte, on any
// machine, because this package never reads a clock, draws a random number, starts a goroutine, or
// depends on the iteration order of a Go map (B-32). Comparing [Store.Hash] between replicas
// verifies this, and is cheap enough to do after every command.
//
// # Data structures
//
//	keys      key -> its versions          serves reads at the current or a past revision
//	changes   (revision, sub) -> version   serves watches and compaction
//	leases    id -> lease                  also indexed by renewal number, for the driver's timers
//	attached  (lease, key) -> version      finds the pairs to delete when a lease ends
//	sessions  client -> highest sequence number, last use, most recent encoded responses
//
// An empty store is at revision 1, and each command that changes a pair increments the revision by
// one. A transaction creates one revision however many keys it writes, and so does the expiry of a
// batch of leases. A transaction that writes nothing, a lease grant and a compaction create none. A
// version is immutable once it is in a tree, and is stored with its key and value in a single
// allocation without pointers.
//
// All of these indexes are B-trees rather than hash tables. The keys tree is implemented in this
// package, and the others use github.com/tidwall/btree. Range reads need ordered keys in any case,
// and the trees are copy-on-write, so [Store.Clone] takes constant time. A driver can write a
// snapshot or read a large range from a clone while the original keeps applying commands.
//
// Each node of the keys tree records how many keys below it have a value, and when they last
// changed. A range therefore gets its count without visiting its keys, and skips runs of deleted
// keys. A watch that resumes skips the keys that have not changed.
//
// # Commands and responses
//
// The driver validates a [Request] with [Request.Check] before it spends a log slot on it, and
// encodes it with [AppendRequest]. Once the command is chosen, every replica passes its bytes to
// [Store.Apply] or [Store.ApplyOnce]. The result is an encoded [Response]. If the command was
// refused, its [Code] gives the reason in etcd's terms, and no pair has changed. The constants of
// this package bound the size of a command, and [Limits] bounds the size of the store.
//
// A request that exceeds the usual limits is marked [Request.Large]. If it does not fit into one
// log entry, the driver splits it into several [Part] commands. The store buffers the parts, up to
// a limit, and executes the whole command in one revision when the last part arrives.
//
// # The cost of a command
//
// A command of a few bytes can read the whole store many times, on every replica and at every
// replay. [Store.ApplyShared] bounds the memory for that: a replica that does not answer holds no
// long list, and the one that answers shares keys and values with the store. A chosen command must
// be executed however long it takes, so a driver bounds the time before it proposes the command,
// with [WorkOf] and [Store.Cost]. These are the most expensive shapes, for n keys:
//
//	request          most expensive shape              time           memory without an answer
//	range            sorted, at a past revision        n log n        2^20 pointers
//	put              IgnoreValue and PrevKV            the value      the value, stored again
//	delete           all keys, with PrevKV             n              the stored deletions
//	transaction      such a range in every operation   ops * n log n  as for one range
//	transaction      many compares of all keys         compares * n   none
//	transaction      deeply nested                     ops * depth    1 KiB per operation
//	revoke, expire   a lease with all keys             n              the stored deletions
//	time to live     the keys of such a lease          n              none
//	leases           any                               the leases     none
//	grant, renew     MaxLeaseBatch leases              the command    the command
//	hash             any                               all versions   none
//	part             the last part of 128 MiB          the command    the whole command
//	auth             MaxAccountsBytes, or MaxTokens    the accounts   the accounts
//	all others       any                               constant       none
//
// A permission check on a lease takes one search for each permitted range that holds some of its
// keys.
//
// # Exactly-once execution
//
// [Store.ApplyOnce] executes the command identified by (client, seq) at most once, and answers a
// retry with the original response (B-31). The session table that makes this possible is part of
// the replicated state (B-35). Its size is bounded, and it evicts clients by command order, never
// by time (B-36). The commands of an evicted client are refused rather than executed again.
// [Store.ApplyNext] also guarantees that a client's commands run in sequence number order (B-27).
//
// # Leases
//
// Only the driver has a clock. The store numbers each grant and renewal of a lease. The leader's
// driver learns of them from [Store.LeasesRenewedAfter] and times them with its own clock. When a
// TTL runs out, the driver proposes OpLeaseExpire with the renewal number that it timed, and the
// order of the log decides the outcome: a lease that was renewed, or revoked and granted again,
// before that command has a different number and survives (B-36). A fast clock ends leases early
// and a slow clock ends them late, but no clock can make replicas diverge. A driver that has just
// started timing gives each lease its full TTL.
//
// # Watches
//
// [Store.Watch] reads the history from any revision that has not been compacted. It returns batches
// of bounded size that end at revision boundaries. It does not modify the store, so a driver can
// serve lagging watches from a clone. For watches that are up to date, the driver reads the new
// events once with [Store.Changes] and filters them with [Watch.Wants]. One revision may delete
// every key, so only [Watch.Fragment] bounds the memory of a batch strictly.
//
// As in etcd, a watch may start at the compacted revision itself, and then also receives the
// deletions of that revision.
//
// # Compaction
//
// A compaction takes effect for readers immediately. The versions that it made invisible are then
// freed incrementally, which is called sweeping: each later command sweeps a fixed number of
// changes. All replicas therefore sweep in step, and no command waits for a whole compaction.
// Responses, watch events and the result of OpHash do not depend on the progress of the sweep. To
// reclaim the memory of an idle store, a driver proposes commands until [Store.Sweeping] returns
// false. Repeating the compaction is enough, even though the store refuses it. A command can create
// more changes than it sweeps, so a busy store needs such commands too ([Store.SweepsOwed]).
//
// # Alarms
//
// Nodes may have different storage quotas. Each node therefore checks a command against its own
// quota before proposing it, and proposes OpAlarm if it is out of space. From that log entry on,
// every replica refuses the same commands until the alarm is cleared. [Alarms] lists the commands
// that each alarm blocks.
//
// # Users
//
// Users, roles and tokens are part of the replicated state ([Auth]) and are changed by OpAuth. The
// driver verifies passwords, tokens and certificates, and records the verified identity in the
// command as its [Caller]. The store checks permissions when it executes the command
// ([Store.Permits]), so a permission or password that an earlier log entry revoked cannot be used.
// A command without a caller is anonymous and has no permissions, so a driver that has not yet
// learned that authentication is enabled cannot admit an unauthenticated client.
//
// # Snapshots
//
// [Store.Snapshot] writes the state in chunks, and a [Loader] reads it back in pieces of any size.
// Equal states have identical encodings. A restored store behaves exactly like the original,
// because the snapshot includes the sessions with their replies, the leases with their renewal
// numbers, and the progress of the sweep. The last chunk holds the state's hash. The Loader
// recomputes it from scratch, which also verifies the hash that the writer maintained
// incrementally. The hash is not a signature: a snapshot is only as trustworthy as the peer that
// sent it.
//
// [Store.History] returns only the pairs, in the order in which they were written, for a backup in
// another format. A [Builder] turns such a history back into a store.
//
// # Mixed versions
//
// Nodes are upgraded one at a time, yet every replica must respond to a command in the same way. A
// new kind of command therefore cannot be used until all nodes support it. The log records the
// cluster's feature level ([Store.Level]). The driver raises it with OpLevel when a feature needs a
// higher level and every node is known to support that level. To add an operation:
//
//  1. Increment the constant [Level], which nodes exchange in their handshakes, and extend the
//     table below and the one in core/docs/compatibility.md.
//  2. Append the operation to the constants of [Op]. Enter the new level in featureLevelByOp, so
//     that the operation is Malformed below it. [LevelNeeded] does not look into transactions, so
//     extend it if you allow the operation in one.
//  3. Encode it in request_codec.go and response_codec.go, and validate it in [Request.Check].
//  4. Execute it in checkPreconditions and runOp. If it only reads, list it in [Request.ReadOnly].
//  5. Count the data that it adds in [Request.PutBytes], on which the quota and the NOSPACE alarm
//     rely. If its work depends on what the store holds, add it to [WorkOf] and to the [Cost].
//  6. Give it permissions in userMayExecute, or only root can use it.
//  7. Write any new state to the snapshot only if the store is at the new level or above.
//  8. Record it in recordWrite in native/internal/audit, and name it for traces in
//     storeCodec.Describe in native/node. Add an example to that package's operations_test.go.
//
// To change the meaning of an operation, increment Level too, and keep the old meaning below it.
//
// Once the level has been raised, older releases cannot join the cluster, and nodes cannot be
// downgraded to them. Log entries that are not store commands, such as those of package paxos, are
// gated by the same level: the driver checks [Store.Level] before it proposes one.
//
//	level  features
//	1      OpAlarm; Limits.Bytes is ignored; a compaction also frees the versions that the
//	       compacted revision itself replaced
//	2      OpAuth; commands that name their caller; OpMemo
//	3      none in this package: configurations of package paxos may include a witness
//	4      Large commands; OpPart; Limits.Leases is ignored; a driver may list
//	       removed disks in the memo
//
// # Limitations
//
// The store trusts its driver to apply only chosen commands, in order, from one goroutine at a
// time. Only ApplyShared bounds the size of a response: with the other methods, a range over all
// keys returns all pairs. [Txn] refuses two kinds of overlapping writes that etcd accepts.
package kv
