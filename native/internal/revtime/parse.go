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

	for _, layout := range []string{"15:04", "15:04:05"} {
		if clock, err := time.Parse(layout, text); err == nil {
			hour, minute, second := clock.Clock()
			year, month, day := now.Date()
			t := time.Date(year, month, day, hour, minute, second, 0, now.Location())
			if t.After(now) {
				t = t.AddDate(0, 0, -1)
			}
			return t, nil
		}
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
