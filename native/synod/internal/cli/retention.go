package cli

import (
	"fmt"
	"strconv"
	"time"
)

// These flags of `synod serve` make up a Retention.
const (
	RetentionFlag     = "auto-compaction-retention"
	RetentionModeFlag = "auto-compaction-mode"
)

// These are the values of RetentionModeFlag.
const (
	PeriodicMode = "periodic"
	RevisionMode = "revision"
)

// A Retention says how much history automatic compaction keeps. At most one field is positive. The
// zero value keeps everything.
type Retention struct {
	Period    time.Duration
	Revisions int64
}

// ParseRetention parses the values of RetentionModeFlag and RetentionFlag.
func ParseRetention(mode, value string) (Retention, error) {
	count, notCount := strconv.ParseInt(value, 10, 64)
	switch mode {
	case RevisionMode:
		if notCount != nil || count < 0 {
			return Retention{}, fmt.Errorf(
				"--auto-compaction-retention %q: must be a number of revisions, because --auto-compaction-mode is revision",
				value)
		}
		return Retention{Revisions: count}, nil
	case PeriodicMode:
		const mostHours = 100 * 365 * 24
		period, notTime := time.ParseDuration(value)
		if notCount == nil && count >= 0 && count <= mostHours {
			period = time.Duration(count) * time.Hour
			notTime = nil
		}
		if notTime != nil || (period != 0 && period < time.Second) || period > mostHours*time.Hour {
			return Retention{}, fmt.Errorf(
				"--auto-compaction-retention %q: must be a number of hours, or a duration like 72h of one second or more",
				value)
		}
		return Retention{Period: period}, nil
	}
	return Retention{}, fmt.Errorf("--auto-compaction-mode %q: must be periodic or revision", mode)
}

// Covers reports whether r is certain to keep all the history that other keeps.
func (r Retention) Covers(other Retention) bool {
	keepsAll := Retention{}
	return r == keepsAll ||
		(other != keepsAll && r.Period >= other.Period && r.Revisions >= other.Revisions)
}
