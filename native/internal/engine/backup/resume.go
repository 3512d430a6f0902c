package backup

import (
	"time"

	"github.com/synodlab/synod/native/internal/engine/base"
)

// This file decides the revision or slot at which a restored cluster resumes.
//
// Clients use those numbers as fencing tokens and as the positions of their watches, so the new
// cluster must begin above every number that an earlier one has handed out. A backup cannot know
// those numbers, because the old cluster went on writing, and other restores may have followed. So
// the number comes from the clock, and grows by a million each second, which is faster than any
// cluster writes.

const (
	// clockEpoch is the start of 2020, in microseconds since 1970. It must never become later, or
	// restores would fall behind those of earlier releases.
	clockEpoch = 1_577_836_800_000_000
	// clockLimit is reached in 2162. Programs in JavaScript can still count on from there.
	clockLimit = 1 << 52

	// blindGap is the least distance from the backup if the clock is wrong.
	blindGap = 1_000_000_000
	day      = int64(24 * time.Hour / time.Microsecond)
)

// ResumeAt returns the revision or slot at which a cluster resumes, if it is restored now from data
// that ends at last. The result is at least last+minimum. For the same data, it rises with the time
// even if the minimum decides it. If the clock is wrong, it does so for a day at a time.
//
// followsClock is false if the result is not the clock's own number. A later restore of other data
// may then resume below it.
func ResumeAt(now time.Time, last, minimum int64) (next int64, followsClock bool) {
	clock := now.UnixMicro() - clockEpoch
	gap := clock - last

	// A clock that is behind the data is wrong now, or was wrong at an earlier restore. It still
	// advances, so move it ahead of the data by whole days.
	isPlausible := clock > max(last, blindGap) && clock < clockLimit
	if !isPlausible {
		gap = blindGap + (gap%day+day)%day
	}

	// A bare minimum would give two restores of one file the same number.
	next = last + max(gap, minimum+gap/2)
	return next, next == clock
}

// Now returns the time for ResumeAt. A simulation replaces it through c.Env.
func Now(c *base.Config) time.Time {
	if c.Env == nil {
		return time.Now()
	}
	return c.Env.Now()
}
