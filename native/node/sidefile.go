package node

import "github.com/synodlab/synod/native/internal/engine/storage"

// loadSideFile returns the data of a file, or the zero value if the file is missing or unusable.
// A node works without these files, and their facts stay true while an earlier release uses the
// directory.
func loadSideFile[T any](n *Node, name string) (data T) {
	data, _ = storage.LoadFacts[T](n.engine.SideFiles(), name)
	return data
}

// saveSideFile writes a file in the background, unless its content is unchanged.
func (n *Node) saveSideFile(name string, data any) {
	n.engine.SaveSideFile(name, storage.EncodeFacts(n.engine.Roster().OwnHello().Disk, data))
}
