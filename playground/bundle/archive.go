package main

import (
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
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

// errStaleArchive reports that the archive is older than its sources. That is normal between
// releases, but the archive must be rebuilt for a release.
var errStaleArchive = errors.New("the released page is older than its sources; " +
	"run `make page` to rebuild it before you tag a release")

// checkArchiveUpToDate returns errStaleArchive if the archive was built from different sources than
// the current ones.
func checkArchiveUpToDate(archive string) error {
	r, err := zip.OpenReader(archive)
	if err != nil {
		return err
	}
	defer r.Close()
	now, err := hashSources(os.DirFS("."))
	if err != nil {
		return err
	}
	if r.Comment != now {
		return errStaleArchive
	}
	return nil
}

// sourcePaths lists the directories and files from which the page is built. It includes go.mod,
// which pins the versions of the bundler and the libraries.
var sourcePaths = []string{"core", "go.mod", "playground/bundle", "playground/icon.png",
	"playground/icon.svg", "playground/index.html", "playground/lessons",
	"playground/levels", "playground/package-lock.json", "playground/panels.css",
	"playground/src", "playground/style.css", "wasm/synod", codeTable}

// codeTable is the only page of the manual that the playground shows too.
const codeTable = "playground/docs/course-to-code.md"

// hashSources returns a hash of the names and contents of the page's source files.
func hashSources(root fs.FS) (string, error) {
	hash := sha256.New()
	for _, top := range sourcePaths {
		err := fs.WalkDir(root, top, func(name string, d fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case d.IsDir() && d.Name() == "testdata":
				return fs.SkipDir
			case d.IsDir() || !isSourceFile(name):
				return nil
			}
			data, err := fs.ReadFile(root, name)
			fmt.Fprintf(hash, "%s %x\n", name, sha256.Sum256(data))
			return err
		})
		if err != nil {
			return "", err
		}
	}
	return "sources sha256:" + hex.EncodeToString(hash.Sum(nil)), nil
}

// isSourceFile reports whether a file is a source of the page, as opposed to a test, a document or
// an editor's backup file.
func isSourceFile(name string) bool {
	switch path.Ext(name) {
	case ".go":
		return !strings.HasSuffix(name, "_test.go")
	case ".css", ".html", ".json", ".mod", ".png", ".svg", ".synod", ".ts":
		return true
	case ".md":
		return strings.HasPrefix(name, "playground/lessons/") || name == codeTable
	}
	return false
}
