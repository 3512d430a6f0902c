// Package memfs implements an in-memory data directory that can fail like a real disk. It can fill
// up, stall and be damaged, and a simulated power failure loses or tears unsynced writes.
//
// The disk has a page cache that is large enough for all files. Damage to the device is therefore
// invisible until the page is evicted or the power is cut. As on Linux, a file that is removed or
// replaced remains usable through the handles that are open.
package memfs

import (
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"syscall"

	"github.com/synodlab/synod/native/disk"
)

// Disk is a simulated disk that holds one directory. It is safe for concurrent use.
type Disk struct {
	writeStallMu sync.RWMutex // read-locked by every change, and write-locked by Stall

	mu            sync.Mutex
	capacityBytes int64
	files         directory
	lock          *directoryLock // nil if the directory is not locked
	// unsyncedDirStates holds the state of the directory before each change that is not durable
	// yet, oldest first.
	unsyncedDirStates []directory

	changeFault, readFault passingFault
	callFault              func(Call) bool // see FailCalls
	callErrno              syscall.Errno   // the error of those calls
}

type directory map[string]*inode

type inode struct {
	data []byte // the contents as read through the page cache
	// unsyncedWrites holds the bytes that each write since the last sync replaced, oldest first.
	unsyncedWrites []undoRecord
	// By number; has an entry for each block that was written or damaged.
	blocks map[int64]fileBlockState
}

func newInode(data []byte) *inode { return &inode{data: data, blocks: map[int64]fileBlockState{}} }

type undoRecord struct {
	offset  int64
	oldData []byte // zeros where the file has grown
	oldSize int
}

// New returns an empty disk with the given capacity in bytes.
func New(capacity int64) *Disk { return &Disk{capacityBytes: capacity, files: directory{}} }

// Resize changes the capacity, as if another program took or freed space.
func (d *Disk) Resize(capacity int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.capacityBytes = capacity
}

// Used returns the size of all files.
func (d *Disk) Used() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.usedBytes()
}

func (d *Disk) usedBytes() (bytes int64) {
	for _, f := range d.files {
		bytes += int64(len(f.data))
	}
	return bytes
}

// Stall makes every change block until resume is called. Calling resume again does nothing.
func (d *Disk) Stall() (resume func()) {
	d.writeStallMu.Lock()
	return sync.OnceFunc(d.writeStallMu.Unlock)
}

// Copy returns a disk with the same contents, including what is not durable yet.
func (d *Disk) Copy() *Disk {
	d.mu.Lock()
	defer d.mu.Unlock()
	copies := map[*inode]*inode{}
	copyOf := func(from directory) directory {
		to := directory{}
		for name, f := range from {
			if copies[f] == nil {
				copies[f] = &inode{
					slices.Clone(f.data),
					slices.Clone(f.unsyncedWrites),
					maps.Clone(f.blocks),
				}
			}
			to[name] = copies[f]
		}
		return to
	}
	c := &Disk{capacityBytes: d.capacityBytes, files: copyOf(d.files)}
	for _, earlier := range d.unsyncedDirStates {
		c.unsyncedDirStates = append(c.unsyncedDirStates, copyOf(earlier))
	}
	return c
}

// CutPower simulates a power failure by undoing a random part of the unsynced changes. It rolls the
// directory back to a random earlier state. Each unsynced write is kept, lost, or torn at any byte.
// The page cache is lost. No FS of the disk may be in use.
func (d *Disk) CutPower(random *rand.Rand) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if n := random.IntN(len(d.unsyncedDirStates) + 1); n < len(d.unsyncedDirStates) {
		d.files = d.unsyncedDirStates[n]
	}
	d.unsyncedDirStates = nil
	d.lock = nil
	for _, name := range slices.Sorted(maps.Keys(d.files)) {
		f := d.files[name]
		for _, w := range slices.Backward(f.unsyncedWrites) {
			f.randomlyTearWrite(w, random)
		}
		f.unsyncedWrites = nil
		f.evictCachedPages()
	}
}

// Synced reports whether all changes are durable, so that a power cut would lose nothing.
func (d *Disk) Synced() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, f := range d.files {
		if len(f.unsyncedWrites) > 0 {
			return false
		}
	}
	return len(d.unsyncedDirStates) == 0
}

func (ino *inode) randomlyTearWrite(w undoRecord, random *rand.Rand) {
	if w.offset >= int64(len(ino.data)) {
		return // undoing a later write has already truncated this one away
	}

	written := ino.data[w.offset:min(int(w.offset)+len(w.oldData), len(ino.data))]
	// Most of a write to the log is padding, so a tear is placed among the bytes that have changed.
	lo, hi := 0, len(written)
	for lo < hi && written[lo] == w.oldData[lo] {
		lo++
	}
	for lo < hi && written[hi-1] == w.oldData[hi-1] {
		hi--
	}

	switch random.IntN(4) {
	case 0: // the whole write reached the disk
	case 1: // none of the write reached the disk
		copy(written, w.oldData)
		ino.data = ino.data[:min(w.oldSize, len(ino.data))]
	case 2: // only the start of the write reached the disk
		from := lo + random.IntN(hi-lo+1)
		copy(written[from:], w.oldData[from:])
	default: // a range in the middle of the write is lost
		from := lo + random.IntN(hi-lo+1)
		to := from + random.IntN(hi-from+1)
		copy(written[from:to], w.oldData[from:to])
	}
}

