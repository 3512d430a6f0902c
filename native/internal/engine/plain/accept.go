package plain

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// This file makes the state of one node the state of all. Its snapshot travels through the log, so
// every node restores it in the same slot, including one that is down or restarts meanwhile.

// maxAcceptedBytes limits that snapshot, which every node holds in memory.
const maxAcceptedBytes = 256 << 20

// An incomingState is a snapshot of which the log has delivered a part.
type incomingState struct {
	begunAt paxos.Slot // identifies the transfer; 0 if none is in progress
	data    []byte
}

func (s incomingState) appendTo(b []byte) []byte {
	b = le.AppendUint32(le.AppendUint64(b, uint64(s.begunAt)), uint32(len(s.data)))
	return append(b, s.data...)
}

func readIncomingState(r io.Reader) (incomingState, error) {
	var head [8 + 4]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return incomingState{}, err
	}
	begunAt := paxos.Slot(le.Uint64(head[:]))
	// Without a transfer, the snapshot would have been written in an older format.
	if begunAt == 0 {
		return incomingState{}, errors.New("its transfer of a state has no slot")
	}

	var data bytes.Buffer // it grows with the input, so a wrong length allocates nothing
	_, err := io.CopyN(&data, r, int64(le.Uint32(head[8:])))
	return incomingState{begunAt, data.Bytes()}, err
}

var errAcceptInterrupted = fmt.Errorf(
	"%w: another request changed the state while it was being accepted: stop all writes, and try again",
	base.ErrBusy)

// ErrNotRestorable reports that the user's machine has failed to restore the state to accept.
var ErrNotRestorable = errors.New(
	"this node's Restore rejects the state of AcceptState: " +
		"see the log, correct Restore or Snapshot, and restart this node, which serves no clients until then")

// Accept implements rsm.Group.AcceptState. maxBytes is the cluster's size limit for an entry.
func (m *Machine) Accept(ctx context.Context, n *engine.Node, maxBytes int) error {
	id, err := n.DoInAnyState(ctx, []byte{entryBeginState})
	if err != nil {
		return err
	}

	// A command that precedes this view has also ended the transfer, so none can be lost.
	snapshot := &limitedBuffer{limit: maxAcceptedBytes}
	var viewErr error
	err = Guard(func() {
		m.ownTransfer = paxos.Slot(le.Uint64(id))
		viewErr = m.writeAcceptableState(snapshot)
		n.LogRestoreLoss()
	}, func(read func()) error { return n.ReadStale(ctx, read) })
	if snapshot.overflowed {
		return fmt.Errorf("%w: a state of more than %d bytes cannot be accepted: "+
			"save it with `synod backup --allow-stale`, and restore that backup",
			base.ErrTooLarge, maxAcceptedBytes)
	}
	if err = cmp.Or(err, viewErr); err != nil {
		return err
	}

	send := func(kind byte, body []byte) error {
		taken, err := n.DoInAnyState(ctx, slices.Concat([]byte{kind}, id, body))
		if err == nil && len(taken) == 0 {
			return errAcceptInterrupted
		}
		return err
	}
	for piece := range slices.Chunk(snapshot.data, maxBytes-1-len(id)) {
		if err := send(entryStatePiece, piece); err != nil {
			return err
		}
	}
	if err := send(entryAcceptState, nil); err != nil {
		return err
	}
	if err := n.CheckState(); err != nil {
		return fmt.Errorf("the state was accepted, but %w", err)
	}
	return nil
}

