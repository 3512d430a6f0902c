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
// the number comes from a clock that counts faster than the cluster writes.
//
// The number does not follow the clock in these cases:
//
//   - The backup is ahead of the clock, because the clock is slow, or the cluster or an earlier
//     restore went ahead of it. The cluster resumes 1,000,000,000 above the backup, plus up to a
//     day of the clock's steps.
//   - The clock is before 2020 or after 2162. The result is the same.
//   - The minimum is at most 2⁴⁰, and the backup is less than twice that minimum behind the clock.
//     The cluster resumes up to that minimum ahead of the clock. With 1,000,000,000, that is under
//     three hours, and happens only within six hours of the restore that created the backup's
//     cluster.
//   - A larger minimum leads ahead of the clock. The cluster resumes as for a backup whose revision
//     is higher by that minimum.

const (
	// clockEpoch is the start of 2020, in microseconds since 1970. It must never become later, or
	// restores would fall behind those of earlier releases.
	clockEpoch = 1_577_836_800_000_000
	// clockLimit is reached in 2162. Programs in JavaScript can still count on from there.
	clockLimit = 1 << 52

	// These are the steps in which the clock counts, in microseconds.
	fineStep   = 1
	coarseStep = 10
	// maxShortRevision is the highest revision that Lua writes exactly. With coarseStep, the clock
	// reaches it in 2051.
	maxShortRevision = 99_999_999_999_999

	// blindGap is the least distance from the backup if the clock is wrong.
	blindGap  = 1_000_000_000
	dayMicros = int64(24 * time.Hour / time.Microsecond)

	// MaxMinimum is the highest minimum for ResumeRevision. It spans the clock's whole range.
	MaxMinimum = clockLimit
	// maxMargin is the highest minimum that counts as a safety margin, which a script may pass to
	// every restore. A higher one is the distance to a revision that clients have seen.
	maxMargin = 1 << 40
)

// ResumeRevision returns the revision at which a store resumes, if it is restored now from data that
// ends at last. The result is at least last+minimum. If a later restore could resume below it,
// ResumeRevision logs a warning. It uses the fields Env and Logger of c, if they are set.
func ResumeRevision(c *base.Config, last, minimum int64) int64 {
	return resume(c, last, func(now time.Time) (int64, bool) { return revisionAt(now, last, minimum) })
}

// resumeSlot is like ResumeRevision, but for a group of package rsm, which can fill more slots in a
// second than the clock has coarse steps.
func resumeSlot(c *base.Config, last int64) int64 {
	return resume(c, last, func(now time.Time) (int64, bool) { return resumeAt(now, fineStep, last, 0) })
}

// resume applies a rule to the current time, and warns if the result does not follow the clock.
func resume(c *base.Config, last int64, rule func(time.Time) (next int64, followsClock bool)) int64 {
	now := time.Now()
	if c.Env != nil {
		now = c.Env.Now()
	}

	next, followsClock := rule(now)
	if !followsClock && c.Logger != nil {
		c.Logger.Warn(offClockWarning, "clock", now.UTC().Format(time.RFC3339), "backup", last,
			"resumed", next)
	}
	return next
}

const offClockWarning = "the new revision or slot does not follow the clock, so a later restore could resume below it: the clock is wrong, or this or an earlier restore went ahead of it; check the clock, and make a backup of the new cluster"

// revisionAt is resumeAt for a store. It counts in coarse steps as long as that gives at most 14
// digits, because clients in Lua, such as APISIX, round a longer revision and then miss writes.
func revisionAt(now time.Time, last, minimum int64) (next int64, followsClock bool) {
	// A margin overshoots by half the data's age, which after a long jump would be years.
	if minimum > maxMargin {
		last += minimum
		minimum = 0
	}

	next, followsClock = resumeAt(now, coarseStep, last, minimum)
	if next <= maxShortRevision {
		return next, followsClock
	}

	// Longer revisions follow the fine steps, in which release 0.13 counted all of them. Other
	// restores of this data may have done so too, and the coarse steps would fall behind those.
	return resumeAt(now, fineStep, last, minimum)
}

// resumeAt returns the revision or slot at which a cluster resumes, if it is restored now from data
// that ends at last. The result is at least last+minimum. For the same data, it rises with the time
// even if the minimum decides it. If the clock is wrong, it does so for a day at a time.
//
// followsClock is false if the result is not the clock's own number. A later restore of other data
// may then resume below it.
func resumeAt(now time.Time, step, last, minimum int64) (next int64, followsClock bool) {
	micros := now.UnixMicro() - clockEpoch
	clock := micros / step
	gap := clock - last

	// A clock that is behind the data is wrong now, or was wrong at an earlier restore. It still
	// advances, so move it ahead of the data by whole days.
	isPlausible := clock > max(last, blindGap) && micros < clockLimit
	if !isPlausible {
		day := dayMicros / step
		gap = blindGap + (gap%day+day)%day
	}

	// A bare minimum would give two restores of one file the same number.
	next = last + max(gap, minimum+gap/2)
	return next, next == clock
}
