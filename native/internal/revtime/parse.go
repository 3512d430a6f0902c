package revtime

import (
	"fmt"
	"time"
)

// ParseTime reads a time in the past: a duration before now, a time of day, a date with or without
// a time, or RFC 3339. A time of day means the last one up to now. All but RFC 3339 are in the time
// zone of now.
func ParseTime(text string, now time.Time) (time.Time, error) {
	if ago, err := time.ParseDuration(text); err == nil {
		return now.Add(-ago.Abs()), nil
	}

	if t, ok := parseTimeOfDay(text, now); ok {
		return t, nil
	}

	for _, layout := range []string{
		time.RFC3339, time.DateOnly, time.DateTime, "2006-01-02 15:04",
		"2006-01-02T15:04:05", "2006-01-02T15:04",
	} {
		if t, err := time.ParseInLocation(layout, text, now.Location()); err == nil {
			return t, nil
		}
	}
	return time.Time{}, fmt.Errorf(
		"%.40q is not a time; write a duration like 90m, a time like 14:00, or a date like '2027-01-31 14:00'",
		text)
}

// ParseEnd is ParseTime for the end of a period that begins at since. A time of day may also be in
// the next hours, because the period from 13:55 to 14:05 has not ended yet at 14:02.
func ParseEnd(text string, since, now time.Time) (time.Time, error) {
	const lookahead = 12 * time.Hour // a later end is more likely to have been swapped with the start
	if last, ok := parseTimeOfDay(text, now); ok && last.Before(since) {
		now = now.Add(lookahead)
	}
	return ParseTime(text, now)
}

// parseTimeOfDay returns the last time up to now at which the clock showed text.
func parseTimeOfDay(text string, now time.Time) (t time.Time, ok bool) {
	for _, layout := range []string{"15:04", "15:04:05"} {
		if clock, err := time.Parse(layout, text); err == nil {
			hour, minute, second := clock.Clock()
			year, month, day := now.Date()
			t = time.Date(year, month, day, hour, minute, second, 0, now.Location())
			if t.After(now) {
				t = t.AddDate(0, 0, -1)
			}
			return t, true
		}
	}
	return t, false
}
