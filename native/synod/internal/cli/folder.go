package cli

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

const (
	// FolderSettings is the name of the configuration file in a folder that --config names.
	FolderSettings = "synod.yaml"
	// FolderData is the data directory that `synod init` sets in a node's folder.
	FolderData = "data"
	// FolderRevocations is the name of the revocation list in every folder.
	FolderRevocations = "revoked.crl"
	// overriddenAnnotation holds the place and the value of a setting that had no effect on a flag.
	overriddenAnnotation = "overridden"
)

// The manual puts a node's folder here for the Debian service, which keeps its data elsewhere.
const (
	PackageFolder = "/etc/synod"
	PackageData   = "/var/lib/synod"
)

// SameDirectory reports whether two paths lead to the same existing directory.
func SameDirectory(a, b string) bool {
	first, errA := os.Stat(a)
	second, errB := os.Stat(b)
	return cmp.Or(errA, errB) == nil && os.SameFile(first, second)
}

// IsFolder reports whether a value of --config names a folder.
func IsFolder(config string) bool {
	info, err := os.Stat(config)
	return err == nil && info.IsDir()
}

// IsAdminFolder reports whether a value of --config names an administrator's folder, which is the
// only kind that has the CA's key.
func IsAdminFolder(config string) bool {
	return IsFolder(config) && exists(filepath.Join(config, "ca.key"))
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// ReadSettings returns the settings in a file or folder, by name.
func ReadSettings(config string) (map[string]string, error) {
	entries, err := readConfigFile(config)
	settings := map[string]string{}
	for _, e := range entries {
		settings[e.name] = e.value
	}
	return settings, err
}

// readConfigFile reads the file or folder that --config names. Relative paths in a folder's file
// start at the folder, so that it works wherever it is put. Those in a file that is named directly
// start at the working directory.
func readConfigFile(config string) ([]configFileEntry, error) {
	if !IsFolder(config) {
		return parseConfigFile(config)
	}
	entries, err := parseConfigFile(filepath.Join(config, FolderSettings))
	for i, e := range entries {
		if e.isRelativePath() {
			entries[i].value = filepath.Join(config, e.value)
		}
	}
	return entries, explainFolderError(config, err)
}

// isRelativePath reports whether the entry holds a relative path. A value such as ~/data does not
// count, because the command must still be able to recognize that mistake.
func (e configFileEntry) isRelativePath() bool {
	isPath := strings.HasSuffix(e.name, "-file") || slices.Contains([]string{
		"data-dir", "dir",
		"cacert", "cert", "key", "record", "audit-log", "backup", "survivor", "out",
	}, e.name)
	return isPath && e.value != "" && e.value != "-" && !filepath.IsAbs(e.value) &&
		describeUnexpandedShellSyntax(e.value) == ""
}

// explainFolderError adds advice to an error from reading a folder's file.
func explainFolderError(folder string, err error) error {
	switch {
	case errors.Is(err, os.ErrNotExist):
		return fmt.Errorf(
			"--config %s: this folder has no %s; name one that `synod init` wrote, such as admin or node-1",
			folder, FolderSettings)
	case errors.Is(err, os.ErrPermission):
		return fmt.Errorf("%w; the user that runs synod must own the folder, as after `chown -R USER %s`",
			err, folder)
	}
	return err
}

// checkFolderWasNotMeant explains why a CA file is missing if --config names a folder's file
// instead of the folder.
func (e configFileEntry) checkFolderWasNotMeant(config string) error {
	folder := filepath.Dir(config)
	if filepath.Base(config) == FolderSettings && e.isRelativePath() &&
		(e.name == "cacert" || e.name == "trusted-ca-file") &&
		!exists(e.value) && exists(filepath.Join(folder, e.value)) {
		return fmt.Errorf(
			"%s: %s is not in the working directory; to find it next to this file, name the folder: --config %s",
			e.location, e.value, folder)
	}
	return nil
}

// noteOverridden records a setting that lost against one with a higher precedence.
func noteOverridden(f *pflag.Flag, place, value string) {
	if f.Annotations == nil {
		f.Annotations = map[string][]string{}
	}
	f.Annotations[overriddenAnnotation] = append(f.Annotations[overriddenAnnotation], place, value)
}

// Overridden yields the settings of a flag that had no effect, as the variable or line of each,
// and its value.
func Overridden(f *pflag.Flag) iter.Seq2[string, string] {
	return func(yield func(place, value string) bool) {
		for pair := range slices.Chunk(f.Annotations[overriddenAnnotation], 2) {
			if !yield(pair[0], pair[1]) {
				return
			}
		}
	}
}
