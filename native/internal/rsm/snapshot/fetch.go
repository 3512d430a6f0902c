package snapshot

import (
	"bytes"
	"errors"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/frame"
)

const (
	// pieceBytes is how much of a snapshot one frame brings: little enough not to delay others.
	pieceBytes = 128 << 10
	// MaxPiecesAhead is how many pieces may be asked for before the first of them has come.
	MaxPiecesAhead = base.MaxInFlight / pieceBytes
	// resendAfter is the silence after which a piece is asked for again.
	resendAfter = paxos.Time(time.Second)
	// suspendAfter is the silence after which any other offer is accepted. If the same snapshot is
	// offered again, its transfer resumes, and after giveUpAfter its file is removed.
	suspendAfter = 10 * paxos.Time(time.Second)
	giveUpAfter  = 2 * paxos.Time(time.Minute)
	// RetryPause is how long no other snapshot is fetched after one that failed, for want of
	// room perhaps. It doubles with each that follows, up to maxRetryPause.
	RetryPause    = time.Second
	maxRetryPause = time.Minute
	// fetchQueue bounds the frames that wait for the fetcher; what is lost is asked for again.
	fetchQueue = 2 * MaxPiecesAhead
)

// piece is a frame that offers a snapshot, or brings a piece of it.
type piece struct {
	from    paxos.NodeID
	tag     frame.Tag
	slot    paxos.Slot
	size    int64
	offset  int64
	data    []byte // nil for an offer
	streams bool   // the sender queues as many requests as a Pace allows
}

// Fetcher fetches snapshots of peers. The receiver asks for each piece, so neither the sender nor
// the network ever holds more than a few of them. A snapshot counts only when all of it is durable
// and has been read back.
type Fetcher struct {
	files   *Files
	turn    *base.Turn
	send    Send
	fetched func(*State) error

	job     base.Job
	queue   []piece    // pieces that arrived since the job was started
	checkAt paxos.Time // when the job must look for timeouts

	// The rest belongs to the job while it runs.
	pieces  []piece
	now     paxos.Time
	applied paxos.Slot // a snapshot up to this slot is of no use
	state   *State     // the result

	part       *disk.SnapshotPart // nil if nothing is being fetched
	offer      piece              // the offer that began the transfer
	received   int64              // everything up to this offset has arrived
	asked      int64              // everything up to this offset was asked for
	receivedAt paxos.Time
	askedAt    paxos.Time
	pace       base.Pace
	lacksRoom  bool // the last offer was too large for the disk

	pause time.Duration // after the last failure; 0 if a snapshot arrived since
	until paxos.Time    // when the pause ends
}

// Send gives a frame to a peer, from any goroutine. The frame may be lost on the way.
type Send func(to paxos.NodeID, frame []byte)

// NewFetcher returns a fetcher. The loop calls fetched with each state whose file is durable.
func NewFetcher(files *Files, turn *base.Turn, send Send, fetched func(*State) error) *Fetcher {
	f := &Fetcher{files: files, turn: turn, send: send, fetched: fetched, checkAt: paxos.Never}
	f.job = base.Job{Kind: base.DiskJob, Work: f.work, Done: f.done}
	return f
}

// Take takes in a frame of kind SnapshotPiece, or drops it if too many are waiting. streams
// says that its sender has this version or a later one.
func (f *Fetcher) Take(from paxos.NodeID, in *frame.Frame, streams bool) {
	if len(f.queue) == fetchQueue {
		return
	}
	p := piece{from: from, tag: in.Tag, slot: in.Snapshot, size: in.Size, offset: in.Offset,
		streams: streams}
	if len(in.Body) > 0 {
		p.data = bytes.Clone(in.Body)
	}
	f.queue = append(f.queue, p)
}

// Work starts the job if there is something to do. It ignores offers up to slot applied.
func (f *Fetcher) Work(applied paxos.Slot) {
	if !f.job.Running() && (len(f.queue) > 0 || f.turn.Now >= f.checkAt) {
		f.pieces, f.queue = f.queue, nil
		f.now, f.applied = f.turn.Now, applied
		f.turn.Start(&f.job)
	}
}

func (f *Fetcher) work() {
	for _, p := range f.pieces {
		switch {
		case f.state != nil: // another transfer could remove the file before it is installed
		case p.data == nil:
			f.onOffer(p)
		default:
			f.onPiece(p)
		}
	}
	f.checkTimeouts()
}

func (f *Fetcher) done() error {
	s := f.state
	f.pieces, f.state, f.checkAt = nil, nil, paxos.Never
	if f.part != nil {
		f.checkAt = f.turn.Now + resendAfter/4
	}
	if s == nil {
		return nil
	}
	return f.fetched(s)
}

// Close abandons the transfer. The job must not be running.
func (f *Fetcher) Close() { f.drop() }

// onOffer begins to fetch what is offered, unless something is being fetched. A node that is behind
// is offered a snapshot several times a second.
func (f *Fetcher) onOffer(p piece) {
	switch o := &f.offer; {
	case p.size <= 0 || p.slot <= max(f.files.Inventory().Newest, f.applied) || f.now < f.until:
		return
	case f.part == nil:
	case f.now-f.receivedAt <= suspendAfter:
		return
	case p.from == o.from && p.slot == o.slot && p.size == o.size:
		f.receivedAt = f.now // the peer is back, and checkTimeouts keeps asking it
		return
	default:
		f.drop()
	}
	// To find this out by filling the disk would harm others. Looking costs little, so the pause
	// does not grow, and the node rejoins soon after there is space.
	if free, known := f.files.files.Free(); known && free <= p.size {
		if !f.lacksRoom {
			f.files.cfg.Logger.Error("a snapshot of a peer cannot be stored", "from", p.from,
				"err", disk.ErrNoRoom, "bytes", p.size)
		}
		f.lacksRoom, f.until = true, f.now+paxos.Time(RetryPause)
		return
	}
	part, err := f.files.files.Receive(uint64(p.slot))
	if f.lacksRoom = false; err != nil {
		f.fail("a snapshot of a peer cannot be stored", p.from, err)
		return
	}
	f.part, f.offer, f.received, f.asked = part, p, 0, 0
	f.receivedAt = f.now
	f.ask()
}

// ask requests as many pieces as may be in flight.
func (f *Fetcher) ask() {
	f.askedAt = f.now
	ahead := base.MinInFlight
	if f.offer.streams {
		ahead = f.pace.InFlight()
	}
	end := min(f.offer.size, f.received+int64(ahead))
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
	f.receivedAt = f.now
	f.pace.Arrived(f.now, len(p.data))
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
	f.until = f.now + paxos.Time(f.pause)
	f.files.cfg.Logger.Error(what, "from", from, "err", err, "again in", f.pause)
}

var errSilent = errors.New("nothing came for too long")

// checkTimeouts asks again for what was lost, or gives up.
func (f *Fetcher) checkTimeouts() {
	switch {
	case f.part == nil:
	case f.offer.slot <= f.applied:
		f.drop() // the node has caught up in another way
	case f.now-f.receivedAt > giveUpAfter:
		f.fail("a snapshot of a peer did not come", f.offer.from, errSilent)
	case f.now-f.receivedAt > resendAfter && f.now-f.askedAt > resendAfter:
		f.pace = base.Pace{}
		f.asked = f.received // pieces in flight are lost, or will be ignored as duplicates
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
	f.state = s
	return nil
}

// drop gives up what is being fetched.
func (f *Fetcher) drop() {
	if f.part != nil {
		_ = f.part.Abort() // the file is overwritten by the next one
		f.part = nil
	}
}
