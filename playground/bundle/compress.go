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

// minCompressBytes is the size below which compression saves too little to be worthwhile.
const minCompressBytes = 512

// compressAll writes NAME.br and NAME.gz next to every file in out, where static servers look for
// them. It keeps an existing NAME.br.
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
			err = writeCompressedCopies(path, data)
		} else {
			err = writeCompressed(path+".gz", data, compressGzip)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// writeCompressedCopies writes the Brotli and gzip copies of a file, unless the file is too small.
func writeCompressedCopies(path string, data []byte) error {
	if len(data) < minCompressBytes {
		return nil
	}
	if err := writeCompressed(path+".br", data, compressBrotli); err != nil {
		return err
	}
	return writeCompressed(path+".gz", data, compressGzip)
}

func writeCompressed(path string, data []byte, pack func([]byte) ([]byte, error)) error {
	packed, err := pack(data)
	if err != nil {
		return err
	}
	return os.WriteFile(path, packed, 0o644)
}

// compressionCacheDir is the directory that caches compressed files by the hash of their content,
// or "" for no cache. Compressing the core takes over a minute, and the core seldom changes.
var compressionCacheDir string

// compressCached returns pack(data), using the cache in compressionCacheDir for large files.
func compressCached(data []byte, ending string, pack func([]byte) ([]byte, error)) ([]byte, error) {
	if compressionCacheDir == "" || len(data) < 1<<16 {
		return pack(data)
	}

	sum := sha256.Sum256(data)
	path := filepath.Join(compressionCacheDir, hex.EncodeToString(sum[:16])+ending)
	if packed, err := os.ReadFile(path); err == nil {
		return packed, nil
	}

	packed, err := pack(data)
	if err != nil {
		return nil, err
	}

	if err := os.MkdirAll(compressionCacheDir, 0o755); err != nil {
		return nil, err
	}
	// Other builds may read the cache concurrently, so create the file atomically.
	whole, err := os.CreateTemp(compressionCacheDir, "new")
	if err != nil {
		return nil, err
	}
	_, err = whole.Write(packed)
	if err = errors.Join(err, whole.Close()); err == nil {
		err = os.Rename(whole.Name(), path)
	}
	return packed, err
}

// compressBrotli compresses data at the highest quality. Its 16 MiB window, the largest that
// browsers accept, covers the whole core.
func compressBrotli(data []byte) ([]byte, error) {
	return compressCached(data, ".br", compressBrotliUncached)
}

func compressBrotliUncached(data []byte) ([]byte, error) {
	var packed bytes.Buffer
	w := brotli.NewWriterOptions(&packed, brotli.WriterOptions{
		Quality: brotli.BestCompression,
		LGWin:   24,
	})
	if _, err := w.Write(data); err != nil {
		return nil, err
	}
	err := w.Close()
	return packed.Bytes(), err
}

func decompressBrotli(packed []byte) ([]byte, error) {
	return io.ReadAll(brotli.NewReader(bytes.NewReader(packed)))
}

func compressGzip(data []byte) ([]byte, error) {
	return compressCached(data, ".gz", compressGzipUncached)
}

func compressGzipUncached(data []byte) ([]byte, error) {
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
