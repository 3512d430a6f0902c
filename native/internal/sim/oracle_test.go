package sim

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/synodlab/synod/native/internal/sim/memfs"
)

func TestOnlyAnUnreadableBlockAtTheNextRecordHidesTheEndOfTheLog(t *testing.T) {
	const file, block = "log-00000001", 3 * diskBlockBytes
	files := memfs.New(diskCapacityBytes)
	files.Replace(file, make([]byte, 2*block))
	for end, hidden := range map[int]bool{
		block - recordFrameBytes:     false,
		block - recordFrameBytes + 1: true,
		block:                        true,
		block + diskBlockBytes:       false,
	} {
		l := damageAssessment{damagedDisk: files, dataDirContents: &dataDirContents{
			logRecords: []storedLogRecord{{file: file, endOffset: end}}}}
		assert.Equal(t, hidden, l.hidesLogEnd([]Damage{{unreadableBlock, file, block}}), end)
		assert.False(t, l.hidesLogEnd([]Damage{{zeroedBlock, file, block}}), end)
	}
}
