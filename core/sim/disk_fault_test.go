package sim

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func recordsAfterCrash(d *Disk, kept ...bool) []string {
	for i, r := range []string{"a", "b", "c"} {
		d.write(LSN(i+1), Stream, []byte(r))
	}
	d.persistSelectedWrites(kept)
	d.crash()
	return streamRecords(d)
}

func TestCrashTruncatesTheLogAtTheFirstLostRecord(t *testing.T) {
	require.Equal(t, []string{"a", "b"}, recordsAfterCrash(&Disk{}, true, true, false))
	require.Equal(t, []string{"a"}, recordsAfterCrash(&Disk{}, true, false, true))
	require.Empty(t, recordsAfterCrash(&Disk{}, false, true, true))
	require.Equal(t, []string{"a", "b", "c"}, recordsAfterCrash(&Disk{}, true, true, true))
}

func TestUnsyncedWriteMaySurviveACrashThatLosesEarlierOnes(t *testing.T) {
	var d Disk
	d.write(1, 0, []byte("a"))
	d.write(2, 1, []byte("b"))
	d.write(3, 2, []byte("c"))
	d.persistSelectedWrites([]bool{false, true, false})
	require.Zero(t, d.Durable(), "there is a hole before it")
	d.crash()
	require.Nil(t, d.Field(0))
	require.Equal(t, "b", string(d.Field(1)))
	require.Nil(t, d.Field(2))
	require.Equal(t, LSN(3), d.Last(), "positions go on")
}

func TestLogTrimSurvivesACrashOnlyIfEarlierWritesDo(t *testing.T) {
	for kept, want := range map[bool]int{true: 1, false: 1} {
		var d Disk
		d.write(1, Stream, []byte("a"))
		d.sync(1)
		d.write(2, Stream, []byte("b"))
		d.trimLog(2)
		d.persistSelectedWrites([]bool{kept})
		d.crash()
		require.Len(t, streamRecords(&d), want)
		require.Equal(t, map[bool]string{true: "b", false: "a"}[kept], streamRecords(&d)[0])
	}
}

func TestLyingDiskLosesAcknowledgedWritesInACrash(t *testing.T) {
	w := twoNodeWorld(Settings{})
	proposeAtA(w)
	before := w.nodes[0].disk.diskImage.clone()
	require.Equal(t, "", w.Lie(0))
	proposeAtA(w)
	require.EqualValues(t, 2, getUint64(w.nodes[0].disk.Field(0)))
	require.Equal(t, "", w.Crash(0))
	require.Equal(t, before.recordByField, w.nodes[0].disk.recordByField)
	require.Equal(t, "", w.Restart(0, nil))
	proposeAtA(w)
	require.Equal(t, "", w.Crash(0))
	require.Equal(t, before.recordByField, w.nodes[0].disk.recordByField, "it goes on lying")
	require.Equal(t, "", w.Restart(0, nil))
	proposeAtA(w)
	require.Equal(t, "", w.Behave(0))
	require.Equal(t, "", w.Crash(0))
	require.EqualValues(t, 2, getUint64(w.nodes[0].disk.Field(0)), "one more, and this one stays")
}

func TestRestoredDiskMatchesItsBackup(t *testing.T) {
	w := twoNodeWorld(Settings{})
	d := &w.nodes[0].disk
	require.NotEqual(t, "", w.Restore(0))
	proposeAtA(w)
	w.Backup(0)
	proposeAtA(w)
	w.Wipe(0)
	require.Equal(t, 1, d.Wipes())
	last := d.Last()
	require.Equal(t, "", w.Restore(0))
	require.Equal(t, 0, d.Wipes())
	require.EqualValues(t, 1, getUint64(d.Field(0)))
	require.Equal(t, last, d.Last(), "positions are never given out twice")
	w.Wipe(0)
	require.Equal(t, 2, d.Wipes(), "a disk that was never there before")
}

func TestDamagedDiskPreventsRestart(t *testing.T) {
	w := twoNodeWorld(Settings{})
	proposeAtA(w)
	require.NotEqual(t, "", w.Damage(0, []bool{false}), "nothing is selected")
	require.Equal(t, "", w.Damage(0, []bool{true}))
	require.Nil(t, w.nodes[0].disk.Field(0))
	require.True(t, w.Up(0), "nobody has read it")
	require.Equal(t, "", w.Restart(0, nil))
	require.False(t, w.Up(0))
	last := w.Log.Records[len(w.Log.Records)-1]
	require.Equal(t, Alarm, w.Log.Names.Text(last.Note))
	w.Wipe(0)
	require.Equal(t, "", w.Restart(0, nil))
	require.True(t, w.Up(0))
}

