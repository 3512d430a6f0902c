package kv

// Level is the highest feature level that this package supports. The level that a cluster uses is
// recorded in its log. It starts at 0 and is raised only when every node supports the new level.
const Level = 4

// LargeLevel is the feature level that introduces Large commands and OpPart, and removes the limit
// Limits.Leases.
const LargeLevel = 4

// authFeatureLevel is the feature level that introduces OpAuth and commands that name their caller.
const authFeatureLevel = 2

// featureLevelByOp holds the feature level that each operation requires. Below that level the
// operation is Malformed, just as it is for older releases that do not know it, so all replicas
// give the same response whichever release they run.
var featureLevelByOp = [numOpKinds]uint16{
	OpAlarm: 1,
	OpAuth:  authFeatureLevel,
	OpMemo:  metadataFeatureLevel,
	OpPart:  LargeLevel,
}

// Level returns the feature level set by the commands applied so far. If it exceeds the constant
// Level, the caller must stop applying commands, because this package cannot execute everything
// that the other replicas can.
func (s *Store) Level() uint16 { return s.featureLevel }

// raiseFeatureLevel executes OpLevel. The level never decreases, because the log may already hold
// commands that need it.
func (s *Store) raiseFeatureLevel(to uint16) { s.featureLevel = max(s.featureLevel, to) }

// LevelNeeded returns the feature level that a command requires, which is the highest of those of
// its operation, its caller and its size. A server must make sure that the cluster is at that level
// before it proposes the command.
func LevelNeeded(command []byte) uint16 {
	var level uint16
	op := OpOf(command)
	if op < numOpKinds {
		level = featureLevelByOp[op]
	}

	switch {
	case len(command) == 0:
		return 0
	case isLargeCommand(command), op == OpPart:
		return max(level, LargeLevel)
	case command[0] == authRequestFormatVersion:
		return max(level, authFeatureLevel)
	case command[0] == formatVersion:
		return level
	}
	return 0 // an unknown format is Malformed at every level
}

// RaisesLevel reports whether a command is an OpLevel. Only a server may propose one, never a
// client, because raising the feature level too early locks out every node that does not support
// it.
func RaisesLevel(command []byte) bool {
	return OpOf(command) == OpLevel && (command[0] == formatVersion || isLargeCommand(command))
}

// Level returns the feature level of the snapshot, or 0 until its first chunk has been read. If the
// result exceeds the constant Level, any decoding errors mean only that this package is too old to
// read the snapshot.
func (l *Loader) Level() uint16 {
	if l.store == nil {
		return 0
	}
	return l.store.featureLevel
}
