package kv

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// releasedLevels holds the level of each operation up to releasedLevel. Extend both after a release
// that has raised Level, and never change an entry.
var releasedLevels = map[Op]uint16{
	OpRange: 0, OpPut: 0, OpDelete: 0, OpTxn: 0, OpCompact: 0, OpHash: 0,
	OpLeaseGrant: 0, OpLeaseRevoke: 0, OpLeaseKeepAlive: 0, OpLeaseExpire: 0,
	OpLeaseTimeToLive: 0, OpLeases: 0, OpLevel: 0,
	OpAlarm: 1, OpAuth: 2, OpMemo: 2, OpPart: 4,
}

const releasedLevel = 4

func TestEveryOperationHasItsFeatureLevel(t *testing.T) {
	for op := OpRange; op < numOpKinds; op++ {
		level := featureLevelByOp[op]
		if released, found := releasedLevels[op]; found {
			assert.Equal(t, released, level, "operation %d is released, so its level must stay", op)
		} else if level <= releasedLevel || level > Level {
			t.Errorf("operation %d is new: raise Level, and enter it in featureLevelByOp in core/kv/feature_level.go",
				op)
		}
	}
}

func TestCommandNeedsTheHighestOfItsLevels(t *testing.T) {
	// OpHash stands in for an operation of the next level.
	defer func() { featureLevelByOp[OpHash] = 0 }()
	for _, own := range []uint16{0, Level + 1} {
		featureLevelByOp[OpHash] = own
		for r, level := range map[*Request]uint16{
			{Op: OpHash}: 0,
			{Op: OpHash, Caller: Caller{User: "app"}}: authFeatureLevel,
			{Op: OpHash, Large: true}:                 LargeLevel,
		} {
			assert.Equal(t, max(own, level), LevelNeeded(AppendRequest(nil, r)))
		}
	}
}
