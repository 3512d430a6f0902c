package bolt

import (
	"encoding/binary"
	"hash/fnv"
)

var littleEndian = binary.LittleEndian

const (
	pageBytes         = 4096 // page size of the files that this package writes
	pageHeaderBytes   = 16
	pageElementBytes  = 16
	bucketHeaderBytes = 16

	branchPageKind   = 1
	leafPageKind     = 2
	metaPageKind     = 4
	freeListPageKind = 16

	bucketLeafFlag = 1

	metaMagic   = 0xED0CDAED
	metaVersion = 2
	metaBytes   = 64 // checksum included
)

// fileMeta is the content of a meta page, which describes the file.
type fileMeta struct {
	pageBytes    uint32
	rootPage     uint64 // root page of the bucket that contains all other buckets
	freeListPage uint64 // page that holds the free list
	pageCount    uint64 // number of pages in the file
	txID         uint64
}

func (m *fileMeta) appendTo(b []byte) []byte {
	start := len(b)
	for _, n := range [...]uint32{metaMagic, metaVersion, m.pageBytes, 0} {
		b = littleEndian.AppendUint32(b, n)
	}
	for _, n := range [...]uint64{m.rootPage, 0, m.freeListPage, m.pageCount, m.txID} {
		b = littleEndian.AppendUint64(b, n)
	}
	return littleEndian.AppendUint64(b, metaChecksum(b[start:]))
}

// parseMeta decodes the bytes that follow a meta page's header, and reports whether they are valid.
func parseMeta(b []byte) (m fileMeta, ok bool) {
	if len(b) < metaBytes || littleEndian.Uint32(b) != metaMagic ||
		littleEndian.Uint32(b[4:]) != metaVersion ||
		littleEndian.Uint64(b[metaBytes-8:]) != metaChecksum(b[:metaBytes-8]) {
		return m, false
	}
	return fileMeta{
		pageBytes:    littleEndian.Uint32(b[8:]),
		rootPage:     littleEndian.Uint64(b[16:]),
		freeListPage: littleEndian.Uint64(b[32:]),
		pageCount:    littleEndian.Uint64(b[40:]),
		txID:         littleEndian.Uint64(b[48:]),
	}, true
}

func metaChecksum(b []byte) uint64 {
	h := fnv.New64a()
	_, _ = h.Write(b) // writing to a hash never fails
	return h.Sum64()
}

func appendPageHeader(b []byte, number uint64, kind, count uint16, more uint32) []byte {
	b = littleEndian.AppendUint64(b, number)
	b = littleEndian.AppendUint16(b, kind)
	b = littleEndian.AppendUint16(b, count)
	return littleEndian.AppendUint32(b, more)
}
