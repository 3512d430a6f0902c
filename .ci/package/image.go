package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// These are the OCI media types that a single-layer image needs.
const (
	indexType    = "application/vnd.oci.image.index.v1+json"
	manifestType = "application/vnd.oci.image.manifest.v1+json"
	configType   = "application/vnd.oci.image.config.v1+json"
	layerType    = "application/vnd.oci.image.layer.v1.tar+gzip"
)

// containerUID is the ID of the user that the container runs as. The user has no name, because the
// image has no /etc/passwd.
const containerUID = 65532

type platform struct {
	Architecture string `json:"architecture"`
	OS           string `json:"os"`
}

type descriptor struct {
	MediaType   string            `json:"mediaType"`
	Digest      string            `json:"digest"`
	Size        int               `json:"size"`
	Platform    *platform         `json:"platform,omitempty"`
	Annotations map[string]string `json:"annotations,omitempty"`
}

type index struct {
	SchemaVersion int          `json:"schemaVersion"`
	MediaType     string       `json:"mediaType"`
	Manifests     []descriptor `json:"manifests"`
}

type manifest struct {
	SchemaVersion int          `json:"schemaVersion"`
	MediaType     string       `json:"mediaType"`
	Config        descriptor   `json:"config"`
	Layers        []descriptor `json:"layers"`
}

type config struct {
	platform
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

// legacyManifest is an entry of Docker's legacy manifest.json. Podman, skopeo and Docker with the
// containerd image store read the OCI index. Other Docker engines read manifest.json, which cannot
// describe platforms, so it gives the image for each architecture a separate tag.
type legacyManifest struct {
	Config   string
	RepoTags []string
	Layers   []string
}

// image builds an OCI layout that holds one image for each architecture, and an index of those
// images.
type image struct {
	files  tarball
	images []descriptor
	legacy []legacyManifest
}

// addBlob adds data to the layout as a file named after its digest, and returns its descriptor.
func (i *image) addBlob(kind string, data []byte) descriptor {
	d := descriptor{MediaType: kind, Digest: digest(data), Size: len(data)}
	i.files.addFile(blobPath(d), 0o644, data)
	return d
}

func blobPath(d descriptor) string { return "blobs/" + strings.Replace(d.Digest, ":", "/", 1) }

func (i *image) addJSON(kind string, v any) (descriptor, error) {
	data, err := json.Marshal(v)
	return i.addBlob(kind, data), err
}

// add adds the image for one architecture. It contains the synod binary, /data for the node's data,
// and /tmp for the temporary files of `synod play`.
func (i *image) add(r *release, processor string, synod []byte) error {
	var files tarball
	files.addFile("synod", 0o755, synod)
	files.addDir("data", 0o700, containerUID)
	files.addDir("tmp", 0o1777, 0)
	plain, err := files.bytes(r.commitTime)
	if err != nil {
		return err
	}
	packed, err := gzipped(plain)
	if err != nil {
		return err
	}
	layer := i.addBlob(layerType, packed)
	c := config{platform: platform{processor, "linux"}, Created: r.commitTime}
	c.Config.User = "65532:65532"
	c.Config.ExposedPorts = map[string]struct{}{"2379/tcp": {}, "2380/tcp": {}, "2381/tcp": {}}
	c.Config.Entrypoint = []string{"/synod"}
	c.Config.Cmd = []string{"serve", "--data-dir", "/data"}
	c.Config.Volumes = map[string]struct{}{"/data": {}}
	c.Config.Labels = r.labels()
	c.RootFS.Type, c.RootFS.DiffIDs = "layers", []string{digest(plain)}
	about, err := i.addJSON(configType, c)
	if err != nil {
		return err
	}
	m, err := i.addJSON(manifestType, manifest{2, manifestType, about, []descriptor{layer}})
	if err != nil {
		return err
	}
	m.Platform = &c.platform
	i.images = append(i.images, m)
	i.legacy = append(i.legacy, legacyManifest{blobPath(about),
		[]string{"synod:" + r.tag() + "-" + processor},
		[]string{blobPath(layer)}})
	return nil
}

func (r *release) labels() map[string]string {
	const key = "org.opencontainers.image."
	return map[string]string{key + "title": "Synod", key + "version": r.version,
		key + "revision": r.commit, key + "source": "https://github.com/synodlab/synod",
		key + "licenses": "Apache-2.0"}
}

// tag returns the version as an image tag, which must not contain "+".
func (r *release) tag() string { return strings.ReplaceAll(r.version, "+", "-") }

// write writes the images for all architectures as one tar archive.
func (i *image) write(r *release) error {
	all, err := i.addJSON(indexType, index{2, indexType, i.images})
	if err != nil {
		return err
	}
	all.Annotations = map[string]string{"org.opencontainers.image.ref.name": r.tag(),
		"io.containerd.image.name": "docker.io/library/synod:" + r.tag()}
	for _, file := range []struct {
		name string
		v    any
	}{
		{"oci-layout", map[string]string{"imageLayoutVersion": "1.0.0"}},
		{"index.json", index{2, indexType, []descriptor{all}}},
		{"manifest.json", i.legacy},
	} {
		data, err := json.Marshal(file.v)
		if err != nil {
			return err
		}
		i.files.addFile(file.name, 0o644, data)
	}
	data, err := i.files.bytes(r.commitTime)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(r.outDir, "synod_"+r.version+"_image.tar"), data, 0o644)
}
