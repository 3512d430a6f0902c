package admin

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/keychanges"
)

func TestAdviceAfterAnIncompleteRevertNamesItsRisks(t *testing.T) {
	const cluster = " --endpoint a:1"
	var f revertFlags
	interrupted := errors.New("interrupted")
	safe := func() int64 { return 7 }
	require.NotContains(t, f.howToContinue(interrupted, cluster, safe), "--")
	require.Regexp(t, "(?s)--physical 7 .*"+cluster+"\n.*synod backup.*disarm"+cluster,
		f.howToContinue(keychanges.ErrNoSpace, cluster, safe))
	f.options.Overwrite = true
	require.Contains(t, f.howToContinue(interrupted, cluster, safe), "--overwrite")
}
