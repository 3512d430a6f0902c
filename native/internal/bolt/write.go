package bolt

import (
	"errors"
	"io"
)

// A Bucket supplies the contents of one named bucket. Pairs must call put for each pair, in
// ascending order of nonempty keys, and return any error from put. Pairs is called twice, and must
// produce the same pairs both times. put does not retain its arguments.
type Bucket struct {
	Name  string
	Pairs func(put func(key, value []byte) error) error
}

// A File is a database file, laid out and ready to be written.
type File struct {
	buckets []Bucket // ascending by name
	meta    meta
}

// NewFile lays out a file with the given buckets, which must be sorted by name. It reads all of
// their data once, because the header (the meta pages) at the start of the file depends on
// everything after it.
func NewFile(buckets []Bucket) (*File, error) {
	f := &File{buckets: buckets}
	w := writer{out: io.Discard}
	err := w.writeFile(f)
	f.meta = meta{pageBytes: pageBytes, root: w.root, freeListPage: freeList, pages: w.nextPage}
	return f, err
}

// Bytes returns the size of the file.
func (f *File) Bytes() int64 { return int64(f.meta.pages) * pageBytes }

var errChanged = errors.New("bolt: the buckets have changed since the file was laid out")

// WriteTo writes the whole file. It holds one page of each level of a tree in memory.
func (f *File) WriteTo(to io.Writer) (int64, error) {
	w := writer{out: to, meta: f.meta}
	err := w.writeFile(f)
	if err == nil && (w.root != f.meta.root || w.nextPage != f.meta.pages) {
		err = errChanged
	}
	return int64(w.nextPage) * pageBytes, err
}

// freeList is the page number of the free list, which follows the two meta pages and is always
// empty.
const freeList = 2

// writer writes pages sequentially. It writes each page before its parent, so that the parent can
// refer to the child's page number.
type writer struct {
	out      io.Writer
	meta     meta
	nextPage uint64 // number of the next page
	root     uint64 // root page of the bucket that contains all other buckets
	buf      []byte
}

func (w *writer) writeFile(f *File) error {
	for range 2 {
		if err := w.writePage(metaPage, 0, w.meta.appendTo(nil)); err != nil {
			return err
		}
		w.meta.txID++
	}
	if err := w.writePage(freePage, 0, nil); err != nil {
		return err
	}
	buckets := treeWriter{w: w}
	for i := range f.buckets {
		b := &f.buckets[i]
		t := treeWriter{w: w}
		err := b.Pairs(func(key, value []byte) error { return t.put(0, key, value, 0) })
		if err != nil {
			return err
		}
		root, err := t.finish()
		if err != nil {
			return err
		}
		value := le.AppendUint64(le.AppendUint64(nil, root), 0)
		if err := buckets.put(bucketFlag, []byte(b.Name), value, 0); err != nil {
			return err
		}
	}
	var err error
	w.root, err = buckets.finish()
	return err
}

// writePage writes a page, with as many overflow pages as its body needs.
func (w *writer) writePage(kind, count uint16, body []byte) error {
	more := (headBytes + len(body) - 1) / pageBytes
	w.buf = appendHead(w.buf[:0], w.nextPage, kind, count, uint32(more))
	w.buf = append(w.buf, body...)
	w.buf = append(w.buf, make([]byte, (more+1)*pageBytes-len(w.buf))...)
	w.nextPage += uint64(more) + 1
	_, err := w.out.Write(w.buf)
	return err
}

// treeWriter writes the pages of one bucket. levels holds the page being filled on each level of
// the tree, starting with the leaves.
type treeWriter struct {
	w       *writer
	levels  []level
	buf     []byte
	lastKey []byte // the previous key
}

// level collects the elements of the next page on one level of a tree.
type level struct {
	elems   []elem
	data    []byte // their keys and values, one after the other
	flushed bool   // a page of this level was written
}

type elem struct {
	keyLen, valueLen int // lengths
	flags            uint32
	childPage        uint64 // child page number; only used in a branch
}

var errKeyOrder = errors.New("bolt: the keys of a bucket must be nonempty and in ascending order")

func (t *treeWriter) put(flags uint32, key, value []byte, below uint64) error {
	if string(key) <= string(t.lastKey) {
		return errKeyOrder
	}
	t.lastKey = append(t.lastKey[:0], key...)
	return t.add(0, elem{keyLen: len(key), valueLen: len(value), flags: flags, childPage: below},
		key, value)
}

// add adds an element to a level, and writes that level's page first if it is full.
func (t *treeWriter) add(at int, e elem, key, value []byte) error {
	if at == len(t.levels) {
		t.levels = append(t.levels, level{})
	}
	l := &t.levels[at]
	bytes := headBytes + elemBytes*(len(l.elems)+1) + len(l.data) + len(key) + len(value)
	if n := len(l.elems); bytes > pageBytes && n > 0 {
		// bbolt cannot delete from a branch with fewer than two children. Move the last element of
		// a full branch to the next page, so that the next page has at least two.
		if at > 0 {
			n--
		}
		if err := t.flush(at, n); err != nil {
			return err
		}
		l = &t.levels[at]
	}
	l.elems = append(l.elems, e)
	l.data = append(append(l.data, key...), value...)
	return nil
}

// flush writes the first n elements of a level as a page, and adds that page to the level above.
func (t *treeWriter) flush(at, n int) error {
	l := &t.levels[at]
	kind, page := uint16(leafPage), t.w.nextPage
	if at > 0 {
		kind = branchPage
	}
	b, offset := t.buf[:0], 0
	for i, e := range l.elems[:n] {
		to := uint32(elemBytes*(n-i) + offset) // from the element to its key
		if at > 0 {
			b = le.AppendUint32(le.AppendUint32(b, to), uint32(e.keyLen))
			b = le.AppendUint64(b, e.childPage)
		} else {
			b = le.AppendUint32(le.AppendUint32(b, e.flags), to)
			b = le.AppendUint32(le.AppendUint32(b, uint32(e.keyLen)), uint32(e.valueLen))
		}
		offset += e.keyLen + e.valueLen
	}
	t.buf = append(b, l.data[:offset]...)
	if err := t.w.writePage(kind, uint16(n), t.buf); err != nil {
		return err
	}
	var first []byte
	if n > 0 {
		first = append(first, l.data[:l.elems[0].keyLen]...)
	}
	l.elems = append(l.elems[:0], l.elems[n:]...)
	l.data = append(l.data[:0], l.data[offset:]...)
	l.flushed = true
	return t.add(at+1, elem{keyLen: len(first), childPage: page}, first, nil)
}

// finish writes the remaining pages, and returns the page number of the tree's root.
func (t *treeWriter) finish() (root uint64, err error) {
	if len(t.levels) == 0 {
		t.levels = append(t.levels, level{}) // an empty bucket has an empty leaf
	}
	for at := 0; ; at++ {
		l := &t.levels[at]
		if at > 0 && !l.flushed && len(l.elems) == 1 {
			return l.elems[0].childPage, nil
		}
		if err := t.flush(at, len(l.elems)); err != nil {
			return 0, err
		}
	}
}
