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
	meta    fileMeta
}

// NewFile lays out a file with the given buckets, which must be sorted by name. It reads all of
// their data once, because the header (the meta pages) at the start of the file depends on
// everything after it.
func NewFile(buckets []Bucket) (*File, error) {
	f := &File{buckets: buckets}
	w := pageWriter{out: io.Discard}
	err := w.writeFile(f)
	f.meta = fileMeta{
		pageBytes:    pageBytes,
		rootPage:     w.rootPage,
		freeListPage: freeListPageNumber,
		pageCount:    w.nextPage,
	}
	return f, err
}

// Bytes returns the size of the file.
func (f *File) Bytes() int64 { return int64(f.meta.pageCount) * pageBytes }

var errBucketsChangedAfterNewFile = errors.New(
	"bolt: the buckets have changed since the file was laid out")

// WriteTo writes the whole file. It holds one page of each level of a tree in memory.
func (f *File) WriteTo(to io.Writer) (int64, error) {
	w := pageWriter{out: to, meta: f.meta}
	err := w.writeFile(f)
	if err == nil && (w.rootPage != f.meta.rootPage || w.nextPage != f.meta.pageCount) {
		err = errBucketsChangedAfterNewFile
	}
	return int64(w.nextPage) * pageBytes, err
}

// freeListPageNumber is the page number of the free list, which follows the two meta pages and is
// always empty.
const freeListPageNumber = 2

// pageWriter writes pages sequentially. It writes each page before its parent, so that the parent
// can refer to the child's page number.
type pageWriter struct {
	out      io.Writer
	meta     fileMeta
	nextPage uint64 // number of the next page
	rootPage uint64 // root page of the bucket that contains all other buckets
	buf      []byte
}

func (w *pageWriter) writeFile(f *File) error {
	for range 2 {
		if err := w.writePage(metaPageKind, 0, w.meta.appendTo(nil)); err != nil {
			return err
		}
		w.meta.txID++
	}
	if err := w.writePage(freeListPageKind, 0, nil); err != nil {
		return err
	}

	buckets := treeWriter{pageWriter: w}
	for i := range f.buckets {
		b := &f.buckets[i]
		t := treeWriter{pageWriter: w}
		err := b.Pairs(func(key, value []byte) error { return t.put(0, key, value, 0) })
		if err != nil {
			return err
		}
		root, err := t.finish()
		if err != nil {
			return err
		}

		value := littleEndian.AppendUint64(littleEndian.AppendUint64(nil, root), 0)
		if err := buckets.put(bucketLeafFlag, []byte(b.Name), value, 0); err != nil {
			return err
		}
	}

	var err error
	w.rootPage, err = buckets.finish()
	return err
}

// writePage writes a page, with as many overflow pages as its body needs.
func (w *pageWriter) writePage(kind, count uint16, body []byte) error {
	more := (pageHeaderBytes + len(body) - 1) / pageBytes
	w.buf = appendPageHeader(w.buf[:0], w.nextPage, kind, count, uint32(more))
	w.buf = append(w.buf, body...)
	w.buf = append(w.buf, make([]byte, (more+1)*pageBytes-len(w.buf))...)
	w.nextPage += uint64(more) + 1
	_, err := w.out.Write(w.buf)
	return err
}

// treeWriter writes the pages of one bucket. levels holds the page being filled on each level of
// the tree, starting with the leaves.
type treeWriter struct {
	pageWriter *pageWriter
	levels     []treeLevel
	buf        []byte
	lastKey    []byte // the previous key
}

// treeLevel collects the elements of the next page on one level of a tree.
type treeLevel struct {
	pendingElements []pageElement
	keyValueData    []byte // their keys and values, one after the other
	hasWrittenPage  bool   // a page of this level was written
}

type pageElement struct {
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
	return t.addElement(0,
		pageElement{keyLen: len(key), valueLen: len(value), flags: flags, childPage: below},
		key, value)
}

// addElement adds an element to a level, and writes that level's page first if it is full.
func (t *treeWriter) addElement(at int, e pageElement, key, value []byte) error {
	if at == len(t.levels) {
		t.levels = append(t.levels, treeLevel{})
	}
	l := &t.levels[at]
	bytes := pageHeaderBytes + pageElementBytes*(len(l.pendingElements)+1) + len(l.keyValueData) +
		len(key) + len(value)
	if n := len(l.pendingElements); bytes > pageBytes && n > 0 {
		// bbolt cannot delete from a branch with fewer than two children. Move the last element of
		// a full branch to the next page, so that the next page has at least two.
		if at > 0 {
			n--
		}
		if err := t.flushPage(at, n); err != nil {
			return err
		}
		l = &t.levels[at]
	}
	l.pendingElements = append(l.pendingElements, e)
	l.keyValueData = append(append(l.keyValueData, key...), value...)
	return nil
}

// flushPage writes the first n elements of a level as a page, and adds that page to the level
// above.
func (t *treeWriter) flushPage(at, n int) error {
	l := &t.levels[at]
	kind := uint16(leafPageKind)
	page := t.pageWriter.nextPage
	if at > 0 {
		kind = branchPageKind
	}

	b := t.buf[:0]
	offset := 0
	for i, e := range l.pendingElements[:n] {
		to := uint32(pageElementBytes*(n-i) + offset) // from the element to its key
		if at > 0 {
			b = littleEndian.AppendUint32(littleEndian.AppendUint32(b, to), uint32(e.keyLen))
			b = littleEndian.AppendUint64(b, e.childPage)
		} else {
			b = littleEndian.AppendUint32(littleEndian.AppendUint32(b, e.flags), to)
			b = littleEndian.AppendUint32(b, uint32(e.keyLen))
			b = littleEndian.AppendUint32(b, uint32(e.valueLen))
		}
		offset += e.keyLen + e.valueLen
	}
	t.buf = append(b, l.keyValueData[:offset]...)

	if err := t.pageWriter.writePage(kind, uint16(n), t.buf); err != nil {
		return err
	}

	var first []byte
	if n > 0 {
		first = append(first, l.keyValueData[:l.pendingElements[0].keyLen]...)
	}
	l.pendingElements = append(l.pendingElements[:0], l.pendingElements[n:]...)
	l.keyValueData = append(l.keyValueData[:0], l.keyValueData[offset:]...)
	l.hasWrittenPage = true
	return t.addElement(at+1, pageElement{keyLen: len(first), childPage: page}, first, nil)
}

// finish writes the remaining pages, and returns the page number of the tree's root.
func (t *treeWriter) finish() (root uint64, err error) {
	if len(t.levels) == 0 {
		t.levels = append(t.levels, treeLevel{}) // an empty bucket has an empty leaf
	}
	for at := 0; ; at++ {
		l := &t.levels[at]
		if at > 0 && !l.hasWrittenPage && len(l.pendingElements) == 1 {
			return l.pendingElements[0].childPage, nil
		}
		if err := t.flushPage(at, len(l.pendingElements)); err != nil {
			return 0, err
		}
	}
}
