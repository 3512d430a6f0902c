package main

import (
	"encoding/json"
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// These are the OCI media types that a single-layer image needs.
const (
	indexMediaType    = "application/vnd.oci.image.index.v1+json"
	manifestMediaType = "application/vnd.oci.image.manifest.v1+json"
	configMediaType   = "application/vnd.oci.image.config.v1+json"
	layerMediaType    = "application/vnd.oci.image.layer.v1.tar+gzip"
)

// containerUID is the ID of the user that the container runs as. The user has no name, because the
// image has no /etc/passwd.
const containerUID = 65532

type ociPlatform struct {
	Architecture string `json:"architecture"`
	OS           string `json:"os"`
}

type ociDescriptor struct {
	MediaType   string            `json:"mediaType"`
	Digest      string            `json:"digest"`
	Size        int               `json:"size"`
	Platform    *ociPlatform      `json:"platform,omitempty"`
	Annotations map[string]string `json:"annotations,omitempty"`
}

type ociIndex struct {
	SchemaVersion int             `json:"schemaVersion"`
	MediaType     string          `json:"mediaType"`
	Manifests     []ociDescriptor `json:"manifests"`
}

type ociManifest struct {
	SchemaVersion int             `json:"schemaVersion"`
	MediaType     string          `json:"mediaType"`
	Config        ociDescriptor   `json:"config"`
	Layers        []ociDescriptor `json:"layers"`
}

type ociImageConfig struct {
	ociPlatform
	Created time.Time `json:"created"`
	Config  struct {
		User         string
		ExposedPorts map[string]struct{}
		Entrypoint   []string
		Cmd          []string
		Volumes      map[string]struct{}
		Labels       map[string]string
	} `json:"config"`
	RootFS struct {
		Type    string   `json:"type"`
		DiffIDs []string `json:"diff_ids"`
	} `json:"rootfs"`
}

// dockerManifest is an entry of Docker's legacy manifest.json. Podman, skopeo and Docker with
// the containerd image store read the OCI index. Other Docker engines read manifest.json, which
// cannot describe platforms, so it gives the image for each architecture a separate tag.
type dockerManifest struct {
	Config   string
	RepoTags []string
	Layers   []string
}

// ociLayout builds an OCI layout that holds one image for each architecture, and an index of those
// images.
type ociLayout struct {
	files           tarball
	manifests       []ociDescriptor
	dockerManifests []dockerManifest
}

// addBlob adds data to the layout as a file named after its digest, and returns its descriptor.
func (l *ociLayout) addBlob(kind string, data []byte) ociDescriptor {
	d := ociDescriptor{MediaType: kind, Digest: sha256Digest(data), Size: len(data)}
	l.files.addFile(blobPath(d), 0o644, data)
	return d
}

func blobPath(d ociDescriptor) string { return "blobs/" + strings.Replace(d.Digest, ":", "/", 1) }

func (l *ociLayout) addJSONBlob(kind string, v any) (ociDescriptor, error) {
	data, err := json.Marshal(v)
	return l.addBlob(kind, data), err
}

// addImage adds the image for one architecture. It contains the synod binary, /data for the node's
// data, /tmp for the temporary files of `synod play`, and the public CAs.
func (l *ociLayout) addImage(r *release, processor string, synod []byte) error {
	var files tarball
	files.addFile("synod", 0o755, synod)
	files.addDir("data", 0o700, containerUID)
	files.addDir("tmp", 0o1777, 0)
	for _, dir := range []string{"etc", "etc/ssl", "etc/ssl/certs"} {
		files.addDir(dir, 0o755, 0)
	}
	files.addFile("etc/ssl/certs/ca-certificates.crt", 0o644, publicCAs())

	plain, err := files.bytes(r.commitTime)
	if err != nil {
		return err
	}
	packed, err := gzipped(plain)
	if err != nil {
		return err
	}
	layer := l.addBlob(layerMediaType, packed)

	c := ociImageConfig{ociPlatform: ociPlatform{processor, "linux"}, Created: r.commitTime}
	c.Config.User = "65532:65532"
	c.Config.ExposedPorts = map[string]struct{}{"2379/tcp": {}, "2380/tcp": {}, "2381/tcp": {}}
	c.Config.Entrypoint = []string{"/synod"}
	c.Config.Cmd = []string{"serve", "--data-dir", "/data"}
	c.Config.Volumes = map[string]struct{}{"/data": {}}
	c.Config.Labels = r.imageLabels()
	c.RootFS.Type, c.RootFS.DiffIDs = "layers", []string{sha256Digest(plain)}

	about, err := l.addJSONBlob(configMediaType, c)
	if err != nil {
		return err
	}

	m, err := l.addJSONBlob(manifestMediaType,
		ociManifest{2, manifestMediaType, about, []ociDescriptor{layer}})
	if err != nil {
		return err
	}

	m.Platform = &c.ociPlatform
	l.manifests = append(l.manifests, m)
	l.dockerManifests = append(l.dockerManifests, dockerManifest{
		blobPath(about),
		[]string{"synod:" + r.imageTag() + "-" + processor},
		[]string{blobPath(layer)},
	})
	return nil
}

// publicCAs returns Mozilla's root certificates, with which a node verifies a witness. They come
// from a module, because the build machine's own list may include private CAs.
func publicCAs() (file []byte) {
	for root := range bundle.Roots() {
		// A PEM file cannot express that a CA is trusted only in part.
		if root.Constraint == nil {
			block := &pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate}
			file = append(file, pem.EncodeToMemory(block)...)
		}
	}
	return file
}

func (r *release) imageLabels() map[string]string {
	const key = "org.opencontainers.image."
	return map[string]string{
		key + "title":    "Synod",
		key + "version":  r.version,
		key + "revision": r.commit,
		key + "source":   "https://github.com/synodlab/synod",
		key + "licenses": "Apache-2.0",
	}
}

// imageTag returns the version as an image tag, which must not contain "+".
func (r *release) imageTag() string { return strings.ReplaceAll(r.version, "+", "-") }

// writeArchive writes the images for all architectures as one tar archive.
func (l *ociLayout) writeArchive(r *release) error {
	all, err := l.addJSONBlob(indexMediaType, ociIndex{2, indexMediaType, l.manifests})
	if err != nil {
		return err
	}
	all.Annotations = map[string]string{
		"org.opencontainers.image.ref.name": r.imageTag(),
		"io.containerd.image.name":          "docker.io/library/synod:" + r.imageTag(),
	}

	for _, file := range []struct {
		name string
		v    any
	}{
		{"oci-layout", map[string]string{"imageLayoutVersion": "1.0.0"}},
		{"index.json", ociIndex{2, indexMediaType, []ociDescriptor{all}}},
		{"manifest.json", l.dockerManifests},
	} {
		data, err := json.Marshal(file.v)
		if err != nil {
			return err
		}
		l.files.addFile(file.name, 0o644, data)
	}

	data, err := l.files.bytes(r.commitTime)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(r.outDir, "synod_"+r.version+"_image.tar"), data, 0o644)
}
