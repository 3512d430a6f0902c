package plain

import (
	"fmt"

	"github.com/synodlab/synod/native/internal/engine/base"
)

// Codec implements base.Codec for the entries and files of a plain machine.
type Codec struct{}

var (
	machineFormat = base.Format{
		Magic:  "synodsm1",
		Digest: fmt.Sprintf("rsm{Sessions:%d Window:%d}", maxSessions, sessionSeqWindow),
	}
	noopCommand = Codec{}.LevelCommand(0)
)

// Format implements base.Codec for a machine without versions.
func (Codec) Format() base.Format { return machineFormat }

// NoopCommand implements base.Codec.
func (Codec) NoopCommand() []byte { return noopCommand }

// LevelCommand implements base.Codec.
func (Codec) LevelCommand(level uint16) []byte {
	return le.AppendUint16([]byte{entryRaiseVersion}, level)
}

// MemoCommand implements base.Codec.
func (Codec) MemoCommand(old, new []byte) []byte {
	header := le.AppendUint32([]byte{entrySetMembershipMemo}, uint32(len(old)))
	return append(append(header, old...), new...)
}

// MemoWasSet implements base.Codec.
func (Codec) MemoWasSet(response []byte) (bool, error) { return len(response) > 0, nil }

// MustHold implements base.Codec. A rise of the version is held so that older code refuses the
// directory from the moment at which the new version is used.
func (Codec) MustHold(entry []byte) bool {
	setsMemo := len(entry) > 0 && entry[0] == entrySetMembershipMemo
	raisesVersion := len(entry) == 3 && entry[0] == entryRaiseVersion && le.Uint16(entry[1:]) > 0
	acceptsState := len(entry) > 0 && entry[0] == entryAcceptState
	return setsMemo || raisesVersion || acceptsState
}

// IsUrgent implements base.Codec.
func (Codec) IsUrgent(entry []byte) bool {
	return len(entry) > 0 && entry[0] != entryUserCommand && entry[0] != entryStatePiece
}

// Describe implements base.Codec.
func (Codec) Describe([]byte) string { return "command" }
