package disk

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"
	"sync"

	"github.com/synodlab/synod/native/internal/datafile"
)

// A Summary describes the records up to LSN, all of which were durable when it was made. The log
// stores summaries away from those records, so that it notices if they are lost, and the caller can
// tell what they held.
type Summary struct {
	LSN  uint64
	Data []byte // the caller's description of the records
}

// The package comment shows the formats of a summary file and of a trailer.
const (
	summaryFileMagic   = "synodsu1"
	batchTrailerMagic  = "synodtr1"
	trailerBytes       = blockBytes // the space that must remain in a segment after each batch
	trailerHeaderBytes = 24         // bytes before a trailer's data
)

// logSummaryFile is the content of one copy of the summary.
type logSummaryFile struct {
	Summary
	diskID        ID
	generation    uint64 // counts the versions of the file, so that the newer copy is known
	oldestSegment uint64 // the number of the segment that segments[0] describes
	segments      []segmentInfo
}

// segmentInfo repeats the fields of a segment's header that are needed to read its records.
type segmentInfo struct {
	First      uint64
	Size, Data int64
	Salt       uint32
}

// summaryFileHeader holds the fixed fields of a summary file, in the order in which they are
// stored.
type summaryFileHeader struct {
	ID                  ID
	Writes, LSN, Oldest uint64
	Places, DataBytes   uint32
}

// logSummaryCopies is the state of a log's summary files.
type logSummaryCopies struct {
	mu               sync.Mutex // held during their I/O; taken after Log.ioMu, before Log.mu
	latest           logSummaryFile
	copyToWriteFirst int  // the copy to write first, because the other is known to be intact
	bothWritten      bool // both copies were written, so a bad one is damage and not a torn write
}

func (f *logSummaryFile) newestSegment() uint64 {
	return f.oldestSegment + uint64(len(f.segments)) - 1
}

// lookupSegment returns the description of a segment. f may be nil.
func (f *logSummaryFile) lookupSegment(seq uint64) (p segmentInfo, known bool) {
	if f == nil || seq < f.oldestSegment || seq > f.newestSegment() {
		return p, false
	}
	return f.segments[seq-f.oldestSegment], true
}

// encode returns the file's contents in an aligned buffer of whole blocks.
func (f *logSummaryFile) encode() []byte {
	le := binary.LittleEndian
	// Append cannot fail, because both types have a fixed size.
	b, _ := binary.Append([]byte(summaryFileMagic), le, summaryFileHeader{
		ID:        f.diskID,
		Writes:    f.generation,
		LSN:       f.LSN,
		Oldest:    f.oldestSegment,
		Places:    uint32(len(f.segments)),
		DataBytes: uint32(len(f.Data)),
	})
	b, _ = binary.Append(b, le, f.segments)
	b = append(b, f.Data...)
	b = le.AppendUint32(b, crc32.Checksum(b, crc32cTable))

	blocks := alignedBuffer(roundUpToBlock(len(b)))
	copy(blocks, b)
	return blocks
}

// parseSummaryFile decodes a summary file. It returns nil if b is not intact or has another
// version.
func parseSummaryFile(b []byte) *logSummaryFile {
	le := binary.LittleEndian
	var h summaryFileHeader
	rest, known := bytes.CutPrefix(b, []byte(summaryFileMagic))
	n, err := binary.Decode(rest, le, &h)
	if !known || err != nil || h.Oldest == 0 || h.Places == 0 {
		return nil
	}

	placesBytes := int64(h.Places) * int64(binary.Size(segmentInfo{}))
	data := int64(len(summaryFileMagic)+n) + placesBytes
	end := data + int64(h.DataBytes)
	if end+4 > int64(len(b)) || le.Uint32(b[end:]) != crc32.Checksum(b[:end], crc32cTable) {
		return nil
	}

	f := &logSummaryFile{
		Summary:       Summary{h.LSN, b[data:end:end]},
		diskID:        h.ID,
		generation:    h.Writes,
		oldestSegment: h.Oldest,
		segments:      make([]segmentInfo, h.Places),
	}
	_, _ = binary.Decode(rest[n:], le, f.segments) // the length was checked above
	return f
}

// readSummaryFiles returns the newer intact copy of the summary, or nil if there is none. Unless id
// is zero, it ignores the summaries of other disks.
func (l *Log) readSummaryFiles(id ID) (newer *logSummaryFile, err error) {
	var unreadable []error
	for i, name := range datafile.Summaries {
		b, err := readSmallFile(l.fs, name)
		// A failed lookup of a copy that does not exist is no damage.
		if _, listed := l.knownFiles.Load(name); Missing(err) || !listed {
			continue
		}
		var damage *CorruptError
		if errors.As(err, &damage) {
			l.opt.Logger.Warn("a copy of the log's summary cannot be read", "dir", l.dir,
				"err", damage.Finding())
		} else if err != nil {
			return nil, err
		}

		f := parseSummaryFile(b)
		switch {
		case f == nil:
			unreadable = append(unreadable,
				newCorruptError(name, 0, "not a valid summary of the log"))
		case (id == ID{} || f.diskID == id) && (newer == nil || f.generation > newer.generation):
			newer = f
			l.summaryFiles.latest = *f
			l.summaryFiles.copyToWriteFirst = 1 - i
		}
	}

	// A power failure can tear one copy, but the other is then intact.
	if newer == nil {
		l.recordSkippedDamage(errors.Join(unreadable...))
	}
	return newer, nil
}

