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

// Resume returns the revision or slot at which a cluster resumes, if it is restored now from data
// that ends at last. The result is at least last+minimum. If a later restore could resume below it,
// Resume logs a warning. It uses the fields Env and Logger of c, if they are set.
func Resume(c *base.Config, last, minimum int64) int64 {
	now := time.Now()
	if c.Env != nil {
		now = c.Env.Now()
	}

	next, followsClock := resumeAt(now, last, minimum)
	if !followsClock && c.Logger != nil {
		c.Logger.Warn(offClockWarning, "clock", now.UTC().Format(time.RFC3339), "backup", last,
			"resumed", next)
	}
	return next
}

const offClockWarning = "the new revision or slot does not follow the clock, so a later restore could resume below it: the clock is wrong, or this or an earlier restore went ahead of it; check the clock, and make a backup of the new cluster"

// resumeAt returns the revision or slot at which a cluster resumes, if it is restored now from data
// that ends at last. The result is at least last+minimum. For the same data, it rises with the time
// even if the minimum decides it. If the clock is wrong, it does so for a day at a time.
//
// followsClock is false if the result is not the clock's own number. A later restore of other data
// may then resume below it.
func resumeAt(now time.Time, last, minimum int64) (next int64, followsClock bool) {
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
