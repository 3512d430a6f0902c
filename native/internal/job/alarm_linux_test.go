package job

import (
	"os"
	"os/signal"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAlarmIsSetBeforeTheCommandStarts(t *testing.T) {
	woken := make(chan os.Signal, 1)
	signal.Notify(woken, syscall.SIGCONT)
	defer signal.Stop(woken)

	j, r := connect(t)
	j.Extend(deadlineIn(50*time.Millisecond, time.Hour))
	_, err := r.begin()
	require.NoError(t, err)

	select {
	case <-woken:
	case <-time.After(time.Minute):
		t.Fatal("a guard that is stopped now would miss its deadline")
	}
}