// Summaries returns the summary that Open found in its own files, and the newest one that the last
// replay found in a trailer. Each has no Data if there was none.
func (l *Log) Summaries() (file, trailer Summary) {
	l.summaryFiles.mu.Lock()
	defer l.summaryFiles.mu.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.summaryFiles.latest.Summary, l.replayedBatchTrailer
}

// WriteSummary durably replaces the summary. From then on, a log that ends before s.LSN is damaged.
// It may run concurrently with any method except Close, and does not delay Sync. It retains s.Data.
func (l *Log) WriteSummary(s Summary) error {
	l.summaryFiles.mu.Lock()
	defer l.summaryFiles.mu.Unlock()
	l.summaryFiles.latest.Summary = s
	return l.writeSummaryFiles()
}

// writeSummaryFiles writes both copies of the latest summary, together with the current list of
// segments. The caller holds logSummaryCopies.mu.
func (l *Log) writeSummaryFiles() error {
	k := &l.summaryFiles
	f := &k.latest

	l.mu.Lock()
	f.diskID = l.id
	f.generation++
	f.oldestSegment = l.segments[0].seq
	f.segments = nil
	for _, s := range l.segments {
		f.segments = append(f.segments, segmentInfo{s.firstLSN, s.size, s.dataOffset, s.crcSalt})
	}
	l.mu.Unlock()

	b := f.encode()
	k.bothWritten = false
	for _, i := range [...]int{k.copyToWriteFirst, 1 - k.copyToWriteFirst} {
		// Overwriting needs no free space and changes no metadata. It fails if the file is missing
		// or lies on bad blocks, and a new file solves both problems.
		err := overwriteFile(l.fs, datafile.Summaries[i], b)
		// If the whole device fails, a new file would do harm; see probeWithoutMetadata.
		deviceFails := isDeviceError(err) && l.rewriteAnyOf(datafile.Summaries[1-i]) != nil
		if err != nil && !deviceFails {
			err = replaceFile(l.fs, datafile.Summaries[i], b)
		}
		if err != nil {
			k.copyToWriteFirst = i
			return wrapDiskFull(l.noteWriteError(err))
		}
	}
	k.bothWritten = true
	return nil
}

func overwriteFile(dir FS, name string, b []byte) error {
	f, err := dir.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(writeDurable(f, b, 0), f.Close())
}

// refreshSummaryFiles rewrites the summary after the set of segments has changed. Without that,
// damage to a new segment's header would hide all of its records.
func (l *Log) refreshSummaryFiles() {
	l.summaryFiles.mu.Lock()
	defer l.summaryFiles.mu.Unlock()
	if l.summaryFiles.latest.Data != nil {
		_ = l.writeSummaryFiles() // the next WriteSummary tries again, and reports the error
	}
}

// checkSummaryFiles returns a *CorruptError if a copy of the summary is not as it was written.
func (l *Log) checkSummaryFiles() error {
	k := &l.summaryFiles
	k.mu.Lock()
	defer k.mu.Unlock()

	if !k.bothWritten {
		return nil
	}

	for _, name := range datafile.Summaries {
		b, err := readSmallFile(l.fs, name)
		if err != nil && !Missing(err) {
			return err
		}
		f := parseSummaryFile(b)
		if f == nil || f.diskID != l.id || f.generation != k.latest.generation {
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
		l.batchTrailer = Summary{s.LSN, append(l.batchTrailer.Data[:0], s.Data...)}
	}
}

// encodeBatchTrailer encodes s at the start of a block of zeros.
func encodeBatchTrailer(block []byte, salt uint32, s Summary) {
	le := binary.LittleEndian
	copy(block, batchTrailerMagic)
	le.PutUint32(block[12:], uint32(len(s.Data)))
	le.PutUint64(block[16:], s.LSN)
	end := trailerHeaderBytes + copy(block[trailerHeaderBytes:], s.Data)
	le.PutUint32(block[8:], crc32.Update(salt, crc32cTable, block[12:end]))
}

// decodeBatchTrailer decodes the trailer at the start of b. It returns the zero Summary if there is
// none.
func decodeBatchTrailer(b []byte, salt uint32) Summary {
	le := binary.LittleEndian
	if len(b) < blockBytes || string(b[:8]) != batchTrailerMagic {
		return Summary{}
	}

	end := trailerHeaderBytes + int64(le.Uint32(b[12:]))
	if end > blockBytes || le.Uint32(b[8:]) != crc32.Update(salt, crc32cTable, b[12:end]) {
		return Summary{}
	}
	return Summary{le.Uint64(b[16:]), slices.Clone(b[trailerHeaderBytes:end])}
}
