package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"time"
)

// tarball collects the entries of a tar archive, in the order in which they are added.
type tarball struct {
	headers []tar.Header
	bodies  [][]byte
}

func (t *tarball) addFile(name string, mode int64, data []byte) {
	t.headers = append(t.headers, tar.Header{Name: name, Mode: mode, Size: int64(len(data))})
	t.bodies = append(t.bodies, data)
}

func (t *tarball) addDir(name string, mode int64, owner int) {
	t.headers = append(t.headers, tar.Header{
		Typeflag: tar.TypeDir,
		Name:     name + "/",
		Mode:     mode,
		Uid:      owner,
		Gid:      owner,
	})
	t.bodies = append(t.bodies, nil)
}

// bytes returns the archive, with the modification time of every entry set to made.
func (t *tarball) bytes(made time.Time) ([]byte, error) {
	var all bytes.Buffer
	w := tar.NewWriter(&all)
	for i := range t.headers {
		t.headers[i].ModTime = made
		if err := w.WriteHeader(&t.headers[i]); err != nil {
			return nil, err
		}
		if _, err := w.Write(t.bodies[i]); err != nil {
			return nil, err
		}
	}
	err := w.Close()
	return all.Bytes(), err
}

func gzipped(data []byte) ([]byte, error) {
	var small bytes.Buffer
	w, err := gzip.NewWriterLevel(&small, gzip.BestCompression)
	if err != nil {
		return nil, err
	}
	if _, err := w.Write(data); err != nil {
		return nil, err
	}
	err = w.Close()
	return small.Bytes(), err
}

func sha256Digest(data []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(data)) }
