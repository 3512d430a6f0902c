package main

import (
	"bytes"
	"context"
	"io"

	"github.com/synodlab/synod/native/rsm"
)

// openSynod starts a node of native/rsm with its default settings.
func openSynod(c NodeConfig, m *checksumMachine) (node, error) {
	group, err := rsm.Open(rsm.Config{Dir: c.Dir, Node: c.ID, Peers: c.Peers}, synodMachine{m})
	if err != nil {
		return nil, err
	}
	return &synodNode{c.ID, group}, nil
}

type synodNode struct {
	id    int
	group *rsm.Group
}

func (n *synodNode) submit(ctx context.Context, command []byte) error {
	_, err := n.group.Do(ctx, command)
	return err
}

func (n *synodNode) isLeader() bool { return n.group.Status().Leader == n.id }
func (n *synodNode) close() error   { return n.group.Close() }

// synodMachine implements rsm.Machine.
type synodMachine struct{ *checksumMachine }

func (m synodMachine) Apply(_ uint64, command []byte) []byte {
	m.apply(command)
	return nil
}

func (m synodMachine) Snapshot() io.WriterTo     { return bytes.NewReader(m.snapshot()) }
func (m synodMachine) Restore(r io.Reader) error { return m.restore(r) }
