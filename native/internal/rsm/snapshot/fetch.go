package snapshot

import (
	"bytes"
	"errors"
	"sync"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/rsm/frame"
)

const (
	// pieceBytes is how much of a snapshot one frame brings: little enough not to delay others.
	pieceBytes = 128 << 10
	// piecesAhead is how many pieces are asked for before the first of them came.
	piecesAhead = 4
	// resendAfter is the silence after which a piece is asked for again.
	resendAfter = time.Second
	// giveUpAfter is the silence after which the snapshot is given up: the peer that is asked next
	// may have a newer one.
	giveUpAfter = 10 * time.Second
	// RetryPause is how long no other snapshot is fetched after one that failed, for want of
	// room perhaps. It doubles with each that follows, up to maxRetryPause.
	RetryPause    = time.Second
	maxRetryPause = time.Minute
	// fetchQueue bounds the frames that wait for the fetcher; what is lost is asked for again.
	fetchQueue = 16
)

// piece is a frame that offers a snapshot, or brings a piece of it.
type piece struct {
	from   paxos.NodeID
	tag    frame.Tag
	slot   paxos.Slot
	size   int64
	offset int64
	data   []byte // nil for an offer
}

// Fetcher fetches snapshots of peers, in a goroutine of its own. The receiver asks for each piece,
// so that neither the sender nor what lies between ever holds more than a few of them. Nothing that
// came counts before all of it is durable and was read back.
type Fetcher struct {
	files   *Files
	send    Send
	applied func() paxos.Slot
	fetched func(*State)
	in      chan piece
	once    sync.Once

	part       *disk.SnapshotPart // nil if nothing is being fetched
	offer      piece              // that it began with
	received   int64              // up to here all has come
	asked      int64              // up to here all was asked for
	receivedAt time.Time
	askedAt    time.Time

	pause time.Duration // after the last failure; 0 if a snapshot came since
	until time.Time     // when the pause ends
}

// Send gives a frame to a peer. It may be lost on the way.
type Send func(to paxos.NodeID, frame []byte)

// NewFetcher returns a fetcher. applied tells which slot was executed here last: an older snapshot
// is of no use. fetched gets each state that came, when its file is durable.
func NewFetcher(files *Files, send Send, applied func() paxos.Slot, fetched func(*State)) *Fetcher {
	return &Fetcher{files: files, send: send, applied: applied, fetched: fetched,
		in: make(chan piece, fetchQueue)}
}

// Take takes in a frame of kind SnapshotPiece, or loses it if too many wait.
func (f *Fetcher) Take(from paxos.NodeID, in *frame.Frame) {
	p := piece{from: from, tag: in.Tag, slot: in.Snapshot, size: in.Size, offset: in.Offset}
	if len(in.Body) > 0 {
		p.data = bytes.Clone(in.Body)
	}
	select {
	case f.in <- p:
	default:
	}
}

// Close ends Run.
func (f *Fetcher) Close() { f.once.Do(func() { close(f.in) }) }

// Run fetches until Close.
func (f *Fetcher) Run() {
	tick := time.NewTicker(resendAfter / 4)
	defer tick.Stop()
	for {
		select {
		case p, open := <-f.in:
			if !open {
				f.drop()
				return
			}
			if p.data == nil {
				f.onOffer(p)
			} else {
				f.onPiece(p)
			}
		case <-tick.C:
			f.checkTimeouts()
		}
	}
}

// onOffer begins to fetch what is offered, unless something is being fetched. A node that is behind
// is offered a snapshot several times a second.
func (f *Fetcher) onOffer(p piece) {
	if f.part != nil || p.size <= 0 || p.slot <= f.files.Newest() || f.applied() >= p.slot ||
		time.Now().Before(f.until) {
		return
	}
	var part *disk.SnapshotPart
	err := error(disk.ErrNoRoom)
	// To find that out by filling the disk would harm others.
	if free, known := f.files.files.Free(); !known || free > p.size {
		part, err = f.files.files.Receive(uint64(p.slot))
	}
	if err != nil {
		f.fail("a snapshot of a peer cannot be stored", p.from, err)
		return
	}
	f.part, f.offer, f.received, f.asked = part, p, 0, 0
	f.receivedAt = time.Now()
	f.ask()
}

// ask asks for the pieces that may be under way.
func (f *Fetcher) ask() {
	f.askedAt = time.Now()
	end := min(f.offer.size, f.received+piecesAhead*pieceBytes)
	for ; f.asked < end; f.asked += pieceBytes {
		f.send(f.offer.from, frame.AppendFetchSnapshot(nil, f.offer.tag, f.offer.slot, f.asked))
	}
}

// onPiece takes in a piece. Those of one connection come in order; any other is asked for again.
func (f *Fetcher) onPiece(p piece) {
	if f.part == nil || p.from != f.offer.from || p.slot != f.offer.slot ||
		p.size != f.offer.size || p.offset != f.received || int64(len(p.data)) > p.size-p.offset {
		return
	}
	if _, err := f.part.WriteAt(p.data, p.offset); err != nil {
		f.fail("a snapshot of a peer cannot be stored", p.from, err)
		return
	}
	f.received += int64(len(p.data))
	f.receivedAt = time.Now()
	if f.received < f.offer.size {
		f.ask()
		return
	}
	if err := f.finish(); err != nil {
		f.fail("a snapshot of a peer is of no use", p.from, err)
		return
	}
	f.pause = 0
}

// fail gives up what is being fetched, and begins a pause.
func (f *Fetcher) fail(what string, from paxos.NodeID, err error) {
	f.drop()
	// Peers go on offering several times a second: without a pause a full disk would be filled and
	// emptied all the time.
	f.pause = min(max(2*f.pause, RetryPause), maxRetryPause)
	f.until = time.Now().Add(f.pause)
	f.files.logger.Error(what, "from", from, "err", err, "again in", f.pause)
}

var errSilent = errors.New("nothing came for too long")

// checkTimeouts asks again for what was lost, or gives up.
func (f *Fetcher) checkTimeouts() {
	switch {
	case f.part == nil:
	case time.Since(f.receivedAt) > giveUpAfter:
		f.fail("a snapshot of a peer did not come", f.offer.from, errSilent)
	case time.Since(f.receivedAt) > resendAfter && time.Since(f.askedAt) > resendAfter:
		f.asked = f.received // what was under way is lost, or will be passed over as a repetition
		f.ask()
	}
}

// finish reads the whole file back, makes it durable, and hands the state over.
func (f *Fetcher) finish() error {
	r, err := f.part.Open()
	if err != nil {
		return err
	}
	s, err := f.files.check(r, uint64(f.offer.slot))
	if err = errors.Join(err, r.Close()); err != nil {
		return err
	}
	err, f.part = f.files.commit(f.offer.slot, f.part.Commit), nil
	if err != nil {
		return err
	}
	f.fetched(s)
	return nil
}

// drop gives up what is being fetched.
func (f *Fetcher) drop() {
	if f.part != nil {
		_ = f.part.Abort() // the file is overwritten by the next one
		f.part = nil
	}
}
