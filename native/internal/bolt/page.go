package bolt

import (
	"encoding/binary"
	"hash/fnv"
)

var le = binary.LittleEndian

const (
	pageBytes   = 4096 // page size of the files that this package writes
	headBytes   = 16
	elemBytes   = 16
	bucketBytes = 16

	branchPage = 1
	leafPage   = 2
	metaPage   = 4
	freePage   = 16

	bucketFlag = 1

	metaMagic   = 0xED0CDAED
	metaVersion = 2
	metaBytes   = 64 // checksum included
)

// meta is the content of a meta page, which describes the file.
type meta struct {
	pageBytes    uint32
	root         uint64 // root page of the bucket that contains all other buckets
	freeListPage uint64 // page that holds the free list
	pages        uint64 // number of pages in the file
	txID         uint64
}

func (m *meta) appendTo(b []byte) []byte {
	start := len(b)
	for _, n := range [...]uint32{metaMagic, metaVersion, m.pageBytes, 0} {
		b = le.AppendUint32(b, n)
	}
	for _, n := range [...]uint64{m.root, 0, m.freeListPage, m.pages, m.txID} {
		b = le.AppendUint64(b, n)
	}
	return le.AppendUint64(b, checksum(b[start:]))
}

// parseMeta decodes the bytes that follow a meta page's header, and reports whether they are valid.
func parseMeta(b []byte) (m meta, ok bool) {
	if len(b) < metaBytes || le.Uint32(b) != metaMagic || le.Uint32(b[4:]) != metaVersion ||
		le.Uint64(b[metaBytes-8:]) != checksum(b[:metaBytes-8]) {
		return m, false
	}
	return meta{pageBytes: le.Uint32(b[8:]), root: le.Uint64(b[16:]),
		freeListPage: le.Uint64(b[32:]),
		pages:        le.Uint64(b[40:]), txID: le.Uint64(b[48:])}, true
}

func checksum(b []byte) uint64 {
	h := fnv.New64a()
	_, _ = h.Write(b) // writing to a hash never fails
	return h.Sum64()
}

func appendHead(b []byte, number uint64, kind, count uint16, more uint32) []byte {
	b = le.AppendUint64(b, number)
	b = le.AppendUint16(b, kind)
	b = le.AppendUint16(b, count)
	return le.AppendUint32(b, more)
}
