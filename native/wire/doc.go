// Package wire is a supporting package that carries messages over WebSocket between nodes, and from
// a node to its observers. Messages are opaque bytes, which the package's users encode and
// validate.
//
// To replicate your own state machine, use [github.com/synodlab/synod/native/rsm].
//
// # Assumptions and limits
//
// A message may be lost at any time and without notice: when the peer is down, when its queue is
// full, or when a connection breaks. A message is never delivered corrupted (frames carry a
// CRC-32C), and never from a node that failed the handshake. Messages stay in order within one lane
// of one connection. TLS and the handshake together decide who may connect. The handshake alone
// guards against misconfiguration, not against an attacker.
//
// # Connections
//
// Each node dials every other node whose address it knows, trying several addresses in turn, and
// sends only on the connections that it dialed. These are independent of the connections in the
// opposite direction. Both ends read, however, so a peer that cannot dial, such as an edge worker,
// may reply on the connection that brought the request.
//
// A node keeps two connections to each peer, and redials each separately. The first carries
// heartbeats and elections. The second carries data, where a large message may occupy a slow link
// for a long time. A peer counts as up when the first connection is up.
//
// The dialer sends its Hello first. The acceptor checks it and replies with its own Hello, which
// the dialer checks in turn. Either end refuses by closing the connection with a reason, which then
// appears in both logs. Binary frames follow the handshake.
//
// A redialed connection replaces its predecessor, and a new process replaces all connections of the
// old one. A replaced connection delivers nothing after its successor's handshake is reported.
//
// A broken connection is redialed with a backoff that starts at 50 ms and doubles up to 2 s, or up
// to 400 ms while the peer is unreachable. Each pause is chosen at random between half and all of
// the current backoff. A connection that lasted less than 2 s counts as a failed attempt. For the
// first connection, the backoff starts at 2 ms instead, so that a crash is noticed at once. That
// happens up to five times in a row, and then once in 2 s.
//
// Only unexpected events are logged as warnings: a refusal (once), a connection that breaks without
// a close frame, and a peer that stays unreachable for ten seconds.
//
// A witness is not a peer: it never dials, and it sleeps while idle. [Witness] maintains the
// connections to it, with a shared secret instead of the handshake and TLS instead of the checksum.
//
// # Recovering from network faults
//
// TCP's backoff can last as long as the fault itself, so nothing here waits for it:
//
//   - On Linux, the dialer abandons a connection after three unanswered retransmissions.
//   - Both ends send pings, and abandon a connection that does not answer in time. This also
//     detects a frozen process, and a fault behind a proxy. A data connection may miss its pings
//     while there is other evidence that its peer is alive.
//   - While a dial hangs, new attempts go to all addresses of the peer four times a second.
//   - The lookup of a name may take 30 s. It outlasts its dial, and the next dial uses its answer.
//   - If a peer's host name leads nowhere, the dialer tries the IP addresses at which it or another
//     node last saw that peer. The certificate and the handshake are checked as usual. Without TLS,
//     the node there must first show that it already belongs to this cluster (see guess.go).
//
// Nodes therefore reconnect within about a second after a cut ends, however long it lasted.
//
// On a local network, those retransmissions take about 2 s, whereas the pings need 6 to 11 s. A
// node that has moved must be able to resolve at least one peer. If all its peers have just moved
// too, it has to wait for DNS. Without TLS, so does a node with an empty directory.
//
// # One process per node number
//
// Only one disk may be connected under each node number, because another disk would be a second
// node with the same identity. Only one process may be connected for each disk, because two
// processes on copies of a data directory would share one vote.
//
// To tell processes apart, each generates a random incarnation number when it starts. When a
// different incarnation connects, the existing one is pinged. If it answers within a second, the
// new process is refused, closes all its connections, and makes no more until it is restarted. If
// there is no answer, the new process is accepted as the restarted node.
//
// # Formats
//
// Both ends name the handshake's version as the WebSocket subprotocol (synod.3). Integers are
// little-endian.
//
//	offset  bytes  hello
//	0       4      "SYNH"
//	4       2      protocol version, 3
//	6       2      life: the generation number of the node's disk
//	8       1      node number
//	9       1      length n of the cluster name
//	10      1      length a of the address
//	11      1      zero
//	12      4      alpha
//	16      8      digest of the limits
//	24      16     disk ID
//	40      32     cluster ID; zero until the cluster is bootstrapped
//	72      n      cluster name
//	72+n    a      the node's advertised address, host:port
//	72+n+a  …      fields: key (2), length (2), value
//
// Fields with an unknown key are skipped. The known fields are:
//
//	key  bytes    value
//	1    8        incarnation
//	2    2        feature level that the node supports
//	3    1        purpose: 1 for the urgent lane, 2 for the bulk lane
//	4    16 each  up to 16 processes that wrote the disk's log: incarnation (8), and the
//	              record after which the process started writing (8)
//	5    1        revision of the message format that the node understands
//	6    17 each  where the sender and its connected peers listen: node number (1), and IPv6
//	              address or IPv4-mapped address (16)
//	8    0        the sender holds no data, and stops serving if it meets a rival
//	9    0        the sender is meant never to vote
//
// After the handshake, messages travel in frames:
//
//	offset  bytes  frame
//	0       4      "SYN1"
//	4       4      CRC-32C of the rest of the frame
//	8       4      number of messages, at least 1
//	12      …      each message: a nonzero length (4), then the data
//
// # Queues
//
// Each peer has two fixed-size queues, called lanes. The small, urgent lane is for heartbeats and
// elections, which must not wait for data (`synod run B-54`). The large, bulk lane is for
// everything else. All messages that are waiting in a lane go into one frame, up to a size
// limit. A full lane drops its oldest message. Nothing is queued while the peer is down, because
// the peer will request whatever it missed, and stale messages would only delay newer ones.
//
// The kernel's send buffer is kept small, so that messages wait in the lanes, where an urgent
// message can still overtake them. [Backlog] reports how many bytes are waiting and how fast they
// are sent.
//
// # The WebSocket library
//
// Only this package imports nhooyr.io/websocket, and only in conn.go. The library is deprecated in
// favor of a successor with another import path, so replacing it will change just that file.
// Messages are read with the library's Reader into a reused buffer, because its Read allocates
// every time. Most messages are small and binary, and bypass the library on the same connection;
// rawframe.go explains why.
package wire
