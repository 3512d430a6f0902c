package webpage

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
)

// embeddedFile returns the text for a slot such as "gzip synod.wasm 0123abcd". It ignores the
// checksum, because the template and the file come from one archive.
func embeddedFile(site http.Handler, slot string) (string, error) {
	words := strings.Fields(slot)
	if len(words) < 2 {
		return "", fmt.Errorf("the page's template has the unknown slot %q", slot)
	}
	data, err := fetch(site, words[1])
	if err != nil || words[0] != "gzip" {
		return string(data), err
	}

	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err = w.Write(data)
	err = errors.Join(err, w.Close())
	return base64.StdEncoding.EncodeToString(packed.Bytes()), err
}

// fetch returns one of the site's files.
func fetch(site http.Handler, name string) ([]byte, error) {
	r := response{header: http.Header{}, status: http.StatusOK}
	site.ServeHTTP(&r, &http.Request{Method: http.MethodGet, URL: &url.URL{Path: "/" + name}})
	if r.status != http.StatusOK {
		return nil, fmt.Errorf("cannot read the page's %s: %s", name, r.Bytes())
	}
	return r.Bytes(), nil
}

// response is an http.ResponseWriter that keeps the response in memory.
type response struct {
	bytes.Buffer
	header http.Header
	status int
}

func (r *response) Header() http.Header    { return r.header }
func (r *response) WriteHeader(status int) { r.status = status }
