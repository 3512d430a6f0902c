// Package wire carries bytes between nodes, and from a node to those who watch it, over WebSocket.
// It knows nothing of what it carries: a message is encoded and judged by those who use it.
//
// # What is assumed, and what is not protected
//
// A message may be lost, at any time and without notice: when the peer is down, when its queue is
// full, when a connection breaks. It is never delivered changed (CRC-32C), and never from a node
// that the handshake refused. Order holds within a lane of one connection. Who may connect is
// decided by TLS beneath and by the handshake; the handshake alone is a guard against mistakes, not
// against an enemy.
//
// # Connections
//
// Each node dials each other node whose address it knows, several in turn, and sends on the
// connections that it dialed. Those in the other direction need not know of them. A peer that
// cannot dial, as one at the edge, may answer on the connection on which it was asked: both ends
// read.
//
// To a peer there are two connections, each dialed again by itself: one for beats and elections,
// and beside it one for data, where a slow link may hold a large message for long. A peer is up
// when the first is. A node of version 2 takes one connection for all.
//
// The dialer begins with its Hello; the acceptor judges it and answers with its own, which the
// dialer judges. A refusal closes the connection with its reason, so that it is in both logs. Then
// binary frames follow. Both ends ping, and give a connection up that does not answer in time. A
// broken connection is dialed again after 50 ms, doubling up to 2 s, each time between half and all
// of that; one that lasted less than 2 s counts as an attempt that failed. The log warns of what an
// operator does not expect: a refusal, once, a connection that breaks without a word, a peer that
// stays away for ten seconds.
//
// A witness is no peer: it dials nobody, and sleeps. [Witness] keeps one connection to it, with a
// secret in place of the handshake and TLS in place of the checksum.
//
// # One process under each number
//
// One disk is connected under each number: another disk would be a second node under the same name.
// One process is connected for each disk: if a data directory was copied, two processes would vote
// with one voice. Each process draws a random number at its start, its incarnation. When another
// incarnation connects, the first one is pinged. If it answers within a second, the newcomer is
// refused: it ends all its connections, and makes none until it is started again. If there is no
// answer, the newcomer is the node after a restart. Nodes of version 2 have no incarnation: a
// second connection of theirs is refused while the first answers, and they go on with other nodes.
//
// # Formats
//
// The dialer names the versions that it speaks as WebSocket subprotocols, synod.3, of which the
// acceptor chooses; if it chooses none, both speak version 2. Integers are little-endian.
//
//	offset  bytes  hello
//	0       4      "SYNH"
//	4       2      version of the protocol
//	6       2      life
//	8       1      node
//	9       1      length n of the cluster's name
//	10      1      length a of the address
//	11      1      zero
//	12      4      alpha
//	16      8      digest of the limits
//	24      16     disk id
//	40      32     cluster id, zero before genesis
//	72      n      name of the cluster
//	72+n    a      where the node is dialed, host:port
//	72+n+a  …      from version 3 on, fields: key (2), length (2), value. An unknown key is passed
//	               over. 1 incarnation (8); 2 level, what the node can do (2); 3 purpose (1): 0
//	               for all, 1 for the urgent lane, 2 for the other; 4 who wrote the disk's log,
//	               up to 16 times: incarnation (8), record after which it began (8); 5 the
//	               revision of the messages that the node understands (1)
//
//	offset  bytes  frame
//	0       4      "SYN1"
//	4       4      CRC-32C of all that follows
//	8       4      number of messages, from 1
//	12      …      each message: length in 4 bytes, from 1, then as many bytes
//
// # Queues
//
// Each peer has two lanes of fixed size. The small one is for what must not wait behind data, beats
// and elections (`synod run B-54`), the large one for the rest. All that waits for a connection
// goes into one frame, the small lane first, up to a bound. A full lane forgets its oldest message.
// While the peer is down nothing is kept: what it missed is asked for again, and what is old would
// only be in the way. The system is given little more than it can send, so that messages wait here,
// where an urgent one can overtake them: Backlog is how many bytes wait, and how quickly they go.
//
// # The library
//
// This package is the only importer of nhooyr.io/websocket, and conn.go its only file that is: the
// library is deprecated in favour of its successor at another path, and one file changes the day it
// is replaced. Reading goes through its Reader into a reused buffer; its Read allocates each time.
// Small binary messages, which most are, go past it on the same connection: direct.go says why.
package wire
