package engine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/engine/frame"
	"github.com/synodlab/synod/native/wire"
)

func TestStallsAreReportedOnlyToPeersThatCanDecodeThem(t *testing.T) {
	report := frame.Fitness{Willing: true, Reaches: 0b1100, Stalls: 0b1000}
	receive := func(revision uint8) frame.Frame {
		sent := fitnessFor(&wire.Hello{Messages: revision}, report)
		f, err := frame.Decode(frame.AppendCandidacy(nil, frame.Tag{}, sent))
		require.NoError(t, err)
		return f
	}

	require.Equal(t, report, receive(frame.Revision).Fitness)

	older := receive(4) // that of releases 0.11 and 0.12
	require.Equal(t, frame.Candidacy, older.Kind)
	require.Equal(t, frame.Fitness{Willing: true, Reaches: 0b1100}, older.Fitness)
}
