package main

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/andybalholm/brotli"
)

// smallest is the size below which a packed file is not worth its request header.
const smallest = 512

// compressAll writes NAME.br and NAME.gz beside every file, as static servers want them. What is
// packed already stays.
func compressAll(out string) error {
	entries, err := os.ReadDir(out)
	if err != nil {
		return err
	}
	for _, e := range entries {
		path := filepath.Join(out, e.Name())
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if ext := filepath.Ext(path); ext == ".br" || ext == ".gz" {
			continue
		}
		if _, missing := os.Stat(path + ".br"); missing != nil {
			err = compress(path, data)
		} else {
			err = writePacked(path+".gz", data, byGzip)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// compress writes both packed forms of a file, if they are worth it.
func compress(path string, data []byte) error {
	if len(data) < smallest {
		return nil
	}
	if err := writePacked(path+".br", data, byBrotli); err != nil {
		return err
	}
	return writePacked(path+".gz", data, byGzip)
}

func writePacked(path string, data []byte, pack func([]byte) ([]byte, error)) error {
	packed, err := pack(data)
	if err != nil {
		return err
	}
	return os.WriteFile(path, packed, 0o644)
}

// packedIn is a directory that keeps what was packed, by the hash of its content: to pack the core
// takes a minute and more, and it seldom changes. "" keeps nothing.
var packedIn string

// kept returns what pack makes of data, from the directory if it is there.
func kept(data []byte, ending string, pack func([]byte) ([]byte, error)) ([]byte, error) {
	if packedIn == "" || len(data) < 1<<16 {
		return pack(data)
	}
	sum := sha256.Sum256(data)
	path := filepath.Join(packedIn, hex.EncodeToString(sum[:16])+ending)
	if packed, err := os.ReadFile(path); err == nil {
		return packed, nil
	}
	packed, err := pack(data)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(packedIn, 0o755); err != nil {
		return nil, err
	}
	// Others may read it at any time: it appears whole.
	whole, err := os.CreateTemp(packedIn, "new")
	if err != nil {
		return nil, err
	}
	_, err = whole.Write(packed)
	if err = errors.Join(err, whole.Close()); err == nil {
		err = os.Rename(whole.Name(), path)
	}
	return packed, err
}

// byBrotli packs as small as it gets, with a window that holds all of the core: 16 MiB is the most
// that browsers take.
func byBrotli(data []byte) ([]byte, error) { return kept(data, ".br", brotliBest) }

func brotliBest(data []byte) ([]byte, error) {
	var packed bytes.Buffer
	w := brotli.NewWriterOptions(&packed, brotli.WriterOptions{
		Quality: brotli.BestCompression, LGWin: 24})
	if _, err := w.Write(data); err != nil {
		return nil, err
	}
	err := w.Close()
	return packed.Bytes(), err
}

func unbrotli(packed []byte) ([]byte, error) {
	return io.ReadAll(brotli.NewReader(bytes.NewReader(packed)))
}

func byGzip(data []byte) ([]byte, error) { return kept(data, ".gz", gzipBest) }

func gzipBest(data []byte) ([]byte, error) {
	var packed bytes.Buffer
	w, err := gzip.NewWriterLevel(&packed, gzip.BestCompression)
	if err != nil {
		return nil, err
	}
	if _, err := w.Write(data); err != nil {
		return nil, err
	}
	err = w.Close()
	return packed.Bytes(), err
}
