package bolt

import (
	"bytes"
	"errors"
	"fmt"
	"io"
)

// maxSpanBytes limits the size of a page with its overflow pages. No etcd value comes close to it.
const maxSpanBytes = 256 << 20

// maxDepth limits the depth of a tree. Valid trees have about a tenth of this depth.
const maxDepth = 40

// ErrNotBolt reports that a file is not a bbolt database.
var ErrNotBolt = errors.New("bolt: not a bbolt database: neither meta page is valid")

// DB is a database file opened for reading. Its methods terminate on any input, return an error for
// invalid data, and use memory in proportion to one page.
type DB struct {
	r     io.ReaderAt
	meta  meta
	pages uint64 // actual number of pages in the file, regardless of meta.pages
}

// Open reads both meta pages of a file, and uses the newer valid one.
func Open(r io.ReaderAt, size int64) (*DB, error) {
	d := &DB{r: r}
	found := false
	try := func(at int64) {
		b := make([]byte, headBytes+metaBytes)
		if _, err := r.ReadAt(b, at); err != nil {
			return
		}
		m, ok := parseMeta(b[headBytes:])
		sound := m.pageBytes >= 1024 && m.pageBytes <= 1<<16 && m.pageBytes&(m.pageBytes-1) == 0
		if ok && sound && (!found || m.txID > d.meta.txID) {
			d.meta, found = m, true
		}
	}
	try(0)
	if found {
		try(int64(d.meta.pageBytes))
	} else {
		for at := int64(1024); at <= 1<<16; at *= 2 { // the page size is unknown, so try each one
			try(at)
		}
	}
	if !found {
		return nil, ErrNotBolt
	}
	d.pages = uint64(size) / uint64(d.meta.pageBytes)
	if d.meta.pages > d.pages {
		return nil, fmt.Errorf("bolt: the file is truncated: it has %d of %d pages", d.pages,
			d.meta.pages)
	}
	return d, nil
}

// Bytes returns the size of the database according to its meta page.
func (d *DB) Bytes() int64 { return int64(d.meta.pages) * int64(d.meta.pageBytes) }

// page is a page in memory, including its overflow pages.
type page struct {
	number uint64
	kind   uint16
	count  int
	b      []byte
}

func (d *DB) damageError(number uint64, what string) error {
	return fmt.Errorf("bolt: the file is damaged: page %d: %s", number, what)
}

// readPage reads a page into buf.
func (d *DB) readPage(number uint64, buf []byte) (page, error) {
	size := uint64(d.meta.pageBytes)
	if number < 2 || number >= d.meta.pages {
		return page{}, d.damageError(number, "there is no such page")
	}
	buf = append(buf[:0], make([]byte, size)...)
	if _, err := d.r.ReadAt(buf, int64(number*size)); err != nil {
		return page{}, err
	}
	more := uint64(le.Uint32(buf[12:]))
	if more >= d.meta.pages-number || (more+1)*size > maxSpanBytes {
		return page{}, d.damageError(number, "it extends past the end of the file, or is too large")
	}
	if more > 0 {
		buf = append(buf, make([]byte, more*size)...)
		if _, err := d.r.ReadAt(buf[size:], int64((number+1)*size)); err != nil {
			return page{}, err
		}
	}
	p := page{number: le.Uint64(buf), kind: le.Uint16(buf[8:]), count: int(le.Uint16(buf[10:])),
		b: buf}
	if p.number != number {
		return page{}, d.damageError(number, "its header has a different page number")
	}
	return p, d.checkPage(&p)
}

func (d *DB) checkPage(p *page) error {
	if p.kind != leafPage && p.kind != branchPage {
		return d.damageError(p.number, "it is neither branch nor leaf")
	}
	if headBytes+elemBytes*p.count > len(p.b) {
		return d.damageError(p.number, "its elements do not fit into it")
	}
	return nil
}

func (p *page) elem(i int) []byte { return p.b[headBytes+elemBytes*i:][:elemBytes] }

