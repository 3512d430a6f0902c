package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/x509"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// built writes an image with placeholder text instead of the binaries, and returns the files in the
// archive.
func built(t *testing.T) map[string][]byte {
	t.Helper()
	r := &release{outDir: t.TempDir(), version: "1.2.3+dirty", commit: "c0ffee",
		commitTime: time.Unix(9, 0)}
	var i ociLayout
	for _, processor := range architectures {
		require.NoError(t, i.addImage(r, processor, []byte("the command for "+processor)))
	}
	require.NoError(t, i.writeArchive(r))
	f, err := os.Open(filepath.Join(r.outDir, "synod_1.2.3+dirty_image.tar"))
	require.NoError(t, err)
	defer f.Close()
	return unpack(t, f)
}

// unpack returns the files in a tar archive.
func unpack(t *testing.T, f io.Reader) map[string][]byte {
	files := map[string][]byte{}
	for archive := tar.NewReader(f); ; {
		h, err := archive.Next()
		if err == io.EOF {
			return files
		}
		require.NoError(t, err)
		files[h.Name], err = io.ReadAll(archive)
		require.NoError(t, err)
	}
}

// follow checks the digest and size of the blob that d refers to, and decodes the blob unless into
// is nil.
func follow(t *testing.T, files map[string][]byte, d ociDescriptor, into any) {
	t.Helper()
	data := files[blobPath(d)]
	require.Equal(t, d.Digest, sha256Digest(data))
	require.Len(t, data, d.Size)
	if into != nil {
		require.NoError(t, json.Unmarshal(data, into))
	}
}

func TestImageHasABinaryForEachArchitecture(t *testing.T) {
	files := built(t)
	var top, all ociIndex
	require.NoError(t, json.Unmarshal(files["index.json"], &top))
	require.Equal(t, "1.2.3-dirty",
		top.Manifests[0].Annotations["org.opencontainers.image.ref.name"])
	follow(t, files, top.Manifests[0], &all)
	require.Len(t, all.Manifests, len(architectures))
	for i, d := range all.Manifests {
		require.Equal(t, architectures[i], d.Platform.Architecture)
		var m ociManifest
		follow(t, files, d, &m)
		follow(t, files, m.Layers[0], nil)
		var c ociImageConfig
		follow(t, files, m.Config, &c)
		require.Equal(t, architectures[i], c.Architecture)
		require.Equal(t, "65532:65532", c.Config.User)
	}
}

func TestImageHasPublicCAsWhereGoLooksForThem(t *testing.T) {
	files := built(t)
	var images []dockerManifest
	require.NoError(t, json.Unmarshal(files["manifest.json"], &images))
	layer, err := gzip.NewReader(bytes.NewReader(files[images[0].Layers[0]]))
	require.NoError(t, err)
	roots := unpack(t, layer)["etc/ssl/certs/ca-certificates.crt"]
	require.True(t, x509.NewCertPool().AppendCertsFromPEM(roots))
	require.Greater(t, bytes.Count(roots, []byte("BEGIN CERTIFICATE")), 50)
}

func TestImageBuildIsReproducible(t *testing.T) {
	require.Equal(t, built(t), built(t))
}
