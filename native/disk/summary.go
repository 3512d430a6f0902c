package disk

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"
	"sync"
)

// A Summary describes the records up to LSN, all of which were durable when it was made. The log
// stores summaries away from those records, so that it notices if they are lost, and the caller can
// tell what they held. See Options.KeepSummary.
type Summary struct {
	LSN  uint64
	Data []byte // the caller's description of the records
}

// The package comment shows the formats of a summary file and of a trailer.
const (
	summaryMagic = "synodsu1"
	trailerMagic = "synodtr1"
	trailerFixed = 24 // bytes before a trailer's data
)

var summaryNames = [2]string{"SUMMARY-1", "SUMMARY-2"}

// summaryFile is the content of one copy of the summary.
type summaryFile struct {
	Summary
	id         ID
	generation uint64 // counts the versions of the file, so that the newer copy is known
	oldest     uint64 // the number of the segment that segments[0] describes
	segments   []segmentInfo
}

// segmentInfo repeats the fields of a segment's header that are needed to read its records.
type segmentInfo struct {
	First      uint64
	Size, Data int64
	Salt       uint32
}

// summaryHead holds the fixed fields of a summary file, in the order in which they are stored.
type summaryHead struct {
	ID                  ID
	Writes, LSN, Oldest uint64
	Places, DataBytes   uint32
}

// summaries is the state of a log's summary files.
type summaries struct {
	mu        sync.Mutex // held while they are read or written; taken after Log.ioMu, before Log.mu
	latest    summaryFile
	firstCopy int  // the copy to write first, because the other is known to be intact
	intact    bool // both copies were written, so a bad one is damage and not a torn write
}

func (f *summaryFile) newest() uint64 { return f.oldest + uint64(len(f.segments)) - 1 }

// infoOf returns the description of a segment. f may be nil.
func (f *summaryFile) infoOf(seq uint64) (p segmentInfo, known bool) {
	if f == nil || seq < f.oldest || seq > f.newest() {
		return p, false
	}
	return f.segments[seq-f.oldest], true
}

// encode returns the file's contents in an aligned buffer of whole blocks.
func (f *summaryFile) encode() []byte {
	le := binary.LittleEndian
	// Append cannot fail, because both types have a fixed size.
	b, _ := binary.Append([]byte(summaryMagic), le, summaryHead{f.id, f.generation, f.LSN, f.oldest,
		uint32(len(f.segments)), uint32(len(f.Data))})
	b, _ = binary.Append(b, le, f.segments)
	b = append(b, f.Data...)
	b = le.AppendUint32(b, crc32.Checksum(b, castagnoli))
	blocks := alignedBuffer(roundUpToBlock(len(b)))
	copy(blocks, b)
	return blocks
}

// parseSummary decodes a summary file. It returns nil if b is not intact or has another version.
func parseSummary(b []byte) *summaryFile {
	le := binary.LittleEndian
	var h summaryHead
	rest, known := bytes.CutPrefix(b, []byte(summaryMagic))
	n, err := binary.Decode(rest, le, &h)
	if !known || err != nil || h.Oldest == 0 || h.Places == 0 {
		return nil
	}
	data := int64(len(summaryMagic)+n) + int64(h.Places)*int64(binary.Size(segmentInfo{}))
	end := data + int64(h.DataBytes)
	if end+4 > int64(len(b)) || le.Uint32(b[end:]) != crc32.Checksum(b[:end], castagnoli) {
		return nil
	}
	f := &summaryFile{Summary{h.LSN, b[data:end:end]}, h.ID, h.Writes, h.Oldest,
		make([]segmentInfo, h.Places)}
	_, _ = binary.Decode(rest[n:], le, f.segments) // the length was checked above
	return f
}

// readSummary returns the newer intact copy of the summary, or nil if there is none. Unless id is
// zero, it ignores the summaries of other disks.
func (l *Log) readSummary(id ID) (newer *summaryFile, err error) {
	var unreadable []error
	for i, name := range summaryNames {
		b, err := readSmallFile(l.fs, name)
		if Missing(err) {
			continue
		}
		if err != nil && !errors.As(err, new(*CorruptError)) {
			return nil, err
		}
		switch f := parseSummary(b); {
		case f == nil:
			unreadable = append(unreadable,
				newCorruptError(name, 0, "not a valid summary of the log"))
		case (id == ID{} || f.id == id) && (newer == nil || f.generation > newer.generation):
			newer, l.summaries.latest, l.summaries.firstCopy = f, *f, 1-i
		}
	}
	// A power failure can tear one copy, but the other is then intact.
	if newer == nil {
		l.skipDamage(errors.Join(unreadable...))
	}
	return newer, nil
}

