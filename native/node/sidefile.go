package node

import "github.com/synodlab/synod/native/internal/engine/storage"

// loadSideFile returns the data of a file, or the zero value if the file is missing or unusable.
// A node works without these files, and their facts stay true while an earlier release uses the
// directory.
func loadSideFile[T any](n *Node, name string) (data T) {
	b, err := n.engine.ReadSideFile(name)
	if err != nil {
		return data // package disk has logged any error other than a missing file
	}
	if data, err = storage.DecodeFacts[T](n.engine.Roster().OwnHello().Disk, b); err != nil {
		n.cfg.Logger.Warn("ignoring a file of the data directory; the node works without it",
			"file", name, "err", err)
	}
	return data
}

// saveSideFile writes a file in the background, unless its content is unchanged.
func (n *Node) saveSideFile(name string, data any) {
	n.engine.SaveSideFile(name, storage.EncodeFacts(n.engine.Roster().OwnHello().Disk, data))
}
