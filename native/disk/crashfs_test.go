package disk

import (
	"errors"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"slices"
	"syscall"
)

var errPowerFailure = errors.New("power failed")

const sectorBytes = 512

// crashFS is an in-memory directory that simulates power failures. Each operation that changes
// something is one step. Power fails at step failAtStep: that operation is only partly applied, and
// all later ones fail. crash then returns the directory as the next start would find it.
type crashFS struct {
	direct       bool // writes are durable when they return
	names        map[string]*inode
	durableNames map[string]*inode // what SyncDir made durable
	inodes       []*inode
	dirChanges   []func(map[string]*inode) // directory changes since the last SyncDir, in order

	steps, failAtStep int
	failed            bool
	writes, syncs     int
	syncErr           error // what Sync returns from now on
	fullDirSyncs      int   // how many of the next calls of SyncDir fail for lack of space
	full              bool  // the disk is full, and files can grow only into freed space
	freeBytes         int64 // bytes freed since the disk became full
	copyOnWrite       bool  // overwriting a file also needs new space, as on btrfs
}

// inode is the content of a file.
type inode struct {
	visible []byte // what reads see
	durable []byte // what is durable for certain
	pending []pendingWrite
}

type pendingWrite struct {
	off  int64
	data []byte
}

// discardPending discards the pending writes to [lo, hi), because a durable write has replaced
// them.
func (n *inode) discardPending(lo, hi int64) {
	var left []pendingWrite
	for _, w := range n.pending {
		end := w.off + int64(len(w.data))
		if w.off < lo {
			left = append(left, pendingWrite{w.off, w.data[:min(end, lo)-w.off]})
		}
		if end > hi {
			from := max(w.off, hi)
			left = append(left, pendingWrite{from, w.data[from-w.off:]})
		}
	}
	n.pending = left
}

func newCrashFS(direct bool) *crashFS {
	return &crashFS{direct: direct, names: map[string]*inode{}, durableNames: map[string]*inode{},
		failAtStep: -1}
}

// step counts an operation and reports whether power fails during it.
func (c *crashFS) step() (now bool, err error) {
	if c.failed {
		return false, errPowerFailure
	}
	c.steps++
	if c.steps-1 == c.failAtStep {
		c.failed = true
		return true, nil
	}
	return false, nil
}

// setFull sets whether the disk is full.
func (c *crashFS) setFull(full bool) { c.full, c.freeBytes = full, 0 }

// Free reports the free space, which is large unless the disk is full.
func (c *crashFS) Free() (int64, error) {
	if c.full {
		return c.freeBytes, nil
	}
	return 1 << 40, nil
}

// allocate allocates the given number of bytes, and fails if the disk is too full.
func (c *crashFS) allocate(bytes int64) error {
	if c.full && bytes > c.freeBytes {
		return syscall.ENOSPC
	}
	c.freeBytes -= bytes
	return nil
}

func (c *crashFS) List() ([]string, error) {
	return slices.Sorted(maps.Keys(c.names)), nil
}

func (c *crashFS) ReadFile(name string) ([]byte, error) {
	node, ok := c.names[name]
	if !ok {
		return nil, fs.ErrNotExist
	}
	return slices.Clone(node.visible), nil
}

func (c *crashFS) Open(name string) (File, error) {
	node, ok := c.names[name]
	if !ok {
		return nil, fs.ErrNotExist
	}
	return &crashFile{fs: c, node: node, durable: c.direct}, nil
}

func (c *crashFS) OpenBuffered(name string) (File, error) {
	node, ok := c.names[name]
	if !ok {
		return nil, fs.ErrNotExist
	}
	return &crashFile{fs: c, node: node}, nil
}

func (c *crashFS) Create(name string, bytes int64) (File, error) {
	now, err := c.step()
	if err != nil {
		return nil, err
	}
	if err := c.allocate(bytes); err != nil {
		return nil, err
	}
	node := &inode{visible: make([]byte, bytes), durable: make([]byte, bytes)}
	c.inodes = append(c.inodes, node)
	c.rename(func(names map[string]*inode) { names[name] = node })
	if now {
		return nil, errPowerFailure
	}
	return &crashFile{fs: c, node: node, durable: c.direct && bytes > 0}, nil
}

func (c *crashFS) rename(do func(map[string]*inode)) {
	do(c.names)
	c.dirChanges = append(c.dirChanges, do)
}

func (c *crashFS) Rename(old, new string) error {
	now, err := c.step()
	if err != nil {
		return err
	}
	if _, ok := c.names[old]; !ok {
		return fs.ErrNotExist
	}
	if node := c.names[new]; node != nil {
		c.freeBytes += int64(len(node.visible))
	}
	c.rename(func(names map[string]*inode) {
		names[new] = names[old]
		delete(names, old)
	})
	return powerErrorIf(now)
}

func (c *crashFS) Remove(name string) error {
	now, err := c.step()
	if err != nil {
		return err
	}
	if node := c.names[name]; node != nil {
		c.freeBytes += int64(len(node.visible))
	}
	c.rename(func(names map[string]*inode) { delete(names, name) })
	return powerErrorIf(now)
}

