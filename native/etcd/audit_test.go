package etcd

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/notice"
	"github.com/synodlab/synod/native/internal/virtualtime"
)

func TestFailedLoginsAreLoggedAtALimitedRate(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var failures failedLogins
		var log strings.Builder
		client := notice.Actor{Logger: slog.New(slog.NewTextHandler(&log, nil))}
		for period := 1; period <= 2; period++ {
			for range 100 {
				failures.record(client, &kv.User{Name: "alice"})
			}
			time.Sleep(failurePeriod)
			synctest.Wait()
			require.Equal(t, 10*period, strings.Count(log.String(), "user=alice"))
			require.Equal(t, period, strings.Count(log.String(), "omitted=90"))
		}
	})
}
