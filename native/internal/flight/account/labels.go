package account

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/synodlab/synod/native/internal/flight/events"
	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/internal/timeline"
)

// This file writes the texts of a timeline.

var namesByKind = map[timeline.Kind]string{
	timeline.Unknown:  "recording missing",
	timeline.Leading:  "leads",
	timeline.Down:     "down",
	timeline.Paused:   "paused",
	timeline.NoLeader: "no working leader",
	timeline.NoQuorum: "no quorum",
	timeline.Slow:     "slow commands",
}

// name says what a band stands for.
func (b *Band) name() string {
	switch {
	case b.Condition != "" && b.Kind == timeline.Unknown:
		return b.Condition + " may last"
	case b.IsRecovery:
		return "waits for its vote"
	case b.IsOfLeader:
		return b.Condition + " at the leader"
	case b.Condition != "" && b.IsHearsay:
		return b.Condition + " according to its peers"
	case b.Condition != "":
		return b.Condition
	case b.IsReplaced:
		return "replaced as the leader, after being silent"
	case b.Kind == timeline.Unheard:
		return "unheard by " + nodesText(b.Peers, 0)
	case b.Kind == timeline.Unknown && b.Node == 0:
		return "state unknown"
	case b.IsHearsay:
		return "seen to lead"
	case b.IsPlanned && b.Kind == timeline.Down:
		return "shut down"
	case b.IsPlanned:
		return "no leader during a hand-over"
	}
	return namesByKind[b.Kind]
}

// poolName names the conditions that share a row.
func poolName(all []*series) string {
	const maxNames = 3
	var names []string
	for _, s := range all[:min(len(all), maxNames)] {
		names = append(names, s.bands[0].Condition)
	}
	if more := len(all) - len(names); more > 0 {
		names = append(names, fmt.Sprintf("%d more", more))
	}
	return "one of " + listText(names)
}

// labelOf describes one band, or several that are merged.
func labelOf(name string, bands []Band, period span) string {
	var total outage
	for _, b := range bands {
		total.to += b.span().length()
		total.mayBeLonger = total.mayBeLonger || b.MayBeLonger
		total.mayBeShorter = total.mayBeShorter || b.MayBeShorter
	}

	length := total.text()
	first := &bands[0]
	switch {
	case len(bands) > 1 && first.Kind == timeline.Leading:
		// Pauses divide a term too, so a count would pass for the number of elections.
		return name + " at times, for " + durationText(total.length()) + " in all"
	case len(bands) > 1 && length == "":
		return fmt.Sprintf("%s %d times", name, len(bands))
	case len(bands) > 1:
		return fmt.Sprintf("%s %d times, for %s in all", name, len(bands), length)
	case first.coversAllOf(period):
		return name + " for the whole period"
	case length == "" || (first.To >= period.to && first.span().length() < minPatience):
		return name // the recordings do not show for how long
	}
	return name + " for " + length
}

func (b *Band) coversAllOf(period span) bool {
	margin := min(minPatience, period.length()/resolution)
	return b.From <= period.from+margin && b.To >= period.to-margin
}

// label returns the text on one band, or on several that are merged.
func (s *series) label(run []Band, period span) string {
	text := labelOf(s.name, run, period)
	last := &run[len(run)-1]
	if last.To >= period.to && last.Kind != timeline.Leading && !last.coversAllOf(period) {
		text += ", until the end"
	}
	return text
}

// caption sums up a series, and says when it begins and ends.
func (s *series) caption(period span) string {
	clock := clockFor(period)
	first := &s.bands[0]
	last := &s.bands[len(s.bands)-1]
	longest := slices.MaxFunc(s.bands, func(a, b Band) int { return byLength(a.span(), b.span()) })

	text := labelOf(s.name, s.bands, period)
	switch {
	case first.coversAllOf(period):
	case last.To >= period.to:
		text += ", from " + clock(first.From) + " until the end"
	case len(s.bands) > 1:
		text += ", from " + clock(first.From) + " to " + clock(last.To)
	default:
		text += ", from " + clock(first.From)
	}

	if length := longest.outage().text(); len(s.bands) > 1 && first.Kind != timeline.Leading && length != "" {
		text += "; the longest is " + length
	}
	if longest.Typical > 0 {
		text += "; they typically take " + durationText(longest.Typical)
	}
	if meaning := meaningOf(first); meaning != "" {
		text += " (" + meaning + ")"
	}
	return text
}

// meaningOf explains a condition with the table's words, which contain no details of any cluster.
func meaningOf(b *Band) string {
	const maxBytes = 80
	k := health.Name(b.Condition).Kind()
	// The leader's own lane explains the copy of its condition.
	if k.Name == "" || b.Kind == timeline.Unknown || b.IsOfLeader || b.IsRecovery {
		return ""
	}

	meaning := k.What
	for _, separator := range []string{";", ",", ":"} {
		if len(meaning) > maxBytes {
			meaning, _, _ = strings.Cut(meaning, separator)
		}
	}
	return string(k.Severity) + ": " + meaning
}

// tickSteps lists the round intervals between the ticks of an axis. Longer ones are powers of two days.
var tickSteps = []time.Duration{
	100 * time.Millisecond, 200 * time.Millisecond, 500 * time.Millisecond,
	time.Second, 2 * time.Second, 5 * time.Second, 10 * time.Second, 15 * time.Second, 30 * time.Second,
	time.Minute, 2 * time.Minute, 5 * time.Minute, 10 * time.Minute, 15 * time.Minute, 30 * time.Minute,
	time.Hour, 2 * time.Hour, 3 * time.Hour, 6 * time.Hour, 12 * time.Hour, 24 * time.Hour,
}

// ticksOf returns a few round times of day within a period.
func ticksOf(period span) []timeline.Tick {
	const maxIntervals = 5
	var step Time
	for i := 0; step == 0 || period.length() > maxIntervals*step; i++ {
		if i < len(tickSteps) {
			step = events.TimeOf(tickSteps[i])
		} else {
			step *= 2
		}
	}

	layout := time.TimeOnly
	switch {
	case step < events.Second:
		layout = "15:04:05.0"
	case step.Duration() >= time.Hour && !isWithinOneDay(period):
		layout = "Jan 2 15:04"
	}

	var ticks []timeline.Tick
	for at := (period.from + step - 1) / step * step; at <= period.to; at += step {
		ticks = append(ticks, timeline.Tick{At: millisecondsInto(period, at), Label: utc(at).Format(layout)})
	}
	// A period of a few milliseconds may contain no round time.
	if len(ticks) == 0 {
		ticks = append(ticks, timeline.Tick{Label: utc(period.from).Format(layout)})
	}
	return ticks
}
