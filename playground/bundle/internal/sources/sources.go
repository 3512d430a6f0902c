// Package sources identifies the files from which the page is built. It imports only the standard
// library, so that `make play` can check the released page without compiling the bundler.
package sources

import (
	"archive/zip"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"
)

// errStale reports that the archive is older than its sources. That is normal between
// releases, but the archive must be rebuilt for a release.
var errStale = errors.New(
	"the released page is older than its sources; run `make page` to rebuild it before you tag a release")

// CheckArchive returns an error unless the archive was built from the sources in root.
func CheckArchive(archive string, root fs.FS) error {
	r, err := zip.OpenReader(archive)
	if err != nil {
		return err
	}
	defer r.Close()
	now, err := Hash(root)
	if err != nil {
		return err
	}
	if r.Comment != now {
		return errStale
	}
	return nil
}

// sourcePaths lists the directories and files from which the page is built. It includes go.mod,
// which pins the versions of the bundler and the libraries.
var sourcePaths = []string{
	"core", "go.mod", "playground/bundle", "playground/icon.png",
	"playground/icon.svg", "playground/index.html", "playground/lessons",
	"playground/levels", "playground/package-lock.json", "playground/panels.css",
	"playground/src", "playground/style.css", "wasm/synod", codeTable, teachingGuide,
}

// The playground shows parts of these pages of the manual too.
const (
	codeTable     = "playground/docs/course-to-code.md"
	teachingGuide = "playground/docs/teaching.md"
)

// Hash returns a hash of the names and contents of the page's source files.
func Hash(root fs.FS) (string, error) {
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
	if strings.HasPrefix(path.Base(name), ".") {
		return false
	}
	switch path.Ext(name) {
	case ".go":
		return !strings.HasSuffix(name, "_test.go")
	case ".css", ".html", ".json", ".mod", ".png", ".svg", ".synod", ".ts":
		return true
	case ".md":
		return strings.HasPrefix(name, "playground/lessons/") || name == codeTable || name == teachingGuide
	}
	return false
}
