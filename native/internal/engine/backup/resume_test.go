package backup

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/virtualtime"
)

func startOfYear(year int) time.Time { return time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC) }

func TestRestoresOfAnyDataResumeAboveAllEarlierWrites(t *testing.T) {
	const writesPerSecond = 900_000
	now := startOfYear(2027)
	backups := []int64{12}
	highest := backups[0]

	// Each round restores the oldest, the newest or some other backup.
	for round := range 30 {
		last := backups[[]int{0, len(backups) - 1, len(backups) / 2}[round%3]]
		next, followsClock := resumeAt(now, last, 0)
		require.True(t, followsClock)
		require.Greater(t, next, highest)

		runsFor := time.Millisecond << round
		now = now.Add(runsFor)
		highest = next + writesPerSecond*runsFor.Milliseconds()/1000
		backups = append(backups, (next+highest)/2)
	}
}

func TestResumedNumberIsExactInJavaScriptForACentury(t *testing.T) {
	next, followsClock := resumeAt(startOfYear(2150), 12, 0)
	require.True(t, followsClock)
	require.Less(t, next, int64(1<<52))
}

func TestWrongClockStillResumesWellAboveTheBackupAndTheLastRestore(t *testing.T) {
	restored, _ := resumeAt(startOfYear(2027), 12, 0)
	for year, last := range map[int]int64{
		1970: 12,
		2020: 12,
		2026: restored,
		2027: restored + 1000,
		2500: 12,
	} {
		now := startOfYear(year).Add(time.Millisecond)
		first, followsClock := resumeAt(now, last, 0)
		require.False(t, followsClock, year)
		require.GreaterOrEqual(t, first, last+1_000_000_000, year)
		require.Less(t, first, int64(1<<52), year)
	}

	for _, now := range []time.Time{startOfYear(1970), startOfYear(2026), startOfYear(2500)} {
		first, _ := resumeAt(now.Add(time.Hour), restored, 0)
		second, _ := resumeAt(now.Add(time.Hour+time.Second), restored, 0)
		require.Equal(t, first+1_000_000, second, now)
	}
}

func TestMinimumIsKeptAndNeverRepeatsANumber(t *testing.T) {
	const minimum = 1_000_000_000
	start := startOfYear(2027)
	last, followsClock := resumeAt(start, 12, minimum)
	require.True(t, followsClock)

	// This backup is so recent that the minimum decides at first, and the clock only later.
	previous := last
	for elapsed := time.Second; elapsed < time.Hour; elapsed += time.Second {
		next, _ := resumeAt(start.Add(elapsed), last, minimum)
		require.GreaterOrEqual(t, next, last+minimum)
		require.GreaterOrEqual(t, next, previous+500_000)
		previous = next
	}
	_, followsClock = resumeAt(start.Add(time.Hour), last, minimum)
	require.True(t, followsClock)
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
