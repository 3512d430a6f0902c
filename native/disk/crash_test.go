package disk

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// logModel holds the expected contents of a log: the appended records, and how many were
// acknowledged.
type logModel struct {
	records  [][]byte // records[i] has LSN i+1
	acked    uint64
	released uint64
}

// detRand is a deterministic source of ids and salts.
type detRand struct{ *rand.Rand }

func (d detRand) Read(b []byte) (int, error) {
	for i := range b {
		b[i] = byte(d.Uint32())
	}
	return len(b), nil
}

func crashOptions(fs FS, seed uint64) Options {
	return Options{
		Header:       func(dst []byte) []byte { return append(dst, "who and what"...) },
		SegmentBytes: smallSegmentBytes,
		BatchBytes:   6000,
		FS:           fs,
		Rand:         detRand{rand.New(rand.NewPCG(seed, 7))},
	}
}

// runWorkload opens the log, verifies it against the model, and appends until power fails or the
// given number of batches is written. It records each acknowledgment in the model.
func (m *logModel) runWorkload(t *testing.T, fs *crashFS, seed uint64, batches int) {
	rng := rand.New(rand.NewPCG(seed, 1))
	if fs.copyOnWrite {
		fs.setFull(false) // opening the log needs space to rewrite the last batch
	}
	l, err := Open("mem", crashOptions(fs, seed))
	if fs.failed {
		return
	}
	require.NoError(t, err)
	if !m.verify(t, fs, l) {
		return
	}
	for range batches {
		for range 1 + rng.IntN(4) {
			rec := make([]byte, 1+rng.IntN(1+rng.IntN(3000)))
			for i := range rec {
				rec[i] = byte(rng.Uint32())
			}
			lsn, err := l.Append(rec)
			if errors.Is(err, ErrNoRoom) {
				_, err = l.Append(rec)
				if !fs.failed {
					require.ErrorIs(t, err, ErrNoRoom, "it may be asked again")
				}
				fs.setFull(false)
				lsn, err = l.Append(rec)
			}
			m.records = append(m.records, rec)
			if fs.failed {
				return
			}
			require.NoError(t, err)
			require.Equal(t, uint64(len(m.records)), lsn)
		}
		summary := Summary{m.acked, []byte("summary")}
		l.SetTrailer(summary)
		if rng.IntN(4) == 0 {
			if err := l.WriteSummary(summary); err != nil && !fs.failed {
				require.ErrorIs(t, err, ErrNoRoom)
			}
		}
		to, err := l.Sync()
		m.acked = max(m.acked, to)
		if errors.Is(err, ErrNoRoom) && !fs.failed {
			fs.setFull(false)
			to, err = l.Sync()
			m.acked = max(m.acked, to)
		}
		if fs.failed {
			return
		}
		require.NoError(t, err)
		require.Equal(t, uint64(len(m.records)), to)
		if rng.IntN(3) == 0 {
			fs.setFull(!fs.full)
		}
		if rng.IntN(6) == 0 {
			below := m.released + rng.Uint64N(m.acked-m.released+1)
			m.released = max(m.released, below)
			if err := l.Release(below); fs.failed {
				return
			} else if err != nil {
				require.ErrorIs(t, err, ErrNoRoom)
			}
		}
	}
	require.NoError(t, l.Close())
}

// verify replays the log. The log must hold every acknowledged record that has not been discarded
// by Release, and no record that was never appended. verify then updates the model to match the
// log.
func (m *logModel) verify(t *testing.T, fs *crashFS, l *Log) bool {
	next := l.First()
	require.LessOrEqual(t, next, m.released+1, "released too much")
	err := l.Replay(func(h []byte) error {
		require.Equal(t, "who and what", string(h))
		return nil
	}, func(lsn uint64, rec []byte) error {
		require.Equal(t, next, lsn)
		require.LessOrEqual(t, lsn, uint64(len(m.records)), "a record from nowhere")
		require.Equal(t, m.records[lsn-1], slices.Clone(rec), "record %d", lsn)
		next++
		return nil
	})
	if fs.failed {
		return false
	}
	require.NoError(t, err)
	require.Greater(t, next, m.acked, "an acknowledged record is gone")
	m.records = slices.Clip(m.records[:next-1])
	m.acked = next - 1
	return true
}

// Power fails at each step in turn, and no acknowledged record may be lost. Removing many segments
// at once must not leave a gap in the log (B-10). The disk is also full at times, which may only
// delay records.
func TestSyncedRecordsSurvivePowerFailureAtEveryStep(t *testing.T) {
	testenv.NoRace(t)
	for _, direct := range []bool{true, false} {
		for name, tear := range tornWritePatterns {
			t.Run(fmt.Sprintf("direct=%v/%s", direct, name), func(t *testing.T) {
				t.Parallel()
				for seed := range uint64(3) {
					crashAtEachStep(t, direct, seed, tear)
				}
			})
		}
	}
}

// crashAtEachStep repeats a workload, and cuts the power one step later each time. It cuts the
// power again during the recovery and once more afterward, to check that a later start does not
// trust the debris of an earlier crash.
func crashAtEachStep(t *testing.T, direct bool, seed uint64,
	tear func(*rand.Rand, []byte, []byte)) {
	for failAt := 0; ; failAt++ {
		rng := rand.New(rand.NewPCG(seed, uint64(failAt)))
		fs := newCrashFS(direct)
		fs.failAtStep, fs.copyOnWrite = failAt, seed == 1
		m := &logModel{}
		m.runWorkload(t, fs, seed, 12)
		if !fs.failed {
			return
		}
		if failAt%3 == 0 {
			fs = fs.kill()
		} else {
			fs = fs.crash(rng, tear)
		}
		fs.failAtStep = rng.IntN(12)
		m.runWorkload(t, fs, seed+100, 3)
		fs = fs.crash(rng, tear)
		m.runWorkload(t, fs, seed+200, 4)
		m.runWorkload(t, fs.clone(), seed+300, 1)
	}
}

