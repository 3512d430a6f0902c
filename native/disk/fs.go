package disk

import "io"

// FS is the directory of one log, reduced to the few operations that the log needs. Tests use it to
// substitute a file system that can crash.
//
// The log calls an FS from one goroutine at a time, except for File.ReadAt, but other goroutines
// write and read snapshots concurrently. An error that wraps syscall.ENOSPC or EDQUOT means that
// the disk is full. An FS may report its free space by implementing Free() (int64, error).
type FS interface {
	// List returns the names of all files, in any order.
	List() ([]string, error)
	// ReadFile returns the contents of a small file. If the file does not exist, the error wraps
	// fs.ErrNotExist.
	ReadFile(name string) ([]byte, error)
	// Open opens an existing segment for reading and writing.
	Open(name string) (File, error)
	// OpenBuffered opens an existing file of any size for reading at any offset.
	OpenBuffered(name string) (File, error)
	// Create creates a file, replacing any file of that name, and preallocates the given number of
	// bytes, which read as zeros. If bytes is 0, the file is empty and grows as it is written.
	Create(name string, bytes int64) (File, error)
	// Rename renames a file, replacing any file with the new name. It is durable after SyncDir.
	Rename(old, new string) error
	// Remove deletes a file. The deletion is durable after SyncDir.
	Remove(name string) error
	// SyncDir makes all earlier calls of Create, Rename and Remove durable.
	SyncDir() error
	// Lock locks the directory until the returned closer is closed or the process exits. If another
	// process holds the lock, the error is a *LockedError.
	Lock() (io.Closer, error)
}

// File is an open file. For segments, all offsets, lengths and buffer addresses are multiples of
// 4096, as O_DIRECT requires.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	// Size returns the length of the file in bytes.
	Size() (int64, error)
	// Sync makes all earlier writes durable. After a failure the file's contents are unknown, so
	// the log never relies on a later Sync for those writes (`synod run B-08`).
	Sync() error
	// Durable reports whether data is durable as soon as WriteAt returns, without a call of Sync.
	Durable() bool
}
