package main

import (
	"archive/zip"
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
)

// writeArchive writes a built page as the zip file that package playground embeds. Each file that
// is large enough is compressed with Brotli, and the zip comment is the hash of the sources. The
// output is reproducible, because it has no timestamps or directory paths. Files that are unchanged
// in the earlier archive are copied from there instead of being compressed again.
func writeArchive(to, site, sources string, earlier fs.FS) error {
	var all bytes.Buffer
	w := zip.NewWriter(&all)
	if err := w.SetComment(sources); err != nil {
		return err
	}

	entries, err := os.ReadDir(site)
	if err != nil {
		return err
	}
	for _, e := range entries {
		name := e.Name()
		data, err := os.ReadFile(filepath.Join(site, name))
		if err != nil {
			return err
		}

		if len(data) >= minCompressBytes {
			name += ".br"
			if packed := findReusableCompressedCopy(earlier, name, data); packed != nil {
				data = packed
			} else if data, err = compressBrotli(data); err != nil {
				return err
			}
		}

		f, err := w.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Store})
		if err != nil {
			return err
		}
		if _, err := f.Write(data); err != nil {
			return err
		}
	}

	if err := w.Close(); err != nil {
		return err
	}
	return os.WriteFile(to, all.Bytes(), 0o644)
}

// findReusableCompressedCopy returns the compressed copy of the named file from an earlier archive.
// It returns nil unless that copy decompresses to data.
func findReusableCompressedCopy(archive fs.FS, name string, data []byte) []byte {
	packed, err := fs.ReadFile(archive, name)
	if err != nil {
		return nil
	}
	if plain, err := decompressBrotli(packed); err != nil || !bytes.Equal(plain, data) {
		return nil
	}
	return packed
}
