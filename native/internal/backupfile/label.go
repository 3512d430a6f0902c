// Package backupfile handles the outer layers of a backup of the key-value store: its compression,
// and the label that names its cluster. Package snapfile reads and writes the database inside.
//
// A snapshot does not say which cluster it is from, so `synod backup` inserts a label:
//
//	database  as the node sent it
//	label     "synod backup of cluster ", the ID (8, big-endian), and zeros up to 4096 bytes
//	checksum  the SHA-256 of both (32)
//
// A bbolt database may be followed by unused pages, so etcd and package snapfile ignore the label.
package backupfile

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"io"
)

const (
	labelMagic = "synod backup of cluster "
	labelBytes = 4096
)

// Label returns the label for a backup of a cluster.
func Label(cluster uint64) []byte {
	label := make([]byte, labelBytes)
	binary.BigEndian.PutUint64(label[copy(label, labelMagic):], cluster)
	return label
}

// Cluster returns the ID in the label of an uncompressed backup, or 0 if it has no label.
func Cluster(file io.ReaderAt, size int64) (uint64, error) {
	label := make([]byte, labelBytes)
	if _, err := file.ReadAt(label, size-sha256.Size-labelBytes); err != nil {
		return 0, err
	}
	if id := binary.BigEndian.Uint64(label[len(labelMagic):]); bytes.Equal(label, Label(id)) {
		return id, nil
	}
	return 0, nil
}
