package timeline

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func sample() *Timeline {
	return &Timeline{
		Version: Version,
		Length:  66_000,
		Ticks:   []Tick{{0, "10:00:00"}, {30_000, "10:00:30"}, {65_000, "10:01:05"}},
		Lanes: []Lane{{Name: "node 1", Rows: []Row{
			{
				Bands:    []Band{{Kind: Leading, To: 30_000}, {Kind: Down, From: 30_000, To: 30_020}},
				Captions: []Caption{{Down, "down for less than 0.1 s"}},
			},
			{Bands: []Band{{Kind: "newer", From: 66_000, To: 66_000}}},
		}}},
	}
}

func TestTextGivesEvenTheShortestBandAColumn(t *testing.T) {
	require.Equal(t, []string{
		"         10:00:00                      10:00:30",
		"         |                             |",
		"node 1   ==============================X-----------------------------------",
		"           X down for less than 0.1 s",
		"                                                                          *",
	}, sample().Text()[:5])
}

func TestParseRefusesWhatCannotBeDrawn(t *testing.T) {
	for want, damage := range map[string]func(*Timeline){
		"version 2":         func(t *Timeline) { t.Version = 2 },
		"period is invalid": func(t *Timeline) { t.Length = 0 },
		"a tick lies":       func(t *Timeline) { t.Ticks[0].At = -1 },
		"a band lies":       func(t *Timeline) { t.Lanes[0].Rows[0].Bands[0].To = 1 << 60 },
		"has no row":        func(t *Timeline) { t.Lanes[0].Rows = nil },
		"402 bands":         func(t *Timeline) { t.Lanes[0].Rows[1].Bands = make([]Band, MaxBands) },
		"the limit is":      func(t *Timeline) { t.Lanes[0].Name = strings.Repeat("x", MaxBytes) },
	} {
		damaged := sample()
		damage(damaged)
		_, err := Parse(damaged.Encode())
		require.ErrorContains(t, err, want)
	}
}

func FuzzParsedTimelineCanBeDrawn(f *testing.F) {
	f.Add(sample().Encode())
	f.Fuzz(func(t *testing.T, text string) {
		if parsed, err := Parse(text); err == nil {
			require.NotEmpty(t, parsed.Text())
		}
	})
}
