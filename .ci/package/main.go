// Command package builds the release artifacts from the binaries that `make package` has compiled:
// a tar.gz and a .deb for each architecture, one multi-architecture container image, and the
// playground as one HTML file.
//
//	go run ./.ci/package -command bin/synod bin/package
//
// The artifacts are reproducible. They do not record the user, host or time of the build, so the
// same commit gives the same bytes everywhere.
package main

import (
	"debug/buildinfo"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	synod "github.com/synodlab/synod/core/release"
)

// architectures lists the target architectures. The output directory has a subdirectory with the
// binary for each.
var architectures = []string{"amd64", "arm64"}

// release holds the information that all packages built from one commit share.
type release struct {
	outDir     string // the output directory
	hostBinary string // a synod binary for this machine, used to generate the man pages
	version    string // without the leading "v"
	commit     string
	commitTime time.Time // when the commit was made
}

func main() {
	command := flag.String("command", "bin/synod", "path of a synod binary for this machine")
	flag.Parse()
	r := &release{outDir: flag.Arg(0), hostBinary: *command, version: synod.Version}
	if err := r.writeArtifacts(); err != nil {
		fmt.Fprintln(os.Stderr, "package:", err)
		os.Exit(1)
	}
}

func (r *release) writeArtifacts() error {
	if err := r.readCommit(); err != nil {
		return err
	}

	var image ociLayout
	for _, processor := range architectures {
		dir := r.artifactName(processor)
		err := os.Rename(filepath.Join(r.outDir, processor), filepath.Join(r.outDir, dir))
		if err != nil {
			return err
		}
		if err := r.addSupportFiles(filepath.Join(r.outDir, dir)); err != nil {
			return err
		}

		if err := r.writeTarball(dir); err != nil {
			return err
		}
		if err := r.writeDeb(dir, processor); err != nil {
			return err
		}

		synod, err := os.ReadFile(filepath.Join(r.outDir, dir, "synod"))
		if err != nil {
			return err
		}
		if err := image.addImage(r, processor, synod); err != nil {
			return err
		}

		if err := os.RemoveAll(filepath.Join(r.outDir, dir)); err != nil {
			return err
		}
	}

	if err := r.writePlayground(); err != nil {
		return err
	}
	return image.writeArchive(r)
}

// writePlayground writes the playground as one file, for people who install nothing.
func (r *release) writePlayground() error {
	c := exec.Command(r.hostBinary, "link", "--html")
	c.Stderr = os.Stderr
	page, err := c.Output()
	if err != nil {
		return fmt.Errorf("synod link --html: %w", err)
	}
	return os.WriteFile(filepath.Join(r.outDir, "synod_"+r.version+"_playground.html"), page, 0o644)
}

func (r *release) artifactName(processor string) string {
	return "synod_" + r.version + "_linux_" + processor
}

// readCommit reads the commit hash and commit time from the build information of a binary.
func (r *release) readCommit() error {
	info, err := buildinfo.ReadFile(filepath.Join(r.outDir, architectures[0], "synod"))
	if err != nil {
		return err
	}
	r.commitTime = time.Unix(0, 0).UTC()
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			r.commit = s.Value
		case "vcs.time":
			if r.commitTime, err = time.Parse(time.RFC3339, s.Value); err != nil {
				return err
			}
		}
	}
	return nil
}

// addSupportFiles adds the files that ship with the binary to dir: the systemd files, README,
// licenses, shell completions and man pages.
func (r *release) addSupportFiles(dir string) error {
	const unit = ".ci/package/"
	for _, from := range []string{
		unit + "synod.service", unit + "synod.default",
		unit + "synod-backup.service", unit + "synod-backup.timer", unit + "synod-backup.default",
		"README.md",
	} {
		data, err := os.ReadFile(from)
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, filepath.Base(from)), data, 0o644); err != nil {
			return err
		}
	}

	if err := os.MkdirAll(filepath.Join(dir, "completion"), 0o755); err != nil {
		return err
	}
	for to, arguments := range map[string]string{
		"LICENSES":              "licenses",
		"completion/synod.bash": "completion bash",
		"completion/synod.zsh":  "completion zsh",
		"completion/synod.fish": "completion fish",
	} {
		text, err := exec.Command(r.hostBinary, strings.Fields(arguments)...).Output()
		if err != nil {
			return fmt.Errorf("synod %s: %w", arguments, err)
		}
		if err := os.WriteFile(filepath.Join(dir, to), text, 0o644); err != nil {
			return err
		}
	}

	return runCommand(exec.Command(r.hostBinary, "man", filepath.Join(dir, "man", "man1")))
}

func (r *release) writeTarball(dir string) error {
	var t tarball
	err := filepath.WalkDir(filepath.Join(r.outDir, dir), func(path string, d os.DirEntry,
		err error) error {
		if err != nil || d.IsDir() {
			return err
		}

		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		name, err := filepath.Rel(r.outDir, path)
		if err != nil {
			return err
		}

		mode := int64(0o644)
		if d.Name() == "synod" {
			mode = 0o755
		}
		t.addFile(filepath.ToSlash(name), mode, data)
		return nil
	})
	if err != nil {
		return err
	}

	plain, err := t.bytes(r.commitTime)
	if err != nil {
		return err
	}
	packed, err := gzipped(plain)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(r.outDir, dir+".tar.gz"), packed, 0o644)
}

// writeDeb builds the Debian package with nfpm. It runs nfpm in dir, because the paths in nfpm.yaml
// are relative to that directory.
func (r *release) writeDeb(dir, processor string) error {
	tools, err := filepath.Abs(".ci/package")
	if err != nil {
		return err
	}
	c := exec.Command("go", "tool", "-modfile="+filepath.Join(tools, "tools.mod"), "nfpm",
		"package", "--config", filepath.Join(tools, "nfpm.yaml"), "--packager", "deb",
		"--target", filepath.Join("..", dir+".deb"))
	c.Dir = filepath.Join(r.outDir, dir)
	c.Env = append(os.Environ(), "ARCH="+processor, "VERSION="+r.version,
		"SOURCE_DATE_EPOCH="+strconv.FormatInt(r.commitTime.Unix(), 10))
	return runCommand(c)
}

// runCommand runs a command. If the command fails, the error includes its output.
func runCommand(c *exec.Cmd) error {
	if said, err := c.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", strings.Join(c.Args, " "), err, said)
	}
	return nil
}
