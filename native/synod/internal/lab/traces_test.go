package lab

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/flight"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

var incidentAccount = []string{
	"The times are in UTC.",
	"10:09:24.0  Node 1 ends without <shutting> down.",
	"10:09:25.0  Node 2 leads.",
}

// incidentTrace returns a trace with the given number of events before and after its incident.
func incidentTrace(around int) *scenarioInput {
	var text strings.Builder
	count := 0
	add := func(format string, args ...any) {
		fmt.Fprintf(&text, `{"event":%d,"at":%d,%s}`+"\n",
			count, 1000*count, fmt.Sprintf(format, args...))
		count++
	}
	addEvents := func(node int) {
		for slot := range around {
			add(`"node":"%d","kind":"chosen","slot":%d,"value":"%04x"`, node, slot, slot)
		}
	}
	const line = `"kind":"note","value":%q,"note":%q`
	add(line, "account-remark", incidentAccount[0])
	addEvents(1)
	add(line, "account-incident", incidentAccount[1])
	add(line, "account-line", incidentAccount[2])
	addEvents(2)
	return &scenarioInput{name: "t.jsonl", text: text.String(), isTrace: true}
}

func showTraceAsText(t *testing.T, flags runFlags, s *scenarioInput) string {
	var out strings.Builder
	require.NoError(t, flags.showTrace(&out, s))
	return out.String()
}

func TestRunListsTheAccountOfATraceAndCountsOnlyItsEvents(t *testing.T) {
	out := showTraceAsText(t, runFlags{}, incidentTrace(2))
	require.Contains(t, out, strings.Join(incidentAccount, "\n  "))
	require.Contains(t, out, " 4 events")
}

func TestDiagramOfALongTraceShowsTheTimesOfItsLastIncidentButNoSentence(t *testing.T) {
	svg := showTraceAsText(t, runFlags{svg: true}, incidentTrace(3000))
	require.Contains(t, svg, ">10:09:24.0<")
	require.Contains(t, svg, ">10:09:25.0<")
	require.NotContains(t, svg, "Node 2 leads")
	require.NotContains(t, showTraceAsText(t, runFlags{svg: true}, incidentTrace(2)), "UTC")
}

func TestLinkAndPageOfATraceKeepItsAccountWhateverItsSize(t *testing.T) {
	for _, around := range []int{0, 1000, 5000} {
		s := incidentTrace(around)
		page, err := traceWebPage(s)
		require.NoError(t, err)
		require.Equal(t, incidentAccount, page.Explanation[:len(incidentAccount)])
		require.Less(t, len(page.Diagram), 100_000)
		fragment, err := s.traceURLFragment()
		require.NoError(t, err)

		isTooLarge := !fitsInLink([]byte(s.text))
		require.Equal(t, around == 5000, isTooLarge)
		if isTooLarge {
			require.LessOrEqual(t, len(fragment), cli.TraceLinkBytes)
		}
		for _, link := range []string{page.Fragment, fragment} {
			opened, err := scenarioInputFromLink(link)
			require.NoError(t, err)
			log := readTrace([]byte(opened.text)).Log
			require.Equal(t, isTooLarge, flight.CountEvents(log) < 2*around)
			require.Len(t, flight.AccountOf(log), len(incidentAccount))
		}
	}
}

func TestAccountThatNoLinkCanHoldIsRefused(t *testing.T) {
	s := incidentTrace(1)
	s.text = strings.Replace(s.text, "UTC", strings.Repeat("long ", 60_000), 1)
	_, err := traceWebPage(s)
	require.ErrorContains(t, err, "send the file")
}
