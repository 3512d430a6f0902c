package plain

import (
	"fmt"

	"github.com/synodlab/synod/native/internal/rsm/base"
)

// Codec implements base.Codec for the entries and files of a plain machine.
type Codec struct{}

var (
	format = base.Format{Magic: "synodsm1",
		Digest: fmt.Sprintf("rsm{Sessions:%d Window:%d}", maxSessions, sessionWindow)}
	noop = Codec{}.LevelCommand(0)
)

// Format implements base.Codec for a machine without versions.
func (Codec) Format() base.Format { return format }

// NoopCommand implements base.Codec.
func (Codec) NoopCommand() []byte { return noop }

// LevelCommand implements base.Codec.
func (Codec) LevelCommand(level uint16) []byte { return le.AppendUint16([]byte{raiseLevel}, level) }

// MemoCommand implements base.Codec.
func (Codec) MemoCommand(old, new []byte) []byte {
	return append(append(le.AppendUint32([]byte{setMemo}, uint32(len(old))), old...), new...)
}

// MemoWasSet implements base.Codec.
func (Codec) MemoWasSet(response []byte) (bool, error) { return len(response) > 0, nil }

// MustHold implements base.Codec. A rise of the version is held so that older code refuses the
// directory from the moment at which the new version is used.
func (Codec) MustHold(entry []byte) bool {
	return len(entry) > 0 && entry[0] == setMemo ||
		len(entry) == 3 && entry[0] == raiseLevel && le.Uint16(entry[1:]) > 0
}

// IsUrgent implements base.Codec.
func (Codec) IsUrgent(entry []byte) bool { return len(entry) > 0 && entry[0] != userCommand }

// Describe implements base.Codec.
func (Codec) Describe([]byte) string { return "command" }
