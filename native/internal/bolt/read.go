package bolt

import (
	"bytes"
	"errors"
	"fmt"
	"io"
)

// maxOverflowPageBytes limits the size of a page with its overflow pages. No etcd value comes close
// to it.
const maxOverflowPageBytes = 256 << 20

// maxTreeDepth limits the depth of a tree. Valid trees have about a tenth of this depth.
const maxTreeDepth = 40

// ErrNotBolt reports that a file is not a bbolt database.
var ErrNotBolt = errors.New("bolt: not a bbolt database: neither meta page is valid")

// DB is a database file opened for reading. Its methods terminate on any input, return an error for
// invalid data, and use memory in proportion to one page.
type DB struct {
	file      io.ReaderAt
	meta      fileMeta
	pageCount uint64 // actual number of pages in the file, regardless of fileMeta.pageCount
}

// Open reads both meta pages of a file, and uses the newer valid one.
func Open(r io.ReaderAt, size int64) (*DB, error) {
	d := &DB{file: r}
	found := false
	var readErr error
	try := func(at int64) {
		b := make([]byte, pageHeaderBytes+metaBytes)
		if _, err := r.ReadAt(b, at); err != nil {
			if err != io.EOF {
				readErr = err
			}
			return
		}

		m, ok := parseMeta(b[pageHeaderBytes:])
		sound := m.pageBytes >= 1024 && m.pageBytes <= 1<<16 && m.pageBytes&(m.pageBytes-1) == 0
		if ok && sound && (!found || m.txID > d.meta.txID) {
			d.meta = m
			found = true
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

	// The unread page may be the newer one, and the other would then lack the last transaction.
	if readErr != nil {
		return nil, readErr
	}
	if !found {
		return nil, ErrNotBolt
	}

	d.pageCount = uint64(size) / uint64(d.meta.pageBytes)
	if d.meta.pageCount > d.pageCount {
		return nil, fmt.Errorf("bolt: the file is truncated: it has %d of %d pages", d.pageCount,
			d.meta.pageCount)
	}
	return d, nil
}

// page is a page in memory, including its overflow pages.
type page struct {
	number       uint64
	kind         uint16
	elementCount int
	data         []byte
}

func (d *DB) damageError(number uint64, what string) error {
	return fmt.Errorf("bolt: the file is damaged: page %d: %s", number, what)
}

// readPage reads a page into buf.
func (d *DB) readPage(number uint64, buf []byte) (page, error) {
	size := uint64(d.meta.pageBytes)
	if number < 2 || number >= d.meta.pageCount {
		return page{}, d.damageError(number, "there is no such page")
	}

	buf = append(buf[:0], make([]byte, size)...)
	if _, err := d.file.ReadAt(buf, int64(number*size)); err != nil {
		return page{}, err
	}

	more := uint64(littleEndian.Uint32(buf[12:]))
	if more >= d.meta.pageCount-number || (more+1)*size > maxOverflowPageBytes {
		return page{}, d.damageError(number, "it extends past the end of the file, or is too large")
	}
	if more > 0 {
		buf = append(buf, make([]byte, more*size)...)
		if _, err := d.file.ReadAt(buf[size:], int64((number+1)*size)); err != nil {
			return page{}, err
		}
	}

	p := page{
		number:       littleEndian.Uint64(buf),
		kind:         littleEndian.Uint16(buf[8:]),
		elementCount: int(littleEndian.Uint16(buf[10:])),
		data:         buf,
	}
	if p.number != number {
		return page{}, d.damageError(number, "its header has a different page number")
	}
	return p, d.checkPage(&p)
}

func (d *DB) checkPage(p *page) error {
	if p.kind != leafPageKind && p.kind != branchPageKind {
		return d.damageError(p.number, "it is neither branch nor leaf")
	}
	if pageHeaderBytes+pageElementBytes*p.elementCount > len(p.data) {
		return d.damageError(p.number, "its elements do not fit into it")
	}
	return nil
}

func (p *page) elementAt(i int) []byte {
	return p.data[pageHeaderBytes+pageElementBytes*i:][:pageElementBytes]
}

// keyValueAt returns the i-th key-value pair of a leaf page, and the offset at which the pair ends.
// It returns a nil key if the pair is invalid. The argument from is the offset at which the
// previous pair ends. Pairs must not overlap, or a small file could expand to any amount of data.
func (p *page) keyValueAt(i, from int) (flags uint32, key, value []byte, end int) {
	e := p.elementAt(i)
	field := func(at int) uint64 { return uint64(littleEndian.Uint32(e[at:])) }
	at := field(4)
	k := field(8)
	v := field(12)
	start := uint64(pageHeaderBytes+pageElementBytes*i) + at
	if k == 0 || start < uint64(max(from, pageHeaderBytes+pageElementBytes*p.elementCount)) ||
		start+k+v > uint64(len(p.data)) {
		return 0, nil, nil, 0
	}
	b := p.data[start : start+k+v : start+k+v]
	return littleEndian.Uint32(e), b[:k:k], b[k:], int(start + k + v)
}

// treeWalker visits the pairs of one tree.
type treeWalker struct {
	db          *DB
	visit       func(flags uint32, key, value []byte) error
	pageBuffers [maxTreeDepth][]byte
	pagesLeft   uint64 // how many more pages may be visited; this stops cycles in a damaged tree
	lastKey     []byte // the previous key
}

func (w *treeWalker) walkSubtree(number uint64, depth int) error {
	if depth == maxTreeDepth {
		return w.db.damageError(number, "the tree contains a cycle")
	}
	p, err := w.db.readPage(number, w.pageBuffers[depth])
	if err != nil {
		return err
	}
	w.pageBuffers[depth] = p.data
	pages := uint64(len(p.data)) / uint64(w.db.meta.pageBytes)
	if pages > w.pagesLeft {
		return w.db.damageError(number, "the tree contains a cycle")
	}
	w.pagesLeft -= pages
	if p.kind == leafPageKind {
		return w.walkLeaf(&p)
	}
	for i := range p.elementCount {
		if err := w.walkSubtree(littleEndian.Uint64(p.elementAt(i)[8:]), depth+1); err != nil {
			return err
		}
	}
	return nil
}

func (w *treeWalker) walkLeaf(p *page) error {
	end := 0
	for i := range p.elementCount {
		flags, key, value, to := p.keyValueAt(i, end)
		end = to
		if key == nil {
			return w.db.damageError(p.number, "a key-value pair is out of bounds")
		}
		if w.lastKey != nil && bytes.Compare(key, w.lastKey) <= 0 {
			return w.db.damageError(p.number, "its keys are out of order")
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
	w := treeWalker{
		db:        d,
		pagesLeft: d.meta.pageCount,
		visit: func(flags uint32, key, value []byte) error {
			if flags&bucketLeafFlag != 0 && string(key) == bucket {
				found = append([]byte{}, value...)
			}
			return nil
		},
	}
	err = w.walkSubtree(d.meta.rootPage, 0)
	if err == nil && found != nil && len(found) < bucketHeaderBytes {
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
	w := treeWalker{
		db:        d,
		pagesLeft: d.meta.pageCount,
		visit: func(_ uint32, key, value []byte) error {
			return visit(key, value)
		},
	}
	if root := littleEndian.Uint64(found); root != 0 {
		return w.walkSubtree(root, 0)
	}
	small := found[bucketHeaderBytes:]
	if len(small) < pageHeaderBytes || littleEndian.Uint16(small[8:]) != leafPageKind {
		return fmt.Errorf("bolt: the file is damaged: bucket %q has no valid inline page", bucket)
	}
	p := page{kind: leafPageKind, elementCount: int(littleEndian.Uint16(small[10:])), data: small}
	if err := d.checkPage(&p); err != nil {
		return err
	}
	return w.walkLeaf(&p)
}
