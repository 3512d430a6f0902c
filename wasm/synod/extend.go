//go:build wasip1

package main

import (
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/scenario"
)

// runExtensionInFailovers is how long an extended run continues after the user's action, in
// multiples of estimateFailoverTime. The nodes need that time once to notice a leader's crash, and
// again if two elections collide.
const runExtensionInFailovers = 3

// postponeScenarioEnd postpones the end of a scenario, so that the user can see the consequences of
// an action. The action happens after the given event of the open run. If the nodes already have
// enough time to react, the text is returned unchanged. If the scenario has `case` sections, c is
// the index of the section to change.
func postponeScenarioEnd(text string, c, event int) (string, error) {
	r := session.simulation
	if r == nil || r.Scenario.Header.ByHand || event < 0 || event >= len(r.Log.Records) {
		return text, nil
	}
	header := &r.Scenario.Header
	events := r.Log.Records
	end := scenario.Micros(header.Until)
	if end == 0 {
		// A scenario without an `until` line ends when only the timers of idle nodes are pending.
		// Extend it only if there are such timers, because followers use them to notice that their
		// leader is gone.
		if _, idleTimers := r.World.Due(); !idleTimers || !r.Ended() {
			return text, nil
		}
		end = scenario.Micros(events[len(events)-1].At)
	}
	now := scenario.Micros(events[event].At)
	reaction := estimateFailoverTime(header)
	if end-now >= reaction {
		return text, nil
	}
	return setScenarioEndTime(text, c, formatRoundedTime(now+runExtensionInFailovers*reaction))
}

// estimateFailoverTime estimates how long the nodes take to react to a fault: their timers expire,
// and two round trips with a write to disk follow.
func estimateFailoverTime(h *scenario.Header) scenario.Micros {
	delay := h.Network.Delay.Hi
	for _, link := range h.Links {
		if link.Delay != nil {
			delay = max(delay, link.Delay.Hi)
		}
	}
	return max(h.Timeout.Hi+h.Detector.Time, h.Retry.Time) + 2*(2*delay+h.DiskSync)
}

// formatRoundedTime writes a time in the scenario language, rounded up to 100 ms.
func formatRoundedTime(t scenario.Micros) string {
	tenths := (int64(t) + 99_999) / 100_000
	if tenths%10 == 0 {
		return strconv.FormatInt(tenths/10, 10) + "s"
	}
	return strconv.FormatInt(tenths*100, 10) + "ms"
}

// setScenarioEndTime sets the time at which a scenario ends. If the scenario has `case` sections,
// it changes only the section with index c.
func setScenarioEndTime(text string, c int, until string) (string, error) {
	f, err := scenario.Parse("", text, nil)
	if err != nil {
		return "", err
	}
	part := &f.Common
	if len(f.Cases) > 0 {
		part = &f.Cases[c].Part
	}
	if part.Until == nil {
		return scenario.Record(text, c, "until "+until, -1)
	}
	lines := strings.Split(text, "\n")
	i := part.Until.Pos.Line - 1
	lines[i] = strings.Replace(lines[i], part.Until.Words[1].Text, until, 1)
	return strings.Join(lines, "\n"), nil
}
