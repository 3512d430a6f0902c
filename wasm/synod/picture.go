//go:build wasip1

package main

import (
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/wasm/synod/internal/scene"
)

// clusterPicture describes the cluster after `position` events of the open run or feed, as JSON.
// For the present of a real cluster, the input has one word for each node, such as "leader:12". It
// gives the node's condition (leader, up or down) and its last chosen slot. Otherwise the input is
// empty.
//
//go:wasmexport picture
func clusterPicture(n, position uint32) uint32 {
	if session.feed != nil {
		session.stepTimeline = scene.OfFeed(session.feed, session.stepTimeline)
	}
	if session.stepTimeline == nil {
		return setError(notFoundError("no run is open"))
	}
	var reports []scene.Report
	for _, word := range strings.Fields(inputText(n)) {
		condition, slot, _ := strings.Cut(word, ":")
		chosen, _ := strconv.ParseInt(slot, 10, 64) // an unreadable slot counts as an empty log
		reports = append(reports,
			scene.Report{Down: condition == "down", Leads: condition == "leader", Chosen: chosen})
	}
	session.out = session.stepTimeline.AppendPicture(session.out[:0], int(position), reports)
	return 1
}

// labelMemberChanges names the changes of members in a run that has ended. If it returns 1, the
// records, the changes and the diagram must be read again. The verdict and the exported trace stay
// the same.
//
//go:wasmexport rename
func labelMemberChanges() uint32 {
	if session.stepTimeline == nil {
		return 0
	}
	if session.displayLog = session.stepTimeline.Renamed(); session.displayLog == nil {
		return 0
	}
	session.diagram.Reset()
	return 1
}

// shownLog returns the trace as the page displays it.
func shownLog() *trace.Log {
	if session.displayLog != nil {
		return session.displayLog
	}
	return currentLog()
}
