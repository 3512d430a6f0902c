package playground

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"io/fs"
	"mime"
	"path"
	"strings"
	"sync"

	"github.com/andybalholm/brotli"
)

// encodedBodies holds a file's contents by encoding: "" for uncompressed, "br" or "gzip".
type encodedBodies map[string][]byte

// encodingByExt maps the extensions of compressed files to their content encodings.
var encodingByExt = map[string]string{".br": "br", ".gz": "gzip"}

// contentTypes maps extensions to content types. It overrides the operating system's table, which
// may be wrong, because a browser refuses to run a script that is served as plain text.
var contentTypes = map[string]string{
	".css": "text/css; charset=utf-8", ".html": "text/html; charset=utf-8",
	".js": "text/javascript; charset=utf-8", ".json": "application/json",
	".png": "image/png", ".svg": "image/svg+xml", ".txt": "text/plain; charset=utf-8",
	".wasm": "application/wasm",
}

// file is one file of the page. The embedded archive holds large files only in Brotli form, which
// browsers accept on loopback and over TLS. The other encodings are computed on first use.
type file struct {
	contentType, etag string
	stored            encodedBodies
	plain             func() ([]byte, error)
	gzip              func() ([]byte, error)
}

// readEncodedFiles reads all files in folder, and groups the encodings of each file under its name.
func readEncodedFiles(folder fs.FS) map[string]*file {
	entries, err := fs.ReadDir(folder, ".")
	if err != nil {
		return nil // every request then gets 404 Not Found
	}
	found := map[string]encodedBodies{}
	for _, e := range entries {
		data, err := fs.ReadFile(folder, e.Name())
		if err != nil || e.IsDir() {
			continue
		}
		encoding := encodingByExt[path.Ext(e.Name())]
		name := e.Name()
		if encoding != "" {
			name = strings.TrimSuffix(name, path.Ext(name))
		}
		if found[name] == nil {
			found[name] = encodedBodies{}
		}
		found[name][encoding] = data
	}
	files := map[string]*file{}
	for name, f := range found {
		files[name] = newFile(name, f)
	}
	return files
}

func newFile(name string, found encodedBodies) *file {
	hash := sha256.New()
	for _, encoding := range []string{"", "br", "gzip"} {
		hash.Write(found[encoding])
	}
	f := &file{stored: found, contentType: contentTypes[path.Ext(name)],
		etag: `"` + hex.EncodeToString(hash.Sum(nil)[:12]) + `"`}
	if f.contentType == "" {
		f.contentType = mime.TypeByExtension(path.Ext(name))
	}
	f.plain = sync.OnceValues(f.decompress)
	f.gzip = sync.OnceValues(f.compressGzip)
	return f
}

// bestEncoding returns the best encoding of f that an Accept-Encoding header allows, and its body.
func (f *file) bestEncoding(accepts string) (encoding string, body []byte, err error) {
	if packed := f.stored["br"]; packed != nil && acceptsEncoding(accepts, "br") {
		return "br", packed, nil
	}
	if (f.stored["br"] != nil || f.stored["gzip"] != nil) && acceptsEncoding(accepts, "gzip") {
		body, err = f.gzip()
		return "gzip", body, err
	}
	body, err = f.plain()
	return "", body, err
}

func (f *file) decompress() ([]byte, error) {
	if plain, found := f.stored[""]; found {
		return plain, nil
	}
	if packed, found := f.stored["br"]; found {
		return io.ReadAll(brotli.NewReader(bytes.NewReader(packed)))
	}
	r, err := gzip.NewReader(bytes.NewReader(f.stored["gzip"]))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}

func (f *file) compressGzip() ([]byte, error) {
	if packed, found := f.stored["gzip"]; found {
		return packed, nil
	}
	plain, err := f.plain()
	if err != nil {
		return nil, err
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	if _, err := w.Write(plain); err != nil {
		return nil, err
	}
	err = w.Close()
	return packed.Bytes(), err
}
