// Package disk is a supporting package that implements a node's write-ahead log: an append-only
// stream of opaque records, each with a log sequence number (LSN). Records are made durable in
// batches, with one write call per batch.
//
// To replicate your own state machine, use [github.com/synodlab/synod/native/rsm].
//
// # Assumptions and limits
//
// The package assumes that only one process uses the directory at a time (a lock enforces this),
// that a write the device has reported as durable is never lost, and that a torn write leaves each
// byte with either its old or its new value. Under these assumptions, after a crash at any point,
// [Log.Replay] returns every record that [Log.Sync] acknowledged, in order, possibly followed by
// some records that were appended later, and nothing else.
//
// Some failures are not covered. If the end of the log is lost after it was acknowledged, the
// damage looks exactly like a torn write and the records are cut off, unless a summary (see below)
// shows that they were durable. A disk that acknowledges syncs without performing them can lose the
// affected records.
//
// Records are checked with CRC-32C, which detects accidental damage but not tampering by someone
// who can write to the directory. On Windows, directories are not synced, so a power failure may
// undo the creation or removal of a file; tools can read and create logs there, but nodes do not
// run there.
//
// # Rules of recovery
//
// Any call can fail although every stored byte is intact. This package, and the code that repairs
// its files, therefore follow three rules.
//
//  1. An error is not an absence, and not a presence. If a lookup fails, the directory's listing
//     decides whether the file exists. A replay fails if device errors cover more than one block
//     that could hold the last records, unless the summary is known to describe them all. A single
//     such block counts as lost only if it fails again.
//  2. Keep the old copy until a better one is durable. A snapshot that could not be read keeps its
//     name until one of the same or a later slot is durable, because the next start may read it.
//  3. Never overwrite another disk. While DISK is intact and names another disk, or belongs to
//     another user, an open log treats its directory as vanished (see [Log.CheckDirectory]). Stray
//     segments and snapshots without such a DISK are set aside.
//
// # The directory
//
//	LOCK          locked, like the directory itself, while a Log is open; holds the process ID
//	DISK          the manifest: the version of all these formats, the disk ID, and the first and
//	              last segment that must exist (text, replaced atomically)
//	log-00000001  the segments, numbered without gaps
//	SUMMARY-1, -2 two copies of the summary; a log from release 0.3 or earlier has none yet
//	damaged-…     damaged files that have been replaced
//	foreign-…     files that belong elsewhere; they are never deleted
//	next          a segment that is being prepared; it is ignored until it is renamed
//	spare         a released segment whose blocks will be reused
//	ballast       a few blocks that are freed when the disk is too full to write a small file
//	snap-…        complete, durable snapshots; snapshot.new and snapshot.part are unfinished
//
// Any other file belongs to the caller. [Log.WriteFile] replaces small files atomically, in the
// same way as DISK. Before Open creates a log in a directory of the operating system, it sets aside
// any file that it finds under one of the names that a node uses.
//
// The disk ID is 128 random bits, generated when the directory is created and made durable before
// any record. A wiped disk therefore comes back as a different disk (`synod run B-11`), and a
// directory that has lost a file is reported as damaged instead of being mistaken for a new one.
//
// # Segments
//
// Integers are little-endian. A segment file is preallocated and never grows: a new file reserves
// its blocks, and a released file reuses the blocks it already has. In a new file, small batches
// also write some zeros ahead of themselves. Large batches do not, because every byte would then be
// written twice.
//
//	offset      bytes  header
//	0           8      "synodlg1"
//	8           16     disk ID
//	24          8      segment number
//	32          8      LSN of the segment's first record
//	40          8      file size
//	48          4      salt: the initial value of each record's CRC
//	52          4      length of the header record
//	56          …      header record, supplied by the caller (Options.Header)
//	56+…        4      CRC-32C of all preceding bytes
//	            …      zeros up to a multiple of 4096
//
//	offset      bytes  record
//	0           4      CRC-32C of the remaining fields, starting from the salt
//	4           4      length n of the record, at least 1
//	8           8      LSN, one more than that of the previous record
//	16          4      index of the record in its batch, starting at 0
//	20          n      the record
//
// The header record repeats the state that must survive when older segments are released: the
// node's identity, incarnation, promise and configurations (`synod run B-05`). The header is
// durable, under the file's final name, before the first record is appended.
//
// The salt is chosen at random for each use of a file. Neither a stale block in a recycled segment
// nor a client's value that imitates a record can therefore pass as a record.
//
// # The tail
//
// A batch is written only after all earlier batches are durable. A valid record with LSN y and
// index i therefore proves that every record below y-i was acknowledged. When the chain of records
// breaks in the last segment, replay searches for such a proof. If a later record shows that the
// missing record was acknowledged, the log is damaged, and is refused with an error that gives the
// file and offset. Otherwise the break is the torn tail of the last batch. The tail is cut off, and
// the rest of that batch is durably overwritten with zeros before anything is appended (`synod run
// B-07`). In any earlier segment, every break is damage. [Log.ReplayWithGaps] lets the caller
// decide whether it can do without the lost records.
//
// A batch starts in the block in which the previous batch ended, and rewrites that block. The bytes
// that were already durable are written again unchanged, so a torn write cannot harm them.
//
// # Summaries
//
// A later record cannot prove anything about the last block, which may hold dozens of batches. The
// log therefore stores its durable position in two more places, each time with the caller's
// description of the records (see [Log.WriteSummary] and [Log.SetTrailer]). A position is stored
// only after it is durable, so a power failure never looks like damage.
//
// The summary files are overwritten in place, one after the other, whenever the caller asks, in
// [Log.Release], and before the first record of each new segment. They also repeat what is needed
// to read a segment whose header is lost.
//
//	offset      bytes  summary file
//	0           8      "synodsu1"
//	8           16     disk ID
//	24          8      number of this version of the file
//	32          8      LSN of the last record that it describes
//	40          8      number of the oldest segment
//	48          4      number of segments
//	52          4      length of the caller's data
//	56          …      for each segment: first LSN (8), size (8), first offset (8), salt (4)
//	            …      the caller's data
//	            4      CRC-32C of all preceding bytes
//
// A trailer describes the earlier batches. It occupies the block after the last block of a batch,
// and is part of the same write, so it costs no additional sync. The additional block can still
// make a single writer about a tenth slower. Later batches overwrite it. One bad block can destroy
// the last records or the trailer, but not both.
//
//	offset      bytes  trailer
//	0           8      "synodtr1"
//	8           4      CRC-32C of the remaining fields, starting from the salt
//	12          4      length n of the caller's data
//	16          8      LSN of the last record that it describes
//	24          n      the caller's data
//
// A segment in which damage was found is never written again, and is set aside when it is released.
//
// # A full disk
//
// If there is not enough free space for the next segment, Append returns [ErrNoRoom]. The log is
// unchanged, and Append may be called again with the same record. On copy-on-write file systems,
// Sync can fail and be retried in the same way. A full disk may also leave DISK without an entry
// for the newest segment, just as a power failure at that point would. [Log.KeepFree] makes the log
// leave space for a snapshot, because no segment can be released without one.
//
// If there is no space to sync the directory after renaming a new segment, the log removes
// that segment again. If the removal cannot be synced either, the log fails with [ErrDead], because
// the segment could return after a power failure and hide any later record.
//
// # Cost
//
// Each sync is one write call, with O_DIRECT|O_DSYNC from aligned buffers. Where those flags are
// not supported, it is one pwrite and one fdatasync. Append and Sync allocate only to start a new
// segment, once every 64 MiB.
//
// Snapshots are written in steps of at most 2 MiB. On Linux, the blocks of a removed file are freed
// in the background in steps of 4 MiB, unless free space is low. A sync of the log therefore waits
// for one such step, not for a whole file.
package disk
