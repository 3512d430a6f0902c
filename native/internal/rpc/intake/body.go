package intake

import (
	"io"
	"time"

	"github.com/synodlab/synod/native/internal/bufpool"
)

const (
	// maxWait is how long a body waits for memory in all. It then competes like any other request.
	maxWait = 2 * time.Second
	// maxPasses is the number of bodies that are read while the others wait. Without them, partial
	// bodies could fill the budget and wait for each other.
	maxPasses = 8
)

// ReadAll reads a request to its end, and completes it. expected is its declared size, or else its
// size limit. mayWait says that a pause in reading delays no other request. After ErrRefused, the
// rest of the body is unread. The caller may pass the result to bufpool.Put.
func (r *Request) ReadAll(body io.Reader, expected int, mayWait bool) ([]byte, error) {
	var patience time.Duration
	if mayWait {
		patience = maxWait
	}

	size := 0
	chunk := make([]byte, 0, min(expected+1, TinyBytes))
	for {
		n, err := body.Read(chunk[len(chunk):cap(chunk)])
		chunk = chunk[:len(chunk)+n]
		size += n

		weight := expected
		if size <= SmallBytes {
			weight = 0 // a body of unknown size may still turn out to be small
		}
		switch {
		case !r.Resize(size, weight), err == io.EOF && !r.Complete():
			return nil, ErrRefused
		case err == io.EOF:
			return r.join(chunk, size), nil
		case err != nil:
			return nil, err
		case len(chunk) < cap(chunk):
			continue
		}

		r.keep(chunk)
		if size > SmallBytes && patience > 0 {
			patience -= r.wait(patience)
		}
		if size < bufpool.MinBytes {
			chunk = make([]byte, 0, size)
		} else {
			chunk = bufpool.Get(min(size, SmallBytes))
		}
	}
}

// keep gives a chunk to the request, so that a refusal frees it even while the reader is blocked.
func (r *Request) keep(chunk []byte) {
	r.account.budget.mu.Lock()
	defer r.account.budget.mu.Unlock()
	if !r.ended {
		r.chunks = append(r.chunks, chunk)
	}
}

// join returns the data of a complete request, whose chunks no other goroutine touches.
func (r *Request) join(last []byte, size int) []byte {
	if len(r.chunks) == 0 {
		return last
	}
	all := bufpool.Get(size)
	for _, chunk := range append(r.chunks, last) {
		all = append(all, chunk...)
		bufpool.Put(chunk)
	}
	r.chunks = nil
	return all
}

// crowded reports whether bodies should wait, which leaves room for the requests that cannot. The
// caller holds mu.
func (b *Budget) crowded() bool { return b.used > b.limit/2 }

// wait waits for at most limit while the budget is crowded, and returns the time that it took.
func (r *Request) wait(limit time.Duration) time.Duration {
	b := r.account.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.crowded() || r.hasPass || r.ended {
		return 0
	}

	if b.relieved == nil {
		b.relieved = make(chan struct{})
	}
	r.noteProgress()
	began := time.Now()
	relieved := b.relieved
	passed := false

	b.mu.Unlock()
	select {
	case b.passes <- struct{}{}:
		passed = true
	case <-relieved:
	case <-time.After(limit):
	}
	b.mu.Lock()

	r.hasPass = passed
	if r.ended {
		r.end() // it was refused meanwhile, and must not keep the pass
	}
	r.noteProgress()
	return time.Since(began)
}
