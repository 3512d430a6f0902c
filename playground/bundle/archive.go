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

// writeArchive writes a built page as the one file that package playground embeds: each file packed
// by brotli, and as comment the hash of the sources. Equal pages make equal bytes: nothing in it
// tells a time or a place. Files that the earlier archive holds unchanged are not packed again.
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
		if len(data) >= smallest {
			name += ".br"
			if packed := packedBefore(earlier, name, data); packed != nil {
				data = packed
			} else if data, err = byBrotli(data); err != nil {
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

// packedBefore returns a file of an archive if it unpacks to data, else nil.
func packedBefore(archive fs.FS, name string, data []byte) []byte {
	packed, err := fs.ReadFile(archive, name)
	if err != nil {
		return nil
	}
	if plain, err := unbrotli(packed); err != nil || !bytes.Equal(plain, data) {
		return nil
	}
	return packed
}

// errBehind is told to people who need not do anything about it at once.
var errBehind = errors.New("the released page is older than its sources: " +
	"`make page` renews it, in the last commit before others get them")

// check compares the sources with those of an archive.
func check(archive string) error {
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
		return errBehind
	}
	return nil
}

// made are the folders and files that a page is made of; tests are no part of it. The module file
// says which bundler and which libraries.
var made = []string{"core", "go.mod", "playground/bundle", "playground/icon.png",
	"playground/icon.svg", "playground/index.html", "playground/lessons",
	"playground/levels", "playground/package-lock.json", "playground/panels.css",
	"playground/src", "playground/style.css", "wasm/synod"}

// hashSources is one hash of the names and contents of all that a page is made of.
func hashSources(root fs.FS) (string, error) {
	hash := sha256.New()
	for _, top := range made {
		err := fs.WalkDir(root, top, func(name string, d fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case d.IsDir() && d.Name() == "testdata":
				return fs.SkipDir
			case d.IsDir() || !source(name):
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

// source tells what a person wrote for the page from tests, texts, and what an editor left behind.
func source(name string) bool {
	switch path.Ext(name) {
	case ".go":
		return !strings.HasSuffix(name, "_test.go")
	case ".css", ".html", ".json", ".mod", ".png", ".svg", ".synod", ".ts":
		return true
	case ".md":
		return strings.HasPrefix(name, "playground/lessons/")
	}
	return false
}