func (c *crashFS) SyncDir() error {
	now, err := c.step()
	if err != nil || now {
		return powerErrorIf(now || err != nil)
	}
	if c.fullDirSyncs > 0 {
		c.fullDirSyncs--
		return syscall.ENOSPC
	}
	c.durableNames = maps.Clone(c.names)
	c.dirChanges = nil
	return nil
}

func (c *crashFS) Lock() (io.Closer, error) { return io.NopCloser(nil), nil }

func powerErrorIf(now bool) error {
	if now {
		return errPowerFailure
	}
	return nil
}

// crash returns the directory as it is after a power failure. The unsynced directory changes
// survive up to some point in their order, and keep chooses which bytes of each unsynced write
// survive.
func (c *crashFS) crash(rng *rand.Rand, keep func(rng *rand.Rand, old, new []byte)) *crashFS {
	next := newCrashFS(c.direct)
	names := maps.Clone(c.durableNames)
	for _, do := range c.dirChanges[:rng.IntN(len(c.dirChanges)+1)] {
		do(names)
	}
	for name, node := range names {
		if node == nil {
			continue
		}
		for _, w := range node.pending {
			node.durable = growTo(node.durable, w.off+int64(len(w.data)))
			keep(rng, node.durable[w.off:w.off+int64(len(w.data))], w.data)
		}
		next.names[name] = &inode{visible: slices.Clone(node.durable),
			durable: slices.Clone(node.durable)}
	}
	next.durableNames = maps.Clone(next.names)
	return next
}

// kill returns the directory as it is after the process was killed. Power did not fail, so all
// writes can be read, but unsynced ones may still be lost later.
func (c *crashFS) kill() *crashFS {
	c.failed, c.failAtStep, c.steps = false, -1, 0
	return c
}

// clone returns a copy of the directory in which all writes are durable.
func (c *crashFS) clone() *crashFS {
	next := newCrashFS(c.direct)
	for name, node := range c.names {
		next.names[name] = &inode{visible: slices.Clone(node.visible),
			durable: slices.Clone(node.visible)}
	}
	next.durableNames = maps.Clone(next.names)
	return next
}

func growTo(b []byte, n int64) []byte {
	if int64(len(b)) >= n {
		return b
	}
	return append(b, make([]byte, n-int64(len(b)))...)
}

// crashFile is an open file of a crashFS.
type crashFile struct {
	fs      *crashFS
	node    *inode
	durable bool
}

func (f *crashFile) ReadAt(b []byte, off int64) (int, error) {
	if off >= int64(len(f.node.visible)) {
		return 0, io.EOF
	}
	n := copy(b, f.node.visible[off:])
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

func (f *crashFile) WriteAt(b []byte, off int64) (int, error) {
	now, err := f.fs.step()
	if err != nil {
		return 0, err
	}
	more := max(off+int64(len(b))-int64(len(f.node.visible)), 0)
	if f.fs.copyOnWrite {
		more = int64(len(b))
	}
	if err := f.fs.allocate(more); err != nil {
		return 0, err
	}
	f.fs.writes++
	f.node.visible = growTo(f.node.visible, off+int64(len(b)))
	copy(f.node.visible[off:], b)
	if f.durable && !now {
		f.node.durable = growTo(f.node.durable, off+int64(len(b)))
		copy(f.node.durable[off:], b)
		f.node.discardPending(off, off+int64(len(b)))
		return len(b), nil
	}
	f.node.pending = append(f.node.pending, pendingWrite{off, slices.Clone(b)})
	return len(b), powerErrorIf(now)
}

func (f *crashFile) Sync() error {
	now, err := f.fs.step()
	if err != nil || now {
		return errPowerFailure
	}
	f.fs.syncs++
	if f.fs.syncErr != nil {
		return f.fs.syncErr
	}
	f.node.durable = slices.Clone(f.node.visible)
	f.node.pending = nil
	return nil
}

func (f *crashFile) Size() (int64, error) { return int64(len(f.node.visible)), nil }
func (f *crashFile) Durable() bool        { return f.durable }
func (f *crashFile) Close() error         { return nil }

// tornWritePatterns lists the ways in which a write can reach the disk when power fails during it.
var tornWritePatterns = map[string]func(rng *rand.Rand, old, new []byte){
	"none":   func(_ *rand.Rand, _, _ []byte) {},
	"all":    func(_ *rand.Rand, old, new []byte) { copy(old, new) },
	"prefix": func(rng *rand.Rand, old, new []byte) { n := rng.IntN(len(new)); copy(old[:n], new) },
	"suffix": func(rng *rand.Rand, old, new []byte) {
		n := rng.IntN(len(new))
		copy(old[n:], new[n:])
	},
	"sectors": func(rng *rand.Rand, old, new []byte) {
		for at := 0; at < len(new); at += sectorBytes {
			end := min(at+sectorBytes, len(new))
			if rng.IntN(2) == 0 {
				copy(old[at:end], new[at:end])
			}
		}
	},
}