// Summaries returns the summary that Open found in its own files, and the newest one that the last
// replay found in a trailer. Each has no Data if there was none.
func (l *Log) Summaries() (file, trailer Summary) {
	l.summaries.mu.Lock()
	defer l.summaries.mu.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.summaries.latest.Summary, l.foundTrailer
}

// WriteSummary durably replaces the summary. From then on, a log that ends before s.LSN is damaged.
// It may run concurrently with any method except Close, and does not delay Sync. It retains s.Data.
func (l *Log) WriteSummary(s Summary) error {
	l.summaries.mu.Lock()
	defer l.summaries.mu.Unlock()
	l.summaries.latest.Summary = s
	return l.writeSummaries()
}

// writeSummaries writes both copies of the latest summary, together with the current list of
// segments. The caller holds summaries.mu.
func (l *Log) writeSummaries() error {
	k := &l.summaries
	f := &k.latest
	l.mu.Lock()
	f.id, f.generation, f.oldest, f.segments = l.id, f.generation+1, l.segs[0].seq, nil
	for _, s := range l.segs {
		f.segments = append(f.segments, segmentInfo{s.first, s.size, s.dataOffset, s.salt})
	}
	l.mu.Unlock()
	b := f.encode()
	k.intact = false
	for _, i := range [...]int{k.firstCopy, 1 - k.firstCopy} {
		// Overwriting needs no free space and changes no metadata. It fails if the file is missing
		// or lies on bad blocks, and a new file solves both problems.
		if overwrite(l.fs, summaryNames[i], b) == nil {
			continue
		}
		if err := replaceFile(l.fs, summaryNames[i], b); err != nil {
			k.firstCopy = i
			return wrapDiskFull(err)
		}
	}
	k.intact = true
	return nil
}

func overwrite(dir FS, name string, b []byte) error {
	f, err := dir.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(writeDurable(f, b, 0), f.Close())
}

// refreshSummary rewrites the summary after a new segment was started. Without that, damage to the
// segment's header would hide all of its records.
func (l *Log) refreshSummary() {
	l.summaries.mu.Lock()
	defer l.summaries.mu.Unlock()
	if l.summaries.latest.Data != nil {
		_ = l.writeSummaries() // the next WriteSummary tries again, and reports the error
	}
}

// checkSummaries returns a *CorruptError if a copy of the summary is not as it was written.
func (l *Log) checkSummaries() error {
	k := &l.summaries
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.intact {
		return nil
	}
	for _, name := range summaryNames {
		b, err := readSmallFile(l.fs, name)
		if err != nil && !Missing(err) {
			return err
		}
		if f := parseSummary(b); f == nil || f.id != l.id || f.generation != k.latest.generation {
			return newCorruptError(name, 0, "the file has changed since it was written")
		}
	}
	return nil
}

// SetTrailer sets the summary that the following batches carry in their trailers. It copies s.Data,
// and ignores a summary of more than 4,000 bytes. Only the syncing goroutine may call it.
func (l *Log) SetTrailer(s Summary) {
	l.ioMu.Lock()
	defer l.ioMu.Unlock()
	if len(s.Data) <= 4000 {
		l.trailer = Summary{s.LSN, append(l.trailer.Data[:0], s.Data...)}
	}
}

// putTrailer encodes s at the start of a block of zeros.
func putTrailer(block []byte, salt uint32, s Summary) {
	le := binary.LittleEndian
	copy(block, trailerMagic)
	le.PutUint32(block[12:], uint32(len(s.Data)))
	le.PutUint64(block[16:], s.LSN)
	end := trailerFixed + copy(block[trailerFixed:], s.Data)
	le.PutUint32(block[8:], crc32.Update(salt, castagnoli, block[12:end]))
}

// getTrailer decodes the trailer at the start of b. It returns the zero Summary if there is none.
func getTrailer(b []byte, salt uint32) Summary {
	le := binary.LittleEndian
	if len(b) < blockBytes || string(b[:8]) != trailerMagic {
		return Summary{}
	}
	end := trailerFixed + int64(le.Uint32(b[12:]))
	if end > blockBytes || le.Uint32(b[8:]) != crc32.Update(salt, castagnoli, b[12:end]) {
		return Summary{}
	}
	return Summary{le.Uint64(b[16:]), slices.Clone(b[trailerFixed:end])}
}