// writeAcceptableState writes a snapshot that the machine has shown it can restore, which every
// node will have to do at every start once it is in the log.
func (m *Machine) writeAcceptableState(w *limitedBuffer) error {
	_, err := m.userView().WriteTo(w)
	// A failed trial would destroy the only copy of a database, which this node never has to restore.
	if err != nil || m.diskMachine != nil {
		return err
	}

	lost, ok := m.tryRestore(w.data)
	if !ok {
		return ErrNotRestorable
	}
	if lost == "" {
		return nil
	}

	// The operator accepts the loss, so the nodes get the state without that value, and have nothing
	// to lose. Until that entry is chosen, this machine lacks data that its peers have.
	m.loss.Store(&base.RestoreLoss{Detail: describeLoss(lost), Refuses: true})
	w.data = nil
	_, err = m.userView().WriteTo(w)
	return err
}

// tryRestore is restoreAndCheck for the machine's own snapshot. A failure may have damaged the
// machine, so the node then refuses until a restart has rebuilt its state.
func (m *Machine) tryRestore(snapshot []byte) (lost string, ok bool) {
	var err error
	defer func() {
		if !ok {
			m.refuseAfterRestore(cmp.Or(err, fmt.Errorf("it panicked: %v", recover())))
		}
	}()
	lost, err = m.restoreAndCheck(&errorTrackingReader{Reader: bytes.NewReader(snapshot)})
	return lost, err == nil
}

// refuseAfterRestore takes the machine out of service until the process restarts.
func (m *Machine) refuseAfterRestore(cause error) {
	err := fmt.Errorf("rsm: the machine could not restore the state of AcceptState: %w", cause)
	m.loss.Store(&base.RestoreLoss{Detail: err.Error(), Refuses: true})
	// The cause may quote the state, and later calls return fatalErr. A machine on disk stops its
	// node instead, which has to say why.
	m.fatalErr = ErrNotRestorable
	if m.diskMachine != nil {
		m.fatalErr = err
	}
}

// userView returns a view of only the user's data.
func (m *Machine) userView() sizeReportingSnapshot {
	view := sizeReportingSnapshot{userData: failedSnapshot{m.fatalErr}, onWritten: func(int64) {}}
	if m.fatalErr == nil {
		view.userData = m.userMachine.Snapshot()
	}
	return view
}

// applyStateEntry executes one step of a transfer. The response is empty if the entry does not
// belong to the transfer in progress.
func (m *Machine) applyStateEntry(slot paxos.Slot, kind byte, body []byte) (r base.Result) {
	incoming := &m.metadata.incoming
	continues := len(body) >= 8 && incoming.begunAt != 0 &&
		paxos.Slot(le.Uint64(body)) == incoming.begunAt
	switch {
	case kind == entryBeginState:
		*incoming = incomingState{begunAt: slot}
	case !continues:
		return r
	case kind == entryStatePiece:
		incoming.data = append(incoming.data, body[8:]...)
	default:
		m.restoreAccepted(slot, *incoming)
		*incoming = incomingState{}
		r.Accepted = true
	}
	r.Response = le.AppendUint64(nil, uint64(slot))
	return r
}

// restoreAccepted replaces the user's data and the digest of its results.
func (m *Machine) restoreAccepted(slot paxos.Slot, state incomingState) {
	s := &m.metadata
	if slot <= s.applied.slot || m.userMachine == nil || m.Commit() != nil {
		return
	}

	// The digest is never 0, so a node that does not understand these entries gets another hash.
	s.applied = appliedPosition{
		slot:           slot,
		commandHash:    s.commandHash,
		resultDigest:   uint64(slot) * fnvPrime,
		machineVersion: s.featureLevel,
	}
	m.appliedCommandBytes += int64(len(state.data))

	// A crash within Restore could destroy the only copy of a database. A machine in memory is
	// restored anyway, so that it loses whatever the other nodes lose.
	if m.diskMachine != nil && m.ownTransfer == state.begunAt {
		_ = m.commitDurably(s.applied) // the next Commit returns the error
		return
	}
	err := m.replaceUserData(true, func() (string, error) {
		return m.restoreAndCheck(&errorTrackingReader{Reader: bytes.NewReader(state.data)})
	})
	if err != nil {
		m.refuseAfterRestore(err)
	}
}
