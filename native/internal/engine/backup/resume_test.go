package backup

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/virtualtime"
)

func startOfYear(year int) time.Time { return time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC) }

// microsAt returns the number at which release 0.13 resumed every restore with a correct clock.
func microsAt(now time.Time) int64 { return now.Sub(startOfYear(2020)).Microseconds() }

func slotAt(now time.Time, last, minimum int64) (int64, bool) {
	return resumeAt(now, fineStep, last, minimum)
}

// clocks are the ways to count, with a backup that leads to each.
var clocks = []struct {
	name           string
	resumeAt       func(now time.Time, last, minimum int64) (int64, bool)
	oldest         int64
	stepsPerSecond int64
}{
	{"slots", slotAt, 12, 1_000_000},
	{"revisions", revisionAt, 12, 100_000},
	{"revisions of 15 digits", revisionAt, microsAt(startOfYear(2026)), 1_000_000},
}

func TestRestoresOfAnyDataResumeAboveAllEarlierWrites(t *testing.T) {
	for _, c := range clocks {
		// From 2051, revisions no longer fit in 14 digits.
		for _, year := range []int{2027, 2050, 2052} {
			writesPerSecond := c.stepsPerSecond * 9 / 10
			now := startOfYear(year)
			backups := []int64{c.oldest}
			highest := c.oldest

			// Each round restores the oldest, the newest or some other backup.
			for round := range 40 {
				last := backups[[]int{0, len(backups) - 1, len(backups) / 2}[round%3]]
				next, followsClock := c.resumeAt(now, last, 0)
				require.True(t, followsClock, "%s at %v", c.name, now)
				require.Greater(t, next, highest, "%s at %v", c.name, now)

				runsFor := time.Millisecond << round
				now = now.Add(runsFor)
				highest = next + writesPerSecond*runsFor.Milliseconds()/1000
				backups = append(backups, (next+highest)/2)
			}
		}
	}
}

func TestResumedRevisionIsExactInLuaUntil2051(t *testing.T) {
	for _, year := range []int{1970, 2021, 2027, 2051, 2500} {
		now := startOfYear(year).Add(time.Hour + 70*time.Microsecond)
		// The last of these stores has outrun the clock.
		for _, last := range []int64{12, 1 << 40, 99_000_000_000_000} {
			for _, minimum := range []int64{0, 1_000_000_000} {
				next, _ := revisionAt(now, last, minimum)
				require.Greater(t, next, last+minimum)
				require.Equal(t, fmt.Sprint(next), fmt.Sprintf("%.14g", float64(next)), year)
			}
		}
	}
}

func TestLongRevisionResumesAsInRelease013(t *testing.T) {
	start := startOfYear(2027)
	last := microsAt(start)
	next, _ := revisionAt(start.Add(time.Minute), last, 0)
	require.Equal(t, last+60_000_000, next)

	for _, minimum := range []int64{1_000_000_000, 1 << 40} {
		next, _ = revisionAt(start.Add(time.Minute), last, minimum)
		require.Equal(t, last+minimum+30_000_000, next)
	}
}

func TestResumedNumberIsExactInJavaScriptForACentury(t *testing.T) {
	for _, c := range clocks {
		next, followsClock := c.resumeAt(startOfYear(2150), c.oldest, 0)
		require.True(t, followsClock, c.name)
		require.Less(t, next, int64(1<<52), c.name)

		next, _ = revisionAt(startOfYear(2150), next, MaxMinimum)
		require.Less(t, next, int64(1<<53), c.name)
	}
}

