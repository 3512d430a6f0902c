package etcd

import (
	"container/list"
	"context"
	"net"
	"slices"
	"sync"

	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
)

// maxRememberedClients limits the history of a turnQueue that never becomes empty.
const maxRememberedClients = 1 << 16

// turnQueue limits how many calls do some expensive work at once, and shares the turns fairly.
//
// Every second turn goes to the waiting connections in rotation, so that none starves. The other
// turns go to the client that has gone longest without one, comparing hosts first, then the users
// of one host, and then connections. An occasional caller therefore waits for only a few turns,
// even if a flood comes from hundreds of connections.
type turnQueue struct {
	mu       sync.Mutex
	free     int
	rotation []*turnClient // the clients that are waiting
	waiting  map[turnKey]*turnClient
	lastTurn map[turnKey]*uint64 // by host, by user and by connection; 0 means never
	clock    uint64
	rotate   bool // the next turn goes to the first client in the rotation
}

// turnKey identifies a host, a user at a host, or a connection of that user.
type turnKey struct {
	host, user string
	connection connectionID
}

// turnClient holds the waiting calls of one user on one connection.
type turnClient struct {
	key      turnKey
	lastTurn [3]*uint64 // of its host, its user and its connection
	calls    list.List  // of chan struct{}, which is closed when the call has its turn
}

func newTurnQueue(atOnce int) *turnQueue {
	return &turnQueue{
		free:     atOnce,
		waiting:  map[turnKey]*turnClient{},
		lastTurn: map[turnKey]*uint64{},
	}
}

// enter waits for a turn for the client of ctx. Unless it returns a gRPC error, the caller must
// call leave.
func (q *turnQueue) enter(ctx context.Context, user string) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.free > 0 {
		q.free--
		return nil
	}
	c := q.client(ctx, user)
	granted := make(chan struct{})
	call := c.calls.PushBack(granted)
	q.mu.Unlock()
	select {
	case <-granted:
	case <-ctx.Done():
	}
	q.mu.Lock()
	select {
	case <-granted:
		return nil
	default:
		// This counts as a turn, or a client that gives up and retries would always seem new.
		q.remove(c, call)
		return status.FromContextError(ctx.Err()).Err()
	}
}

// client finds the client of a call among those that wait, or adds it.
func (q *turnQueue) client(ctx context.Context, user string) *turnClient {
	key := turnKey{user: user, connection: connectionOf(ctx)}
	if p, ok := peer.FromContext(ctx); ok {
		if address, ok := p.Addr.(*net.TCPAddr); ok {
			key.host = string(address.IP)
		}
	}

	c := q.waiting[key]
	if c != nil {
		return c
	}

	if len(q.lastTurn) > maxRememberedClients {
		clear(q.lastTurn)
	}
	c = &turnClient{key: key}
	for i, k := range [...]turnKey{{host: key.host}, {host: key.host, user: user}, key} {
		if q.lastTurn[k] == nil {
			q.lastTurn[k] = new(uint64)
		}
		c.lastTurn[i] = q.lastTurn[k]
	}

	q.waiting[key] = c
	q.rotation = append(q.rotation, c)
	return c
}

// leave ends a turn, and passes it on.
func (q *turnQueue) leave() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.rotation) == 0 {
		q.free++
		clear(q.lastTurn)
		return
	}
	next := 0
	for i := 1; i < len(q.rotation) && !q.rotate; i++ {
		// The latest arrival wins a tie, because the others may be the start of a flood.
		if !q.rotation[i].servedAfter(q.rotation[next]) {
			next = i
		}
	}
	c := q.rotation[next]
	q.rotate, q.rotation = !q.rotate, append(slices.Delete(q.rotation, next, next+1), c)
	close(c.calls.Front().Value.(chan struct{}))
	q.remove(c, c.calls.Front())
}

// remove takes a call out of the queue, and records that its client has had a turn.
func (q *turnQueue) remove(c *turnClient, call *list.Element) {
	q.clock++
	for _, last := range c.lastTurn {
		*last = q.clock
	}
	c.calls.Remove(call)
	if c.calls.Len() == 0 {
		delete(q.waiting, c.key)
		i := slices.Index(q.rotation, c)
		q.rotation = slices.Delete(q.rotation, i, i+1)
	}
}

func (c *turnClient) servedAfter(other *turnClient) bool {
	for i, last := range c.lastTurn {
		if *last != *other.lastTurn[i] {
			return *last > *other.lastTurn[i]
		}
	}
	return false
}

// longTurnQueue is a turnQueue for work that may take long. It has one turn more than a connection
// may hold, so that no connection can make the others wait.
type longTurnQueue struct {
	turns         *turnQueue
	perConnection int

	mu          sync.Mutex
	connections map[*peer.Peer]*connectionTurns
}

// connectionTurns limits the calls of one connection that hold a turn or wait in the turnQueue.
type connectionTurns struct {
	*turnQueue
	calls int // including those that wait here; guarded by longTurnQueue.mu
}

func newLongTurnQueue(perConnection int) *longTurnQueue {
	return &longTurnQueue{
		turns:         newTurnQueue(perConnection + 1),
		perConnection: perConnection,
		connections:   map[*peer.Peer]*connectionTurns{},
	}
}

// enter waits for a turn for the client of ctx. Unless it returns a gRPC error, the caller must
// call leave.
func (q *longTurnQueue) enter(ctx context.Context, user string) (leave func(), err error) {
	connection, _ := peer.FromContext(ctx)
	own := q.addCalls(connection, 1)
	if err = own.enter(ctx, user); err == nil {
		if err = q.turns.enter(ctx, user); err == nil {
			return func() {
				q.turns.leave()
				own.leave()
				q.addCalls(connection, -1)
			}, nil
		}
		own.leave()
	}
	q.addCalls(connection, -1)
	return nil, err
}

// addCalls counts the calls of a connection, and remembers it for as long as it has any.
func (q *longTurnQueue) addCalls(connection *peer.Peer, calls int) *connectionTurns {
	q.mu.Lock()
	defer q.mu.Unlock()
	own := q.connections[connection]
	if own == nil {
		own = &connectionTurns{turnQueue: newTurnQueue(q.perConnection)}
		q.connections[connection] = own
	}
	own.calls += calls
	if own.calls == 0 {
		delete(q.connections, connection)
	}
	return own
}
