package node

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/synodlab/synod/native/internal/engine/storage"
)

const sideFileVersion = 1

// sideFile is the JSON form of a small file in which a node keeps facts about its store across
// restarts. These facts stay true while an earlier release uses the directory and ignores the file.
// A node works without them, so it also ignores a file that it cannot trust.
type sideFile[T any] struct {
	Version int    `json:"version"`
	Disk    string `json:"disk"` // the disk's ID, in hexadecimal
	Data    T      `json:"data"`
	Sum     uint32 `json:"sum"` // storage.Checksum of Data
}

func encodeSideFile[T any](disk [16]byte, data T) []byte {
	b, err := json.Marshal(sideFile[T]{sideFileVersion, hex.EncodeToString(disk[:]), data,
		storage.Checksum(data)})
	if err != nil {
		panic(err) // numbers and strings can always be encoded
	}
	return append(b, '\n')
}

func decodeSideFile[T any](disk [16]byte, b []byte) (data T, err error) {
	var f sideFile[T]
	switch err := json.Unmarshal(b, &f); {
	case err != nil:
		return data, err
	case f.Version != sideFileVersion:
		return data, fmt.Errorf("it has version %d, expected %d", f.Version, sideFileVersion)
	case f.Disk != hex.EncodeToString(disk[:]):
		return data, errors.New("it belongs to another disk")
	case f.Sum != storage.Checksum(f.Data):
		return data, errors.New("it is damaged: checksum mismatch")
	}
	return f.Data, nil
}

// loadSideFile returns the data of a file, or the zero value if the file is missing or unusable.
func loadSideFile[T any](n *Node, name string) (data T) {
	b, err := n.engine.ReadSideFile(name)
	if err != nil {
		return data // package disk has logged any error other than a missing file
	}
	if data, err = decodeSideFile[T](n.engine.Roster().OwnHello().Disk, b); err != nil {
		n.cfg.Logger.Warn("ignoring a file of the data directory; the node works without it",
			"file", name, "err", err)
	}
	return data
}

// saveSideFile writes a file in the background, unless its content is unchanged.
func (n *Node) saveSideFile(name string, data any) {
	n.engine.SaveSideFile(name, encodeSideFile(n.engine.Roster().OwnHello().Disk, data))
}
