package memfs

import (
	"bytes"
	"iter"
	"slices"
	"syscall"
)

// This file damages files. Each method does nothing if the file does not exist.

// BlockBytes is the size of a block of the device, and of a page of the cache.
const BlockBytes = 4096

// A fileBlockState holds the state of one block of a file. Writing to the block resets it.
type fileBlockState struct {
	lastWrite     *undoRecord // the last write to the block
	corruptedData []byte      // the damaged contents on the device, until the page is evicted
	unreadable    bool        // reads fail once corruptedData is nil
}

// blocksInRange returns the numbers of the blocks that hold n bytes at an offset.
func blocksInRange(at int64, n int) iter.Seq[int64] {
	return func(yield func(int64) bool) {
		for i := at / BlockBytes; n > 0 && i*BlockBytes < at+int64(n); i++ {
			if !yield(i) {
				return
			}
		}
	}
}

// blockContents returns the part of data that is in block i.
func blockContents(data []byte, i int64) []byte {
	size := int64(len(data))
	return data[min(i*BlockBytes, size):min((i+1)*BlockBytes, size)]
}

func (ino *inode) evictCachedPages() {
	for i, b := range ino.blocks {
		if b.corruptedData != nil {
			copy(blockContents(ino.data, i), b.corruptedData)
			b.corruptedData = nil
			ino.blocks[i] = b
		}
	}
}

func (ino *inode) readError(at int64, n int) error {
	for i := range blocksInRange(at, min(n, len(ino.data)-int(at))) {
		if b := ino.blocks[i]; b.unreadable && b.corruptedData == nil {
			return syscall.EIO
		}
	}
	return nil
}

// deviceContents returns a copy of the contents on the device.
func (ino *inode) deviceContents() []byte {
	data := slices.Clone(ino.data)
	for i, b := range ino.blocks {
		copy(blockContents(data, i), b.corruptedData)
	}
	return data
}

// corrupt changes bytes on the device. It skips dirty pages, which are about to be written again.
func (ino *inode) corrupt(at int64, with []byte, unreadable bool) {
	data := ino.deviceContents()
	n := copy(data[min(at, int64(len(data))):], with)
	for i := range blocksInRange(at, n) {
		dirty := slices.ContainsFunc(ino.unsyncedWrites, func(w undoRecord) bool {
			return slices.Contains(slices.Collect(blocksInRange(w.offset, len(w.oldData))), i)
		})
		if b := ino.blocks[i]; !dirty {
			ino.blocks[i] = fileBlockState{
				b.lastWrite,
				blockContents(data, i),
				b.unreadable || unreadable,
			}
		}
	}
}

func (d *Disk) withFile(name string, use func(*inode)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if f := d.files[name]; f != nil {
		use(f)
	}
}

// Edit calls change with a file's contents, so that it can corrupt them in place. The page cache
// does not hide the change.
func (d *Disk) Edit(name string, change func(contents []byte)) {
	d.withFile(name, func(f *inode) { change(f.data) })
}

// Corrupt overwrites bytes of a file on the device, but not in the page cache. The file does not
// grow.
func (d *Disk) Corrupt(name string, at int64, with []byte) {
	d.withFile(name, func(f *inode) { f.corrupt(at, with, false) })
}

// FailReads makes the block at an offset unreadable. Once the page is evicted, every read that
// touches the block fails with EIO, until the block is written again.
func (d *Disk) FailReads(name string, at int64) {
	garbage := bytes.Repeat([]byte{0xee}, BlockBytes)
	d.withFile(name, func(f *inode) { f.corrupt(at-at%BlockBytes, garbage, true) })
}

// DropCache evicts the clean pages of all files.
func (d *Disk) DropCache() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, f := range d.files {
		f.evictCachedPages()
	}
}

// Stored returns the contents that a file would have without the page cache. Unreadable blocks hold
// garbage.
func (d *Disk) Stored(name string) (contents []byte) {
	d.withFile(name, func(f *inode) { contents = f.deviceContents() })
	return contents
}

// LastWrite finds the last write to the block at an offset. It returns the offset and the previous
// contents of the part of that write that starts in this block and has not been overwritten since.
func (d *Disk) LastWrite(name string, at int64) (from int64, old []byte) {
	d.withFile(name, func(f *inode) {
		i := at / BlockBytes
		w := f.blocks[i].lastWrite
		if w == nil {
			return
		}
		from = max(w.offset, i*BlockBytes)
		for f.blocks[i].lastWrite == w {
			i++
		}
		old = w.oldData[from-w.offset : min(i*BlockBytes-w.offset, int64(len(w.oldData)))]
	})
	return from, old
}

// Truncate shortens a file.
func (d *Disk) Truncate(name string, size int64) {
	d.withFile(name, func(f *inode) { f.data = f.data[:min(size, int64(len(f.data)))] })
}

// Replace durably creates or replaces a file. If contents is nil, it removes the file.
func (d *Disk) Replace(name string, contents []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	old := d.files[name]
	f := newInode(slices.Clone(contents))
	for _, files := range append(slices.Clip(d.unsyncedDirStates), d.files) {
		if files[name] != old {
			continue
		}
		files[name] = f
		if contents == nil {
			delete(files, name)
		}
	}
}