// salvagingProcess is a process that boots even from a damaged disk.
type salvagingProcess struct{ selfIgnoringPingPong }

func (*salvagingProcess) Salvages() bool { return true }

func TestProcessThatCanSalvageDataStartsOnADamagedDisk(t *testing.T) {
	w := twoNodeWorld(Settings{})
	w.newProcess = func(n Node) Process {
		return &salvagingProcess{selfIgnoringPingPong{pingPong{self: n}}}
	}
	proposeAtA(w)
	w.Damage(0, []bool{true})
	require.Equal(t, "", w.Restart(0, nil))
	require.True(t, w.Up(0))
	require.Zero(t, w.nodes[0].process.(*salvagingProcess).count)
}

func TestDamagedLogRecordReadsAsNil(t *testing.T) {
	var d Disk
	recordsAfterCrash(&d, true, true, true)
	d.damageLogRecord(2)
	d.damageLogRecord(2)
	require.Equal(t, []string{"a", "", "c"}, streamRecords(&d))
	require.True(t, d.Damaged())
	d.trimBefore(3)
	require.False(t, d.Damaged(), "it is gone")
	d.damageLogRecord(3)
	d.truncate(1)
	require.False(t, d.Damaged())
	require.Empty(t, streamRecords(&d))
}

func TestChangingTheDiskSyncDelayReschedulesPendingSyncs(t *testing.T) {
	w := twoNodeWorld(Settings{Sync: 100, Delay: Range{Lo: 1_000_000, Hi: 1_000_000}})
	proposeAtA(w)
	require.Equal(t, "", w.SetSync(0, 30))
	due, _ := w.Due()
	require.EqualValues(t, 30, due)
	require.Equal(t, "", w.Stall(0))
	require.NotEqual(t, "", w.Stall(0))
	due, _ = w.Due()
	require.Greater(t, due, Micros(100), "only the timer")
	require.Equal(t, "", w.SetSync(0, 0))
	require.False(t, w.Writing(0), "at once")
	proposeAtA(w)
	require.False(t, w.Writing(0))
	require.Equal(t, "", w.Behave(0))
	proposeAtA(w)
	require.True(t, w.Writing(0))
}

func TestWriteHookCanCrashANodeBeforeDuringOrAfterAWrite(t *testing.T) {
	for tear, want := range map[Tear]uint64{TearBefore: 1, TearWithin: 1, TearAfter: 2} {
		w := twoNodeWorld(Settings{Sync: 100})
		proposeAtA(w)
		proposeAtA(w)
		asked := 0
		w.Hooks.Writes = func(n Node, field uint8, record []byte) Tear {
			require.EqualValues(t, asked+1, getUint64(record))
			asked++
			if asked == 2 {
				return tear
			}
			return NoTear
		}
		require.Equal(t, "", w.Sync(0))
		require.False(t, w.Up(0))
		require.Equal(t, 2, asked)
		require.Equal(t, want, getUint64(w.nodes[0].disk.Field(0)))
	}
}

// inheritingProcess is a process that implements Heir.
type inheritingProcess struct {
	selfIgnoringPingPong
	previous Process
}

func (h *inheritingProcess) Inherit(old Process) { h.previous = old }

func TestRestartedProcessReceivesItsPredecessorForReuse(t *testing.T) {
	w := twoNodeWorld(Settings{})
	proposeAtA(w)
	first := w.nodes[0].process
	w.newProcess = func(n Node) Process {
		return &inheritingProcess{selfIgnoringPingPong: selfIgnoringPingPong{pingPong{self: n}}}
	}
	w.Damage(0, []bool{true})
	require.Equal(t, "", w.Restart(0, nil)) // on a damaged disk it does not start
	require.Same(t, first, w.nodes[0].process)
	w.Wipe(0)
	require.Equal(t, "", w.Restart(0, nil))
	second := w.nodes[0].process.(*inheritingProcess)
	require.Same(t, first, second.previous)
	w.Renew(w.runConfig, w.protocolSchema, w.settings, w.newProcess)
	w.Start()
	require.Same(t, second, w.nodes[0].process.(*inheritingProcess).previous)
}
