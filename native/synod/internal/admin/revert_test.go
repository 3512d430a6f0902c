package admin

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/revert"
)

func TestAdviceAfterAnIncompleteRevertNamesItsRisks(t *testing.T) {
	var f revertFlags
	interrupted := errors.New("interrupted")
	require.NotContains(t, f.howToContinue(interrupted), "--")
	require.Contains(t, f.howToContinue(revert.ErrNoSpace), "synod backup")
	f.options.Overwrite = true
	require.Contains(t, f.howToContinue(interrupted), "--overwrite")
}
