package plain

import (
	"errors"
	"io"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// Probe implements base.UserMachine.
func (m *Machine) Probe(paxos.Slot) (view io.WriterTo) {
	if err := m.Commit(); err != nil {
		return failedSnapshot{err}
	}
	defer func() {
		if recover() != nil { // see InitialDigest
			view = failedSnapshot{base.ErrEmptySnapshot}
		}
	}()
	return probingView{m.userMachine.Snapshot()}
}

// A probingView stops the user's view at its first byte.
type probingView struct{ view io.WriterTo }

// WriteTo implements io.WriterTo.
func (v probingView) WriteTo(io.Writer) (_ int64, err error) {
	var empty comparingWriter
	defer func() {
		// Any other error may pass, and says nothing about the data.
		ended := recover() != nil || err == nil || errors.Is(err, errors.ErrUnsupported)
		if ended && !empty.differs {
			err = base.ErrEmptySnapshot
		}
	}()
	_, err = v.view.WriteTo(&empty)
	return 0, err
}