// Names returns the names of all files in order.
func (d *Disk) Names() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Sorted(maps.Keys(d.files))
}

// FS is the disk as one process sees it. It implements disk.FS.
type FS struct {
	disk *Disk

	// These are guarded by the disk's lock.
	processKilled  bool
	mutationCount  int // number of changes so far
	killAtMutation int // number of the change at which the process dies
	onKill         func()

	failedReads, failedChanges int // see Failures
}

// Mount returns a view of the disk for a new simulated process.
func (d *Disk) Mount() *FS { return &FS{disk: d} }

// Kill makes every later change fail without effect, as if the process had died.
func (fsys *FS) Kill() {
	fsys.disk.mu.Lock()
	defer fsys.disk.mu.Unlock()
	fsys.processKilled = true
}

// KillAt kills the process just before its nth change from now, and then calls died, which must not
// use the disk. This lets a process die in the middle of an operation.
func (fsys *FS) KillAt(n int, died func()) {
	fsys.disk.mu.Lock()
	defer fsys.disk.mu.Unlock()
	fsys.killAtMutation = fsys.mutationCount + n
	fsys.onKill = died
}

// Changes returns the number of changes that the process has attempted.
func (fsys *FS) Changes() int {
	fsys.disk.mu.Lock()
	defer fsys.disk.mu.Unlock()
	return fsys.mutationCount
}

// mutateDisk runs f with the disk locked, unless the process is dead.
func (fsys *FS) mutateDisk(c Call, f func(*Disk) error) error {
	d := fsys.disk
	d.writeStallMu.RLock()
	defer d.writeStallMu.RUnlock()
	d.mu.Lock()
	defer d.mu.Unlock()
	fsys.mutationCount++
	if fsys.mutationCount == fsys.killAtMutation && !fsys.processKilled {
		fsys.processKilled = true
		fsys.onKill()
	}
	if fsys.processKilled {
		return syscall.EIO
	}
	if d.changeFault.hits() {
		fsys.failedChanges++
		return failedChangeError{syscall.EIO}
	}
	if d.failsCall(c) {
		fsys.failedChanges++
		return failedChangeError{d.callErrno}
	}
	return f(d)
}

// saveDirForRollback saves the state of the directory before a change, so that CutPower can restore
// it.
func (d *Disk) saveDirForRollback() {
	d.unsyncedDirStates = append(d.unsyncedDirStates, maps.Clone(d.files))
}

// Free returns the free space on the disk in bytes.
func (fsys *FS) Free() (int64, error) {
	fsys.disk.mu.Lock()
	defer fsys.disk.mu.Unlock()
	if err := fsys.callError(Call{Method: "Free"}); err != nil {
		return 0, err
	}
	return max(fsys.disk.capacityBytes-fsys.disk.usedBytes(), 0), nil
}

// List implements disk.FS.
func (fsys *FS) List() ([]string, error) {
	fsys.disk.mu.Lock()
	defer fsys.disk.mu.Unlock()
	if err := fsys.callError(Call{Method: "List"}); err != nil {
		return nil, err
	}
	return slices.Sorted(maps.Keys(fsys.disk.files)), nil
}

// ReadFile implements disk.FS.
func (fsys *FS) ReadFile(name string) ([]byte, error) {
	fsys.disk.mu.Lock()
	defer fsys.disk.mu.Unlock()
	f, err := fsys.lookUp(Call{Method: "ReadFile", File: name})
	if err != nil {
		return nil, err
	}
	if err := fsys.readError(f, 0, len(f.data)); err != nil {
		return nil, err
	}
	return slices.Clone(f.data), nil
}

// lookUp finds the file of a call. As on a real disk, the lookup can fail even if there is no such
// file. The caller holds the disk's mu.
func (fsys *FS) lookUp(c Call) (*inode, error) {
	if err := fsys.callError(c); err != nil {
		return nil, err
	}
	if f := fsys.disk.files[c.File]; f != nil {
		return f, nil
	}
	return nil, fs.ErrNotExist
}

// Open implements disk.FS.
func (fsys *FS) Open(name string) (disk.File, error) {
	return fsys.open(Call{Method: "Open", File: name})
}

// OpenBuffered implements disk.FS.
func (fsys *FS) OpenBuffered(name string) (disk.File, error) {
	return fsys.open(Call{Method: "OpenBuffered", File: name})
}

func (fsys *FS) open(c Call) (disk.File, error) {
	fsys.disk.mu.Lock()
	defer fsys.disk.mu.Unlock()
	f, err := fsys.lookUp(c)
	if err != nil {
		return nil, err
	}
	return fileHandle{fsys, f}, nil
}

