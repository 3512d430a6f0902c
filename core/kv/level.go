package kv

// Level is the newest feature level whose commands this package can execute. A cluster uses the
// level that its log says, which is 0 until every node can do more.
const Level = 4

// LargeLevel is the feature level that brings Large commands and their parts, and lifts
// Limits.Leases.
const LargeLevel = 4

// authLevel brings users and roles: OpAuth, and commands that name their caller.
const authLevel = 2

// levelNeeded is the feature level that each operation needs. Below it every replica answers
// Malformed, as older programs do that do not know the operation: all answer alike, whichever
// program they run.
var levelNeeded = [ops]uint16{OpAlarm: 1, OpAuth: authLevel, OpMemo: memoLevel}

// Level returns the feature level that the log has come to. If it is above the constant Level, the
// driver must give the store no further command: it could not execute what others can.
func (s *Store) Level() uint16 { return s.level }

// raiseLevel executes OpLevel. A level never goes down, since commands that need it may be in the
// log.
func (s *Store) raiseLevel(to uint16) { s.level = max(s.level, to) }

// LevelNeeded returns the feature level that a command needs. A driver sees that the cluster uses
// it before it proposes the command.
func LevelNeeded(command []byte) uint16 {
	if isLarge(command) || OpOf(command) == OpPart {
		return LargeLevel
	}
	if len(command) > 0 && command[0] == callerVersion {
		return authLevel
	}
	if len(command) > 1 && command[0] == formatVersion && command[1] < byte(ops) {
		return levelNeeded[command[1]]
	}
	return 0
}

// RaisesLevel reports whether a command is an OpLevel. Only drivers may propose one: a level that
// is raised too early shuts out every node that cannot execute it.
func RaisesLevel(command []byte) bool {
	return OpOf(command) == OpLevel && (command[0] == formatVersion || isLarge(command))
}

// Level returns the feature level of the snapshot, as soon as its first chunk was read. Above the
// constant Level, errors that follow only say that this package is too old for it.
func (l *Loader) Level() uint16 {
	if l.s == nil {
		return 0
	}
	return l.s.level
}