// leaf returns the i-th key-value pair of a leaf page, and the offset at which the pair ends. It
// returns a nil key if the pair is invalid. The argument from is the offset at which the previous
// pair ends. Pairs must not overlap, or a small file could expand to any amount of data.
func (p *page) leaf(i, from int) (flags uint32, key, value []byte, end int) {
	e := p.elem(i)
	at, k, v := uint64(le.Uint32(e[4:])), uint64(le.Uint32(e[8:])), uint64(le.Uint32(e[12:]))
	start := uint64(headBytes+elemBytes*i) + at
	if k == 0 || start < uint64(max(from, headBytes+elemBytes*p.count)) ||
		start+k+v > uint64(len(p.b)) {
		return 0, nil, nil, 0
	}
	b := p.b[start : start+k+v : start+k+v]
	return le.Uint32(e), b[:k:k], b[k:], int(start + k + v)
}

// treeWalker visits the pairs of one tree.
type treeWalker struct {
	d         *DB
	visit     func(flags uint32, key, value []byte) error
	bufs      [maxDepth][]byte
	pagesLeft uint64 // how many more pages may be visited; this stops cycles in a damaged tree
	lastKey   []byte // the previous key
}

func (w *treeWalker) tree(number uint64, depth int) error {
	if depth == maxDepth {
		return w.d.damageError(number, "the tree contains a cycle")
	}
	p, err := w.d.readPage(number, w.bufs[depth])
	if err != nil {
		return err
	}
	w.bufs[depth] = p.b
	pages := uint64(len(p.b)) / uint64(w.d.meta.pageBytes)
	if pages > w.pagesLeft {
		return w.d.damageError(number, "the tree contains a cycle")
	}
	w.pagesLeft -= pages
	if p.kind == leafPage {
		return w.leaf(&p)
	}
	for i := range p.count {
		if err := w.tree(le.Uint64(p.elem(i)[8:]), depth+1); err != nil {
			return err
		}
	}
	return nil
}

func (w *treeWalker) leaf(p *page) error {
	end := 0
	for i := range p.count {
		flags, key, value, to := p.leaf(i, end)
		if end = to; key == nil {
			return w.d.damageError(p.number, "a key-value pair is out of bounds")
		}
		if w.lastKey != nil && bytes.Compare(key, w.lastKey) <= 0 {
			return w.d.damageError(p.number, "its keys are out of order")
		}
		w.lastKey = append(w.lastKey[:0], key...)
		if err := w.visit(flags, key, value); err != nil {
			return err
		}
	}
	return nil
}

// Has reports whether there is a bucket of that name.
func (d *DB) Has(bucket string) (bool, error) {
	b, err := d.findBucket(bucket)
	return b != nil, err
}

// findBucket returns a bucket's entry in the root bucket, or nil if the bucket does not exist.
func (d *DB) findBucket(bucket string) (found []byte, err error) {
	w := treeWalker{d: d, pagesLeft: d.meta.pages,
		visit: func(flags uint32, key, value []byte) error {
			if flags&bucketFlag != 0 && string(key) == bucket {
				found = append([]byte{}, value...)
			}
			return nil
		}}
	err = w.tree(d.meta.root, 0)
	if err == nil && found != nil && len(found) < bucketBytes {
		err = fmt.Errorf("bolt: the file is damaged: bucket %q is truncated", bucket)
	}
	return found, err
}

// Pairs calls visit for each pair of a bucket, in ascending key order. A missing bucket is treated
// as empty. visit must not retain its arguments.
func (d *DB) Pairs(bucket string, visit func(key, value []byte) error) error {
	found, err := d.findBucket(bucket)
	if err != nil || found == nil {
		return err
	}
	w := treeWalker{d: d, pagesLeft: d.meta.pages, visit: func(_ uint32, key, value []byte) error {
		return visit(key, value)
	}}
	if root := le.Uint64(found); root != 0 {
		return w.tree(root, 0)
	}
	small := found[bucketBytes:]
	if len(small) < headBytes || le.Uint16(small[8:]) != leafPage {
		return fmt.Errorf("bolt: the file is damaged: bucket %q has no valid inline page", bucket)
	}
	p := page{kind: leafPage, count: int(le.Uint16(small[10:])), b: small}
	if err := d.checkPage(&p); err != nil {
		return err
	}
	return w.leaf(&p)
}