// crashDuringLastBatch makes a log with one acknowledged batch, and cuts the power while a second
// batch is written. It returns the directory as it was before that write, and the interrupted
// write.
func crashDuringLastBatch(t *testing.T, m *logModel,
	sizes ...int) (before *crashFS, w pendingWrite) {
	fs := newCrashFS(true)
	l, err := Open("mem", crashOptions(fs, 1))
	require.NoError(t, err)
	require.NoError(t, l.Replay(nil, nil))
	add := func(i, n int) {
		rec := slices.Repeat([]byte{byte(i + 1)}, n)
		m.records = append(m.records, rec)
		_, err := l.Append(rec)
		require.NoError(t, err)
	}
	add(0, 300)
	m.acked, err = l.Sync()
	require.NoError(t, err)
	before = fs.clone()
	for i, n := range sizes {
		add(i+1, n)
	}
	l.SetTrailer(Summary{m.acked, []byte("trailer")})
	fs.failAtStep = fs.steps
	_, err = l.Sync()
	require.ErrorIs(t, err, errPowerFailure)
	w = fs.names[segmentName(1)].pending[0]
	return before, w
}

func TestLastWriteTornAtAnyByteIsTruncated(t *testing.T) {
	testenv.NoRace(t)
	var m logModel
	before, w := crashDuringLastBatch(t, &m, 100, 700, 20, 1)
	for n := range len(bytes.TrimRight(w.data, "\x00")) + 1 {
		fs, m := before.clone(), m
		copy(fs.names[segmentName(1)].visible[w.off:], w.data[:n])
		m.runWorkload(t, fs, 9, 2)
		m.runWorkload(t, fs, 10, 1)
	}
}

func TestLastWriteWithAnyMissingSectorsIsTruncated(t *testing.T) {
	var m logModel
	before, w := crashDuringLastBatch(t, &m, 700, 512, 800, 600, 500)
	old := before.names[segmentName(1)].visible[w.off:]
	var changed []int // offsets of the sectors that the write changes
	for at := 0; at < len(w.data); at += sectorBytes {
		if !bytes.Equal(old[at:][:sectorBytes], w.data[at:][:sectorBytes]) {
			changed = append(changed, at)
		}
	}
	require.Len(t, changed, 8, "seven sectors have records, and one has the trailer")

	for subset := range 1 << len(changed) {
		fs, m := before.clone(), m
		for i, at := range changed {
			if subset>>i&1 == 1 {
				copy(fs.names[segmentName(1)].visible[int(w.off)+at:], w.data[at:at+sectorBytes])
			}
		}
		m.runWorkload(t, fs, 9, 2)
		m.runWorkload(t, fs, 10, 1)
	}
}

// A crash tears record 2 but leaves record 3 of the same batch intact. If a new record 2 of the
// same length is then written, the stale record 3 must not be read as its successor. Record 2 ends
// at a block boundary here, so that writing it again does not overwrite record 3.
func TestStaleRecordAfterATornWriteIsNotReplayed(t *testing.T) {
	var m logModel
	const length = blockBytes - 320 - frameHeaderBytes
	before, w := crashDuringLastBatch(t, &m, length, 30)
	view := before.names[segmentName(1)].visible
	copy(view[w.off:], w.data)
	view[w.off+400] ^= 1 // record 2 is torn, record 3 is whole
	l, err := Open("mem", crashOptions(before, 2))
	require.NoError(t, err)
	require.NoError(t, l.Replay(nil, func(uint64, []byte) error { return nil }))
	require.Equal(t, Cut{segmentName(1), w.off + 320, length + 70}, l.Status().Cut)
	lsn, err := l.Append(make([]byte, length))
	require.NoError(t, err)
	require.Equal(t, uint64(2), lsn)
	_, err = l.Sync()
	require.NoError(t, err)

	l, err = Open("mem", crashOptions(before, 3))
	require.NoError(t, err)
	var seen []uint64
	require.NoError(t, l.Replay(nil, func(lsn uint64, _ []byte) error {
		seen = append(seen, lsn)
		return nil
	}))
	require.Equal(t, []uint64{1, 2}, seen)
}

// A client's value may imitate a record with the right length and LSN, but it fails the salted CRC.
func TestRecordForgedInsideAClientValueIsNotReplayed(t *testing.T) {
	forged := make([]byte, frameHeaderBytes+4)
	encodeFrame(forged, 0, 3, 0, []byte("evil"))
	require.Equal(t, uint64(3), binary.LittleEndian.Uint64(forged[8:]))
	var m logModel
	before, w := crashDuringLastBatch(t, &m, 700)
	view := before.names[segmentName(1)].visible
	copy(view[w.off:], w.data)
	copy(view[w.off+320+400:], forged)
	l, err := Open("mem", crashOptions(before, 2))
	require.NoError(t, err)
	n := 0
	require.NoError(t, l.Replay(nil, func(uint64, []byte) error { n++; return nil }))
	require.Equal(t, 1, n)
	require.Zero(t, l.Status().Cut.Bytes)
}
