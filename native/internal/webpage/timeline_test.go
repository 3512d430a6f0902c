package webpage

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/timeline"
)

func TestTextsOfATimelineStayText(t *testing.T) {
	const markup = `"><script>`
	row := timeline.Row{
		Bands:    []timeline.Band{{Kind: markup, To: 1, Label: markup}},
		Captions: []timeline.Caption{{Kind: markup, Text: markup}},
	}
	got := timelineHTML(&timeline.Timeline{
		Length: 1,
		Ticks:  []timeline.Tick{{Label: markup}},
		Lanes:  []timeline.Lane{{Name: markup, Rows: []timeline.Row{row}}},
	})
	require.NotContains(t, got, "<script")
	require.Contains(t, got, "&#34;&gt;&lt;script&gt;")
	require.Contains(t, got, `class="timeline-band kind-other"`)
}
