// Package etcd lets you serve the etcd v3 gRPC API from an embedded node, so that etcdctl
// and etcd's client libraries work unchanged.
//
// It works with versions 3.6 and 3.7 of etcd's Go modules.
//
// # Supported services
//
//	KV           Range, RangeStream, Put, DeleteRange, Txn, Compact
//	Lease        LeaseGrant, LeaseRevoke, LeaseKeepAlive, LeaseTimeToLive, LeaseLeases
//	Watch        all methods
//	Lock         etcd's package concurrency, on top of the three services above
//	Election     likewise
//	Maintenance  Status, Alarm, Defragment, Hash, HashKV, MoveLeader, Snapshot
//	Cluster      MemberList, MemberAdd, MemberUpdate, MemberPromote, MemberRemove
//	Auth         all methods
//	health       Check and Watch of the gRPC health protocol
//
// All other methods return Unimplemented, and name an alternative where one exists.
// [Frontend.Gateway] serves the same methods as JSON over HTTP.
//
// # Serving a node
//
// Any program can serve a node from package node by passing the result of [FromNode] to
// [NewServer]. Both packages use the same error values, and only this package translates a node's
// status into etcd's terms. NewServer accepts further gRPC options, such as TLS credentials and
// authentication interceptors. [NewFrontend] accepts no gRPC options, but serves the same API more
// cheaply, because it handles writes and single-key reads without starting a goroutine (see
// fastpath.go). A Frontend also provides the handler for /kv.
//
// # Assumptions
//
// A [Node] executes the commands of package kv, and each request becomes one command. A read that
// is not marked serializable is confirmed by the leader before it is answered, so it is
// linearizable at any endpoint.
//
// Long ranges are answered from a copy of the store, and large values are sent directly from the
// store's memory. The additional memory for responses is counted for each connection, and reads
// wait for their share of it and of the processors (see responses.go). A response that could never
// fit is refused.
//
// A long read waits only for reads of a similar length, and one connection never holds all their
// turns. A server from [NewServer] cannot close a connection, so many paused clients can delay its
// larger responses.
//
// A lease's remaining time is measured with the clock of the node that receives the request. A
// periodic renewal waits briefly for other renewals from any client, so that one command can renew
// them all.
//
// These renewals never wait:
//
//   - A lease's first renewal on a stream, and so every KeepAliveOnce.
//   - Those of a lease with less than 1.25 s or a quarter of its TTL left. The 1.25 s grow with the
//     election timeout.
//   - Those of a client that renews leases in quick succession, or 16 or more on one stream.
//
// # Watches
//
// One goroutine, the hub, reads new events from the store once for all watchers of a server. It
// finds the interested watchers by key and range, and queues messages on their streams. A watcher
// that starts in the past, or whose client reads too slowly, instead reads the history itself, in
// batches and at its client's pace, until it has caught up with the hub. A watcher is always in
// exactly one of these two modes and switches at an exact revision, so it neither misses nor
// repeats events. The queued bytes are limited, both per client and in total. A watcher counts as
// too slow once 4 MiB of events are waiting for it.
//
// A node that has just started serves no watches until it has caught up. A watch without a start
// revision first has the leader confirm that the node's state is current (see watchstart.go). A
// running watch ends when its caller loses permission to read its keys (see watchaccess.go).
//
// A watch with a start revision needs no confirmation, so it starts at once even if the node is
// behind or has no leader. After a compaction, a revision with over 16,000 events stays available
// until none of its watchers has read it for a minute (see watchlarge.go).
//
// The messages match etcd's, including their order and texts. A test compares them with
// testdata/watch.txt, which was recorded from a real etcd.
//
// # Authentication
//
// While authentication is enabled, the caller is the owner of the call's token or, without a token,
// the common name in a verified TLS client certificate. The caller's name becomes part of the
// command, and the store checks its permissions. Calls that do not become commands are checked in
// this package, using a table of methods. A method that is not in the table requires root, even if
// it belongs to a service that a program has added to a Frontend or to the server from NewServer.
//
// A server has at most 32 logins and token renewals in flight. Clients take turns at those and at
// the processors that check passwords: by host, then by user, and then by connection. A wrong
// password always goes through bcrypt, and makes the server forget the connection's last successful
// login (see authpassword.go).
//
// Logins go ahead of waiting writes, and use at most half of the processors. A connection can
// repeat a login within 5 minutes without the cost of bcrypt, because the server keeps a keyed
// digest of the password in memory.
//
// # Nodes that cannot serve
//
// A server checks its node with a linearizable read, once a second unless the node leads. While
// that read fails, the node is unavailable (see availability.go). Unless [RedirectClients] turns
// this off, the server then treats its clients as follows (see redirect.go):
//
//   - A call or stream that requires a leader fails with "no leader", whatever its client.
//   - Any other call or watch of etcd's Go client gets an error after which that client tries its
//     next endpoint. A call that has come back 16 times has no better endpoint, so it waits for the
//     node to recover. The server recognizes it by its connection, request and deadline.
//   - A stream stays if any of its watches would resume in history that is compacted, or may soon
//     be (see resume.go). The latter is the oldest tenth of the history that automatic compaction
//     keeps. Its watches are silent until the node recovers. A node that cannot write its log and
//     is behind may never recover, so it ends such streams too, and an idle watch may then get
//     ErrCompacted.
//   - Other clients may not retry, so their calls wait.
//
// A [Frontend] also asks Go clients with leases, or with a password and a watch that keeps coming
// back, to reconnect. It then delays new gRPC connections by up to a second, during which these
// clients use their other endpoints. A server from [NewServer] cannot do that, so such a stream may
// stay at the node, as it does with etcd.
//
// Simpler means do not work. The Go client ignores the gRPC health service, and reconnects at once
// after GOAWAY. Refusing connections would also end serializable reads and diagnosis. A fixed delay
// before each refusal either slows down clients with several endpoints, or lets those with one use
// up their 100 attempts.
//
// # Nodes that are starting
//
// Until its node has caught up for the first time, a server keeps clients waiting, as etcd does.
// [RedirectClients] turns this off too.
//
//   - A [Frontend] withholds its HTTP/2 handshake, unless the client sends a request anyway. gRPC
//     clients use their other endpoints meanwhile. A server from [NewServer] cannot do that.
//   - A call that needs the cluster waits before it is proposed, and so does a new watch (see
//     startupwait.go). They also wait while there is no leader, unless they require one.
//   - The rules above still apply, except that requiring a leader is no reason for a refusal while
//     the node has one. The streams of other clients end with "not ready" instead of "no leader",
//     because libraries such as jetcd resume a watch only after the former.
//
// A Frontend also completes the handshake with a client whose HTTP/2 settings allow concurrent
// streams, as HAProxy's do. etcd's Go client is redirected if its proxy has other nodes. A call
// that requires a leader fails at once if there is none, or after 3 s if it was already waiting.
// The waiting calls may use a sixth of the node's memory, and one connection half of that. Further
// calls fail with "too many requests". Lease renewals are not held. As at any node, they fail after
// about 4 s (base.LeaderWait), so that they can resume at another one.
//
// Both kinds of waiting end after two minutes, or earlier in these cases (see startup.go). Unless
// the node has caught up, it logs the reason at the level info.
//
//   - Both end at once if the node lacks disk space, cannot write, was removed, is a duplicate, has
//     a wrong store, or was stopped by a rival.
//   - A node without a leader completes its handshakes after 20 s, so that tools can read its data.
//     It still holds the calls, so that they succeed even if the other machines boot much later.
//   - It completes them after 2.5 s if another condition may need an operator, such as
//     not_bootstrapped, not_joined or peer_refused.
//
// If a starting node keeps one of Synod's own commands waiting for 2 s, the command prints the
// reason.
//
// # What etcd's Go client sees
//
// Clients leave after about 2.5 s if the node hears no leader, has not caught up since it started,
// cannot write its log, or has a wrong store. They leave after 5 s if it hears the leader but
// cannot send to it, and after 8 s if anything else keeps a read waiting for 7 s. A read that is
// refused because of overload does not count, and a leader never turns clients away for being slow.
//
// KeepAlive moves within about 5 s. If a watch has no start revision and has received nothing, it
// may get the event from just before its creation when it moves. If no endpoint can serve, calls
// behave as follows:
//
//   - A linearizable read waits until its timeout, or until the client's 100 attempts are used up.
//   - A write waits likewise, but may fail with ErrNoLeader in the last 5 s of its timeout.
//   - A watch stays open, and KeepAlive keeps trying for the lease's TTL.
//   - KeepAliveOnce fails with ErrNoLeader after 4 to 10 s.
//
// These limits remain:
//
//   - A node cannot foresee a compaction that a client requests. If one passes a watch's revision
//     between the cut and the move, that watch ends with ErrCompacted.
//   - RangeStream, Snapshot, and waiting Lock or Campaign calls do not move. The concurrency
//     package does not use them.
//   - Keep the defaults of MaxUnaryRetries and BackoffWaitBetween, or a call may fail sooner. A
//     request that you repeat several times a second without a new timeout looks like one call, and
//     may wait too.
//   - The client uses its endpoints in turn, and logs in before it opens a stream if it has a
//     password. With two endpoints, the login may therefore keep reaching the healthy node, and the
//     stream the other one. A watch can then take 15 s to move, and KeepAliveOnce fails as it does
//     with etcd.
//   - With an expired token and no timeout, KeepAliveOnce waits until a node can serve.
//
// # Errors
//
// An error means that the request was refused and will never take effect, with these exceptions
// (B-22). If the text says "unknown outcome", or gRPC reports the caller's own deadline or
// cancellation, the request may or may not take effect. If the text says "took effect, once", a
// retried write had already been executed, but its response was not kept.
//
// # Source files
//
//   - Servers and their options: server.go, frontend.go, services.go, limits.go
//   - The interface to the node: node.go, nodeadapter.go, servednode.go, sender.go
//   - Keys and transactions: kv.go, fastpath.go, range.go, rangestream.go, txnsize.go
//   - Messages and errors: codec.go, decode.go, encode.go, convert.go, buffers.go, reuse.go,
//     refusal.go
//   - Sharing memory and processors: responses.go, readcost.go, held.go, largewrite.go, turns.go
//   - Watches: watch.go, watchstream.go, watchhub.go, watchindex.go, watchstart.go, watchaccess.go,
//     watchlarge.go, watchpacer.go
//   - Leases: lease.go, renewalstream.go, renewalbatch.go, renewalpace.go
//   - Locks and elections: lock.go, lockclient.go, lockmessages.go
//   - Authentication: auth.go, authcaller.go, authguard.go, authlogin.go, authpassword.go,
//     authtoken.go
//   - Members and maintenance: cluster.go, plan.go, maintenance.go, alarm.go, snapshot.go, usage.go
//   - Nodes that cannot serve: availability.go, leader.go, health.go, sharedcheck.go, redirect.go,
//     resume.go, returningcalls.go
//   - Nodes that are starting: startup.go, startupwait.go
//   - The JSON gateway: gateway.go, gatewayroutes.go, gatewaycall.go, gatewaybody.go,
//     gatewayjson.go
//   - The endpoint /kv: pipeline.go, pipelineinput.go
//   - Metrics and logs: metrics.go, callmetrics.go, audit.go
package etcd
