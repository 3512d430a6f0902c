package intake

import (
	"bytes"
	"crypto/rand"
	"sync"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/virtualtime"
)

const mib = 1 << 20

// arrive begins count requests of 1 MiB each, and leaves them incomplete.
func arrive(t *testing.T, a *Account, count int) (all []*Request) {
	for range count {
		r := a.Begin(nil)
		require.True(t, r.Resize(mib, mib))
		all = append(all, r)
	}
	return all
}

func TestHeaviestConnectionLosesItsNewestRequests(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		b := New(8 * mib)
		heavy, light := arrive(t, b.Open(), 8), arrive(t, b.Open(), 2)
		for i, r := range append(light, heavy...) {
			require.Equal(t, i < 8, r.Complete(), i)
			r.Release()
		}
		require.Zero(t, b.Used())
		require.Empty(t, b.active)
	})
}

func TestNearlyCompleteRequestOutlastsNewOnesOfItsSize(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		b := New(2 * mib)
		oldest := arrive(t, b.Open(), 1)[0]
		for range 100 {
			b.Open().Begin(nil).Resize(mib/8, mib)
		}
		require.True(t, oldest.Complete())
		require.Equal(t, 2*mib, b.Used())
	})
}

func TestOnlyLightConnectionsExceedABudgetOfCompleteRequests(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		b := New(8 * mib)
		heavy := b.Open()
		for _, r := range arrive(t, heavy, 8) {
			require.True(t, r.Complete())
		}
		require.False(t, heavy.Begin(nil).Resize(mib, mib))
		for i := range 3 {
			require.Equal(t, i < 2, b.Open().Begin(nil).Resize(mib, mib))
		}
	})
}

func TestSmallRequestsAreExemptUnlessManyAreIncomplete(t *testing.T) {
	a := New(0).Open()
	for range 100 {
		r := a.Begin(nil)
		require.True(t, r.Resize(SmallBytes, 0) && r.Complete())
	}
	for i := range 10 {
		require.Equal(t, i < 4, a.Begin(nil).Resize(SmallBytes, 0))
	}
	require.True(t, a.Begin(nil).Resize(TinyBytes, 0))
}

func TestStalledUploadIsDroppedOnlyUnderPressure(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		b, dropped := New(4*mib), make(chan bool, 1)
		require.True(t, b.Open().Begin(func(stalled bool) { dropped <- stalled }).Resize(mib, mib))
		time.Sleep(time.Hour)
		heavy := b.Open()
		arrive(t, heavy, 3)
		synctest.Wait()
		require.Empty(t, dropped)
		arrive(t, heavy, 1)
		require.True(t, <-dropped)
	})
}

func TestBodiesWaitForMemoryButNotForLong(t *testing.T) {
	for _, serving := range []time.Duration{10 * time.Millisecond, time.Hour} {
		virtualtime.Test(t, func(t *testing.T) {
			b, body, began := New(32*mib), make([]byte, mib), time.Now()
			var running sync.WaitGroup
			for range 48 {
				running.Go(func() {
					r := b.Open().Begin(nil)
					defer r.Release()
					_, err := r.ReadAll(bytes.NewReader(body), mib, true)
					assert.True(t, err == nil || serving > maxWait)
					assert.LessOrEqual(t, time.Since(began), maxWait)
					assert.LessOrEqual(t, b.Used(), 40*mib)
					time.Sleep(serving)
				})
			}
			running.Wait()
			require.Zero(t, b.Used())
			require.Empty(t, b.passes)
		})
	}
}

func TestReadAllReturnsABodyOfAnySize(t *testing.T) {
	for _, size := range []int{0, 1, TinyBytes, TinyBytes + 1, SmallBytes, mib - 1} {
		for _, expected := range []int{0, size, 100 * mib} {
			body := make([]byte, size)
			rand.Read(body)
			got, err := New(mib).Open().Begin(nil).ReadAll(
				iotest.HalfReader(bytes.NewReader(body)), expected, false)
			require.NoError(t, err)
			require.True(t, bytes.Equal(body, got))
		}
	}
}
