package storage

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
)

const factsFileVersion = 1

var errOtherDisk = errors.New("it belongs to another disk")

// factsFile is the JSON form of a small file in which a node keeps facts across restarts.
type factsFile[T any] struct {
	Version int    `json:"version"`
	Disk    string `json:"disk"` // the disk's ID, in hexadecimal
	Data    T      `json:"data"`
	Sum     uint32 `json:"sum"` // Checksum of Data
}

// EncodeFacts returns the content of a file that holds data, and belongs to the given disk.
func EncodeFacts[T any](disk [16]byte, data T) []byte {
	b, err := json.Marshal(factsFile[T]{
		Version: factsFileVersion,
		Disk:    hex.EncodeToString(disk[:]),
		Data:    data,
		Sum:     Checksum(data),
	})
	if err != nil {
		panic(err) // numbers and strings can always be encoded
	}
	return append(b, '\n')
}

// DecodeFacts decodes the result of EncodeFacts. With an error, it returns the zero value.
func DecodeFacts[T any](disk [16]byte, b []byte) (data T, err error) {
	var f factsFile[T]
	if err := json.Unmarshal(b, &f); err != nil {
		return data, err
	}

	switch {
	case f.Version != factsFileVersion:
		return data, fmt.Errorf("it has version %d, expected %d", f.Version, factsFileVersion)
	case f.Disk != hex.EncodeToString(disk[:]):
		return data, errOtherDisk
	case f.Sum != Checksum(f.Data):
		return data, errors.New("it is damaged: checksum mismatch")
	}
	return f.Data, nil
}
