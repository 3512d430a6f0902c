package flight

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/trace"
)

// recordingPair holds the recordings of two busy nodes. The clock of node 2 is an hour behind.
type recordingPair struct {
	nodes [2]Recording
	now   int64
}

func (p *recordingPair) addEvent(node int, kind, more string) {
	p.now += 100
	r := &p.nodes[node-1]
	r.Events = fmt.Appendf(r.Events, `{"event":9,"at":%d,"node":"%d","kind":%q%s,"every":%d}`+"\n",
		1e15+p.now-int64(node)*3600e6, node, kind, more, 8*node)
}

func (p *recordingPair) addMessage(from int, kind string, arrives bool) {
	more := fmt.Sprintf(`,"id":%d,"from":"%d","to":"%d","message":%q,"slot":8`, p.now+1, from,
		3-from, kind)
	p.addEvent(from, "send", more)
	if arrives {
		p.addEvent(3-from, "deliver", more)
	}
}

func (p *recordingPair) addCommands(n int) {
	for range n {
		p.addMessage(1, "accept", true)
		p.addMessage(2, "accepted", true)
	}
}

func (p *recordingPair) merge(span time.Duration) *Trace {
	return Merge([]*Recording{&p.nodes[0], &p.nodes[1]}, span)
}

func TestMergeOrdersEventsDespiteClockSkew(t *testing.T) {
	var p recordingPair
	p.addEvent(2, "lead", "") // earlier than every event of node 1
	p.addCommands(1)
	p.addMessage(1, "accept", false) // node 2 may not have recorded the delivery
	p.addMessage(1, "prepare", false)
	p.addCommands(1)
	p.addMessage(1, "accept", false)
	p.addEvent(2, "restart", "")
	p.nodes[0].Events = append(p.nodes[0].Events, "\x00\x00\n"...)
	merged := p.merge(time.Minute)
	var kinds []string
	for _, x := range merged.Log.Records {
		if x.Node != trace.NoNode {
			kinds = append(kinds, x.Kind.String())
		}
		if x.Kind == trace.Deliver {
			require.Equal(t, x.At-100, merged.Log.Records[x.Cause-1].At)
		}
	}
	require.Equal(t, "lead send deliver send deliver send lose "+
		"send deliver send crash deliver send lose restart", strings.Join(kinds, " "))
	require.Equal(t, -time.Hour, merged.Nodes[1].Ahead)
	require.Equal(t, 1, merged.Skipped)
	require.NotContains(t, string(p.merge(time.Millisecond).Lines()), `"lead"`)
}

func TestMergedTraceHasOnlyCommandsSampledByAllNodes(t *testing.T) {
	var p recordingPair
	p.addCommands(1)
	p.addEvent(1, "chosen", `,"slot":24`)
	p.addEvent(1, "chosen", `,"slot":32`)
	p.addCommands(1)
	lines := string(p.merge(0).Lines())
	require.NotContains(t, lines, `"slot":24`)
	require.Regexp(t, `1 of 16 commands.*\n.*"slot":32`, lines)
	alone := Merge([]*Recording{&p.nodes[0]}, 0)
	require.Regexp(t, `(?s)"slot":24.*node 2 are missing`, string(alone.Lines()))
}
