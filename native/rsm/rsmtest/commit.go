package rsmtest

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"sync/atomic"
)

// This file aims at a Commit that stores the batch and the bookmark in separate steps. Nothing can
// stop the user's code between those steps, so another goroutine copies the files while it runs.

const (
	// observedCommits is the number of commits that each seed observes.
	observedCommits = 24
	// maxImagesPerCommit limits the intermediate states that are checked for each of them.
	maxImagesPerCommit = 4
)

// checkCommits commits the first commands one by one. Whatever the files look like meanwhile, they
// must hold the state that their bookmark names.
func (s *simulation) checkCommits() {
	m := checkedOnDiskMachine{s.openCheckedMachine(false, crashImage{})}
	defer m.close()

	commit := func() { _ = m.Commit(fmt.Append(nil, "rsmtest ", m.appliedCount)) } // it cannot fail
	m.UseVersion(0)
	commit()
	m.sync()

	var betweenCalls, withinCommit []crashImage
	for i, c := range s.appliedCommands[:min(len(s.appliedCommands), observedCommits)] {
		if c.machineVersion != m.version {
			m.UseVersion(c.machineVersion)
		}
		m.apply(c.slot, s.commandsByID[c.id])
		m.appliedCount++
		if i%8 == 0 {
			m.captureCrashImage()
			betweenCalls = append(betweenCalls, m.crashImage)
		}
		for _, files := range observeFiles(m.dir, commit) {
			withinCommit = append(withinCommit, crashImage{files: files})
		}
	}
	_, _ = m.Sync() // it cannot fail, and captures an image

	// The other images come first, so that Commit is not blamed for a bug elsewhere.
	for _, image := range append(betweenCalls, m.crashImage) {
		s.openCheckedMachine(false, image).close()
	}
	if s.failed() {
		return
	}

	for _, image := range withinCommit {
		s.openCheckedMachine(false, image).close()
	}
	if f := s.failure.Load(); f != nil {
		s.failure.Store(&failedCheck{
			f.name,
			"after a crash within Commit, " + f.detail +
				"\nThe seed does not repeat the moment of this crash.",
		})
	}
}

// observeFiles returns the intermediate states of a directory that it sees while f runs. Each was
// read twice with the same result, so a crash could have left it.
func observeFiles(dir string, f func()) (images []dirContents) {
	var returned atomic.Bool
	started := make(chan struct{})
	done := make(chan struct{})
	go func() {
		defer close(done)
		for first, last := true, false; !last; first = false {
			last = returned.Load()
			if files, err := readDirContents(os.DirFS(dir)); err == nil &&
				!slices.ContainsFunc(images, files.equal) {
				images = append(images, files)
			}
			if first {
				close(started)
			}
			last = last || len(images) > maxImagesPerCommit+1
			runtime.Gosched()
		}
	}()

	<-started
	func() {
		defer returned.Store(true) // even if f ends its goroutine
		f()
	}()
	<-done

	if len(images) < 3 {
		return nil
	}
	return images[1 : len(images)-1]
}
