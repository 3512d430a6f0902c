// Package timeline defines the picture of an incident: a lane for the cluster and one for each node,
// with bands for what happened when.
//
// Package account lays a timeline out, and a trace stores the result as JSON. The page, a saved page
// and a terminal only draw it, so they cannot disagree about its rows, its texts or its merged bands.
// It holds the names of health conditions, but not their details, which can contain addresses.
package timeline

import (
	"encoding/json"
	"errors"
	"fmt"
)

// Version is the version of the format. A reader ignores a timeline of another version, and shows
// the trace without it.
const Version = 1

// These limits keep a timeline small enough for a link. A reader refuses one that exceeds them.
const (
	MaxBands = 400 // in all lanes together
	MaxRows  = 200 // in all lanes together
	MaxTicks = 12
	MaxBytes = 64 << 10
)

// A Timeline covers the period of a trace's account. Its times are milliseconds since the trace's
// time 0, from 0 to Length.
type Timeline struct {
	Version int    `json:"version"`
	Start   int64  `json:"start"`  // the time 0, in milliseconds since 1970
	Length  int64  `json:"length"` // at least 1
	Ticks   []Tick `json:"ticks"`
	Lanes   []Lane `json:"lanes"`
}

// A Tick marks a time of day on the axis, in UTC. A narrow picture may leave out some labels.
type Tick struct {
	At    int64  `json:"at"`
	Label string `json:"label"`
}

// A Lane belongs to the cluster or to one node.
//
// Its first row is the state of its subject. Where that row has no band, the node was recorded and
// running, or the cluster had a working leader. The other rows are empty between their bands.
type Lane struct {
	Name string `json:"name"` // "cluster", or as in "node 2"
	Rows []Row  `json:"rows"`
}

// A Row is one bar with the captions that explain it. A later band is drawn over an earlier one.
type Row struct {
	Bands    []Band    `json:"bands,omitempty"`
	Captions []Caption `json:"captions,omitempty"`
}

// A Band is a span of time. However short it is, it must be drawn wide enough to be seen.
type Band struct {
	Kind Kind  `json:"kind"`
	From int64 `json:"from"`
	To   int64 `json:"to"` // at least From
	// Count is the number of spans in a merged band, which has gaps between them. It is 0 otherwise.
	Count int `json:"count,omitempty"`
	// Label describes the band, as in "down for 10.3 s". It is drawn on the band if it fits.
	Label string `json:"label"`
}

// A Caption sums up the bands of one kind in its row, as in "down 5 times, for 12.0 s in all". It is
// shown with a sample of that kind, so a picture needs no separate legend. A caption without a kind
// is a remark about the lane.
type Caption struct {
	Kind Kind   `json:"kind,omitempty"`
	Text string `json:"text"`
}

// A Kind says what a band stands for. Kinds are stored in traces, so they must not change.
type Kind string

// The kinds of bands.
const (
	Unknown  Kind = "unknown"   // the recordings do not show this time
	Leading  Kind = "leading"   // the node is the leader
	Down     Kind = "down"      // the node has shut down or has died
	Paused   Kind = "paused"    // the node's process exists, but does not run
	Unheard  Kind = "unheard"   // some peers hear nothing from the node
	Critical Kind = "critical"  // a health condition of that severity
	Warning  Kind = "warning"   // any other health condition, or a hand-over
	NoLeader Kind = "no-leader" // the cluster has no working leader
	NoQuorum Kind = "no-quorum" // the cluster has no quorum, and so no working leader either
	Slow     Kind = "slow"      // commands are slow to be chosen
)

// Legend explains the part of a lane's first row that has no band.
const Legend = "A plain bar means only that the node was running, or that the cluster had a leader. It does not show whether clients were served. Times are in UTC."

// Encode returns the JSON that a trace stores.
func (t *Timeline) Encode() string {
	text, _ := json.Marshal(t) // it has only numbers and strings
	return string(text)
}

// Parse reads a stored timeline. Its texts are untrusted, because it may come from anybody's link.
func Parse(text string) (*Timeline, error) {
	if len(text) > MaxBytes {
		return nil, fmt.Errorf("the timeline has %d bytes, and the limit is %d", len(text), MaxBytes)
	}

	t := new(Timeline)
	if err := json.Unmarshal([]byte(text), t); err != nil {
		return nil, fmt.Errorf("the timeline is damaged: %w", err)
	}
	if t.Version != Version {
		return nil, fmt.Errorf("the timeline has version %d, which this release cannot draw", t.Version)
	}
	if err := t.validate(); err != nil {
		return nil, fmt.Errorf("the timeline is damaged: %w", err)
	}
	return t, nil
}

func (t *Timeline) validate() error {
	// This is about 285 years, so that a time can be multiplied by the width of a picture.
	const maxTime = 1 << 43
	if t.Start < 0 || t.Start > maxTime || t.Length < 1 || t.Length > maxTime {
		return errors.New("its period is invalid")
	}
	for _, tick := range t.Ticks {
		if tick.At < 0 || tick.At > t.Length {
			return errors.New("a tick lies outside its period")
		}
	}

	rows := 0
	bands := 0
	for _, lane := range t.Lanes {
		if len(lane.Rows) == 0 {
			return errors.New("a lane has no row")
		}
		rows += len(lane.Rows)
		for _, row := range lane.Rows {
			bands += len(row.Bands)
			for _, b := range row.Bands {
				if b.From < 0 || b.To < b.From || b.To > t.Length {
					return errors.New("a band lies outside its period")
				}
			}
		}
	}

	if rows == 0 || rows > MaxRows || bands > MaxBands || len(t.Ticks) > MaxTicks {
		return fmt.Errorf("it has %d rows, %d bands and %d ticks", rows, bands, len(t.Ticks))
	}
	return nil
}