func TestWrongClockStillResumesWellAboveTheBackupAndTheLastRestore(t *testing.T) {
	for _, c := range clocks {
		restored, _ := c.resumeAt(startOfYear(2027), c.oldest, 0)
		for year, last := range map[int]int64{
			1970: c.oldest,
			2020: c.oldest,
			2026: restored,
			2027: restored + 1000,
			2500: c.oldest,
		} {
			now := startOfYear(year).Add(time.Millisecond)
			first, followsClock := c.resumeAt(now, last, 0)
			require.False(t, followsClock, "%s in %d", c.name, year)
			require.InDelta(t, last+blindGap+c.stepsPerSecond*12*3600, first,
				float64(c.stepsPerSecond*12*3600), "%s in %d", c.name, year)
		}

		for _, now := range []time.Time{startOfYear(1970), startOfYear(2026), startOfYear(2500)} {
			first, _ := c.resumeAt(now.Add(time.Hour), restored, 0)
			second, _ := c.resumeAt(now.Add(time.Hour+time.Second), restored, 0)
			require.Equal(t, first+c.stepsPerSecond, second, "%s at %v", c.name, now)
		}
	}
}

func TestMinimumIsKeptAndNeverRepeatsANumber(t *testing.T) {
	const minimum = 1_000_000_000
	start := startOfYear(2027)
	for _, c := range clocks {
		last, followsClock := c.resumeAt(start, c.oldest, minimum)
		require.True(t, followsClock, c.name)

		// This backup is so recent that the minimum decides at first, and the clock only later.
		previous := last
		for elapsed := time.Minute; elapsed < 6*time.Hour; elapsed += time.Minute {
			next, _ := c.resumeAt(start.Add(elapsed), last, minimum)
			require.GreaterOrEqual(t, next, last+minimum, c.name)
			require.GreaterOrEqual(t, next, previous+30*c.stepsPerSecond, c.name)
			previous = next
		}
		_, followsClock = c.resumeAt(start.Add(6*time.Hour), last, minimum)
		require.True(t, followsClock, c.name)
	}
}

func TestDistanceToARevisionOfRelease013ReturnsToItsClock(t *testing.T) {
	restoredAt := startOfYear(2027)
	highest := microsAt(restoredAt) + 5000
	now := restoredAt.Add(time.Second)
	short, _ := revisionAt(restoredAt, 12, 0)

	for _, last := range []int64{12, short} {
		// The manual gives both of these.
		for _, minimum := range []int64{highest - last, 100_000_000_000_000} {
			next, followsClock := revisionAt(now, last, minimum)
			require.True(t, followsClock)
			require.Equal(t, microsAt(now), next)
		}
	}
}

func TestLongDistanceIsCoveredWithoutOvershootingByYears(t *testing.T) {
	const last = 12
	now := startOfYear(2027)
	for minimum := int64(1); minimum <= MaxMinimum; minimum += minimum/8 + 1 {
		first, followsClock := revisionAt(now, last, minimum)
		require.Greater(t, first, last+minimum)
		if !followsClock {
			require.Less(t, first, last+minimum+blindGap+dayMicros)
		}

		second, _ := revisionAt(now.Add(time.Second), last, minimum)
		require.Greater(t, second, first)
	}
}

func TestGroupResumesAtTheMicrosecond(t *testing.T) {
	before := microsAt(time.Now())
	slot := resumeSlot(new(base.Config), 12)
	require.GreaterOrEqual(t, slot, before)
	require.LessOrEqual(t, slot, microsAt(time.Now()))
}

func TestRestoreWarnsOnlyOfAWrongClock(t *testing.T) {
	file := backupOf(t, populatedDisk(t, newTextMachine), new(textMachine))
	warns := func(t *testing.T) bool {
		var log strings.Builder
		c := config(newDisk().Mount())
		c.Logger = slog.New(slog.NewTextHandler(&log, nil))
		r, err := NewReader(bytes.NewReader(file))
		require.NoError(t, err)
		require.NoError(t, Restore(t.Context(), c, r))
		return strings.Contains(log.String(), offClockWarning)
	}

	require.False(t, warns(t))
	// Virtual time begins in 2000.
	virtualtime.Test(t, func(t *testing.T) { require.True(t, warns(t)) })
}
