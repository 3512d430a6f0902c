package wire

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// peer is a node that this one dials, and sends to.
type peer struct {
	peers      *Peers
	node       uint8
	ctx        context.Context
	stop       context.CancelFunc
	queue      *queue
	throughput throughput    // of the connection that carries data
	sending    atomic.Int64  // bytes of data that were taken from the queue and are being written
	dataWanted chan struct{} // holds a token when the peer was found to take a connection for data
	// called holds a token for the first link, and one for that for data, when the peer has
	// connected to this node. It is evidently up then, so a link need not sit out its pause.
	called [2]chan struct{}

	writer atomic.Pointer[writer] // of the connection for data, if there is one of its own

	mu         sync.Mutex
	urls       []string // the first is dialed now or next
	up         bool
	data       bool // the connection for data is up, if there is one of its own
	hello      Hello
	rtt        time.Duration
	why        string
	whyData    string
	expectedAt time.Time // when expect last had the peer dialed
	expected   bool      // the connection for data need not wait for the first one
	refused    bool      // why is the reason of a refusal
	stats      PeerStats // guarded by queue.mu
}

func newPeer(t *Peers, node uint8, url string) *peer {
	p := &peer{peers: t, node: node, urls: []string{url}, why: "not dialed yet",
		dataWanted: make(chan struct{}, 1),
		called:     [2]chan struct{}{make(chan struct{}, 1), make(chan struct{}, 1)}}
	p.ctx, p.stop = context.WithCancel(t.ctx)
	p.queue = newQueue(t.cfg.UrgentBytes, t.cfg.BulkBytes, &p.stats)
	return p
}

func (p *peer) noteCall() {
	for _, c := range p.called {
		select {
		case c <- struct{}{}:
		default:
		}
	}
}

// expect has both connections dialed at once, because an unknown node is connecting and may be this
// peer. That saves a node that returns three round trips. Two nodes that refuse each other would
// call each other back for ever, so this happens only once in the longest pause.
func (p *peer) expect() {
	p.mu.Lock()
	due := !p.up && !p.refused && time.Since(p.expectedAt) > backoffMost
	if due {
		p.expected, p.expectedAt = true, time.Now()
	}
	p.mu.Unlock()
	if due {
		p.noteCall()
		p.wantData()
	}
}

func (p *peer) wantData() {
	select {
	case p.dataWanted <- struct{}{}:
	default:
	}
}

func (p *peer) status() PeerStatus {
	p.queue.mu.Lock()
	stats := p.stats
	p.queue.mu.Unlock()
	p.mu.Lock()
	defer p.mu.Unlock()
	s := PeerStatus{Node: p.node, URL: p.urls[0], Up: p.up, Hello: p.hello, RTT: p.rtt,
		Why: p.why, Refused: !p.up && p.refused, Stats: stats,
		Data: p.up && (p.data || p.hello.Purpose == ForAll)}
	if s.Up && !s.Data {
		s.Why = p.whyData
	}
	return s
}

// maxURLs bounds the addresses at which a node is looked for.
const maxURLs = 4

// offer adds an address. If there are too many, it replaces the last, which is tried last.
func (p *peer) offer(url string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if slices.Contains(p.urls, url) {
		return
	}
	if len(p.urls) == maxURLs {
		p.urls = p.urls[:maxURLs-1]
	}
	p.urls = slices.Insert(p.urls, min(1, len(p.urls)), url)
}

// address is where to dial.
func (p *peer) address() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.urls[0]
}

// failed puts the address that was dialed behind the others.
func (p *peer) failed() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.urls = append(p.urls[1:len(p.urls):len(p.urls)], p.urls[0])
}

// run keeps the peer connected until it is stopped: by one connection, and by another beside it for
// data if the peer takes one.
func (p *peer) run() {
	var beside sync.WaitGroup
	beside.Go(p.runData)
	first := link{peer: p}
	first.run(func() bool { return true })
	beside.Wait()
}

func (p *peer) runData() {
	l := link{peer: p, data: true}
	for {
		select {
		case <-p.ctx.Done():
			return
		case <-p.dataWanted:
			l.run(p.takesData)
		}
	}
}

// takesData reports whether the peer is expected, or is there and takes a connection for data.
func (p *peer) takesData() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	expected := p.expected
	p.expected = false
	return expected || p.up && p.hello.Purpose == ForUrgent
}

// connected notes a handshake. The lane for data opens with the first connection: its messages wait
// for the connection of their own, which is dialed at once, instead of being lost.
func (p *peer) connected(hello Hello) {
	p.mu.Lock()
	if hello.Purpose == ForBulk {
		p.data = true
	} else {
		p.up, p.hello = true, hello
	}
	p.mu.Unlock()
	p.queue.open(Bulk)
	if hello.Purpose == ForBulk {
		return
	}
	p.queue.open(Urgent)
	p.queue.mu.Lock()
	p.stats.Connects++
	p.queue.mu.Unlock()
	if hello.Purpose == ForUrgent {
		p.wantData()
	}
	if p.peers.cfg.OnHello != nil {
		p.peers.cfg.OnHello(hello)
	}
}

// lost notes that a connection ended or could not be made, and reports whether the last attempt
// failed for the same reason. What waits in a lane is given up when no connection carries the lane.
func (p *peer) lost(data bool, why error) (known bool) {
	p.mu.Lock()
	if data {
		known = !p.data && p.whyData == why.Error()
		p.data, p.whyData = false, why.Error()
	} else {
		known = !p.up && p.why == why.Error()
		p.up, p.hello, p.why = false, Hello{}, why.Error()
		var refused *refusedError
		p.refused = errors.As(why, &refused)
	}
	closeBulk := !p.data && !(p.up && p.hello.Purpose == ForAll)
	p.mu.Unlock()
	if !data {
		p.queue.close(Urgent)
	}
	if closeBulk {
		p.queue.close(Bulk)
	}
	return known
}