// Create implements disk.FS.
func (fsys *FS) Create(name string, bytes int64) (disk.File, error) {
	f := newInode(nil)
	err := fsys.mutateDisk(Call{Method: "Create", File: name}, func(d *Disk) error {
		d.saveDirForRollback()
		delete(d.files, name)
		if bytes > 0 && d.usedBytes()+bytes > d.capacityBytes {
			return syscall.ENOSPC
		}
		f.data = make([]byte, bytes)
		d.files[name] = f
		return nil
	})
	if err != nil {
		return nil, err
	}
	return fileHandle{fsys, f}, nil
}

// Rename implements disk.FS.
func (fsys *FS) Rename(old, new string) error {
	return fsys.mutateDisk(Call{Method: "Rename", File: old}, func(d *Disk) error {
		f := d.files[old]
		if f == nil {
			return fs.ErrNotExist
		}
		d.saveDirForRollback()
		delete(d.files, old)
		d.files[new] = f
		return nil
	})
}

// Remove implements disk.FS.
func (fsys *FS) Remove(name string) error {
	return fsys.mutateDisk(Call{Method: "Remove", File: name}, func(d *Disk) error {
		if d.files[name] == nil {
			return fs.ErrNotExist
		}
		d.saveDirForRollback()
		delete(d.files, name)
		return nil
	})
}

// SyncDir implements disk.FS.
func (fsys *FS) SyncDir() error {
	return fsys.mutateDisk(Call{Method: "SyncDir"}, func(d *Disk) error {
		d.unsyncedDirStates = nil
		return nil
	})
}

// Lock implements disk.FS. The lock ends when the process is killed or the power is cut.
func (fsys *FS) Lock() (io.Closer, error) {
	d := fsys.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := fsys.callError(Call{Method: "Lock"}); err != nil {
		return nil, err
	}
	if d.lock != nil && !d.lock.holder.processKilled {
		return nil, &disk.LockedError{Dir: "the simulated directory"}
	}
	d.lock = &directoryLock{fsys}
	return d.lock, nil
}

type directoryLock struct{ holder *FS }

func (l *directoryLock) Close() error {
	d := l.holder.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.lock == l {
		d.lock = nil
	}
	return l.holder.callError(Call{Method: "Close"})
}

// fileHandle implements disk.File.
type fileHandle struct {
	fileSystem *FS
	*inode
}

func (f fileHandle) ReadAt(b []byte, at int64) (int, error) {
	f.fileSystem.disk.mu.Lock()
	defer f.fileSystem.disk.mu.Unlock()
	if err := f.fileSystem.callError(f.call("ReadAt")); err != nil {
		return 0, err
	}
	if err := f.fileSystem.readError(f.inode, at, len(b)); err != nil {
		return 0, err
	}
	n := copy(b, f.data[min(at, int64(len(f.data))):])
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

func (f fileHandle) WriteAt(b []byte, at int64) (n int, err error) {
	err = f.fileSystem.mutateDisk(f.call("WriteAt"), func(d *Disk) error {
		size := len(f.data)
		end := int(at) + len(b)
		if end > size {
			if d.usedBytes()+int64(end-size) > d.capacityBytes {
				return syscall.ENOSPC
			}
			f.data = append(f.data, make([]byte, end-size)...)
		}
		w := undoRecord{at, slices.Clone(f.data[at:end]), size}
		f.unsyncedWrites = append(f.unsyncedWrites, w)
		for i := range blocksInRange(at, len(b)) {
			f.blocks[i] = fileBlockState{lastWrite: &w}
		}
		n = copy(f.data[at:], b)
		return nil
	})
	return n, err
}

func (f fileHandle) Size() (int64, error) {
	f.fileSystem.disk.mu.Lock()
	defer f.fileSystem.disk.mu.Unlock()
	if err := f.fileSystem.callError(f.call("Size")); err != nil {
		return 0, err
	}
	return int64(len(f.data)), nil
}

func (f fileHandle) Sync() error {
	err := f.fileSystem.mutateDisk(f.call("Sync"), func(*Disk) error {
		f.unsyncedWrites = nil
		return nil
	})
	if _, failed := err.(failedChangeError); failed {
		f.fileSystem.disk.mu.Lock()
		defer f.fileSystem.disk.mu.Unlock()
		f.abandonUnsyncedWrites()
	}
	return err
}

// Evict drops the file's clean pages from the page cache.
func (f fileHandle) Evict() {
	f.fileSystem.disk.mu.Lock()
	defer f.fileSystem.disk.mu.Unlock()
	f.evictCachedPages()
}

func (fileHandle) Durable() bool { return false }

func (f fileHandle) Close() error {
	f.fileSystem.disk.mu.Lock()
	defer f.fileSystem.disk.mu.Unlock()
	return f.fileSystem.callError(f.call("Close"))
}
