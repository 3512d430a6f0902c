package backupfile

import (
	"errors"
	"os"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/snapfile"
)

// Read loads a snapshot file, which may be gzipped, and returns the ID of its cluster, or 0
// if the file does not name it. It reports its progress, from 0 to 1.
func Read(name string, progress func(float64)) (s *kv.Store, cluster uint64, err error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, 0, err
	}
	defer file.Close()
	if info, err := file.Stat(); err != nil || !info.Mode().IsRegular() {
		return nil, 0, errors.Join(err, errors.New("not a regular file"))
	}

	unpacked, done, err := Unpack(file)
	if err != nil {
		return nil, 0, err
	}
	defer done()

	info, err := unpacked.Stat()
	if err != nil {
		return nil, 0, err
	}
	s, _, err = snapfile.Read(unpacked, info.Size(), snapfile.Options{Progress: progress},
		node.NewBuilder())
	if err != nil {
		return nil, 0, err
	}

	cluster, err = Cluster(unpacked, info.Size())
	return s, cluster, err
}
