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

// fileContentsByEncoding holds a file's contents by encoding: "" for uncompressed, "br" or "gzip".
type fileContentsByEncoding map[string][]byte

// encodingByExt maps the extensions of compressed files to their content encodings.
var encodingByExt = map[string]string{".br": "br", ".gz": "gzip"}

// contentTypes maps extensions to content types. It overrides the operating system's table, which
// may be wrong, because a browser refuses to run a script that is served as plain text.
var contentTypes = map[string]string{
	".css":  "text/css; charset=utf-8",
	".html": "text/html; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".json": "application/json",
	".png":  "image/png",
	".svg":  "image/svg+xml",
	".txt":  "text/plain; charset=utf-8",
	".wasm": "application/wasm",
}

// staticFile is one file of the page. The embedded archive holds large files only in Brotli form,
// which browsers accept on loopback and over TLS. The other encodings are computed on first use.
type staticFile struct {
	contentType, etag string
	storedEncodings   fileContentsByEncoding
	uncompressed      func() ([]byte, error)
	gzipped           func() ([]byte, error)
}

// readEncodedFiles reads all files in folder, and groups the encodings of each file under its name.
func readEncodedFiles(folder fs.FS) map[string]*staticFile {
	entries, err := fs.ReadDir(folder, ".")
	if err != nil {
		return nil // every request then gets 404 Not Found
	}

	found := map[string]fileContentsByEncoding{}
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
			found[name] = fileContentsByEncoding{}
		}
		found[name][encoding] = data
	}

	files := map[string]*staticFile{}
	for name, f := range found {
		files[name] = newStaticFile(name, f)
	}
	return files
}

func newStaticFile(name string, found fileContentsByEncoding) *staticFile {
	hash := sha256.New()
	for _, encoding := range []string{"", "br", "gzip"} {
		hash.Write(found[encoding])
	}
	f := &staticFile{
		storedEncodings: found,
		contentType:     contentTypes[path.Ext(name)],
		etag:            `"` + hex.EncodeToString(hash.Sum(nil)[:12]) + `"`,
	}
	if f.contentType == "" {
		f.contentType = mime.TypeByExtension(path.Ext(name))
	}
	f.uncompressed = sync.OnceValues(f.decompress)
	f.gzipped = sync.OnceValues(f.compressGzip)
	return f
}

// bestEncoding returns the best encoding of f that an Accept-Encoding header allows, and its body.
func (f *staticFile) bestEncoding(accepts string) (encoding string, body []byte, err error) {
	if packed := f.storedEncodings["br"]; packed != nil && acceptsEncoding(accepts, "br") {
		return "br", packed, nil
	}
	if (f.storedEncodings["br"] != nil || f.storedEncodings["gzip"] != nil) &&
		acceptsEncoding(accepts, "gzip") {
		body, err = f.gzipped()
		return "gzip", body, err
	}
	body, err = f.uncompressed()
	return "", body, err
}

func (f *staticFile) decompress() ([]byte, error) {
	if plain, found := f.storedEncodings[""]; found {
		return plain, nil
	}
	if packed, found := f.storedEncodings["br"]; found {
		return io.ReadAll(brotli.NewReader(bytes.NewReader(packed)))
	}
	r, err := gzip.NewReader(bytes.NewReader(f.storedEncodings["gzip"]))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}

func (f *staticFile) compressGzip() ([]byte, error) {
	if packed, found := f.storedEncodings["gzip"]; found {
		return packed, nil
	}
	plain, err := f.uncompressed()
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
