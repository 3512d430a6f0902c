package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// bundledPackages returns the directories of the npm packages that esbuild's metafiles list as
// bundled.
func bundledPackages(metafiles []string) ([]string, error) {
	found := map[string]bool{}
	for _, text := range metafiles {
		var account struct {
			Outputs map[string]struct {
				Inputs map[string]struct{ BytesInOutput int }
			}
		}
		if err := json.Unmarshal([]byte(text), &account); err != nil {
			return nil, err
		}
		for _, output := range account.Outputs {
			for file, part := range output.Inputs {
				if dir := npmPackageDir(file); dir != "" && part.BytesInOutput > 0 {
					found[dir] = true
				}
			}
		}
	}
	return slices.Sorted(maps.Keys(found)), nil
}

// npmPackageDir returns the directory of the npm package that contains file, or "" for our own
// files.
func npmPackageDir(file string) string {
	const modules = "node_modules/"
	at := strings.LastIndex(file, modules)
	if at < 0 {
		return ""
	}
	at += len(modules)
	parts := strings.SplitN(file[at:], "/", 3)
	if strings.HasPrefix(parts[0], "@") {
		return file[:at] + parts[0] + "/" + parts[1]
	}
	return file[:at] + parts[0]
}

// writeLicenses collects the licenses of the bundled packages in licenses.txt, as they require.
func writeLicenses(dirs []string, out string) error {
	var text bytes.Buffer
	for _, dir := range dirs {
		found, err := filepath.Glob(filepath.Join(dir, "LICENSE*"))
		if err != nil {
			return err
		}
		if len(found) == 0 {
			return fmt.Errorf("the bundled package %s has no LICENSE file", dir)
		}
		for _, path := range found {
			license, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			_, name, _ := strings.Cut(dir, "node_modules/")
			fmt.Fprintf(&text, "%s\n\n%s\n\n", name, bytes.TrimSpace(license))
		}
	}
	return os.WriteFile(filepath.Join(out, "licenses.txt"), text.Bytes(), 0o644)
}
