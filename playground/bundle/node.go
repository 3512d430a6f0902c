package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/evanw/esbuild/pkg/api"
)

// runInNode bundles a script that imports from source, runs it in Node, and returns its output.
func runInNode(source, script, argument string) ([]byte, error) {
	dir, err := os.MkdirTemp("", "synod-script")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)

	bundled := filepath.Join(dir, "script.mjs")
	_, err = runEsbuild(api.BuildOptions{
		Stdin:    &api.StdinOptions{Contents: script, ResolveDir: source},
		Outfile:  bundled,
		Bundle:   true,
		Write:    true,
		Format:   api.FormatESModule,
		Platform: api.PlatformNode,
		Loader:   esbuildTextLoaders,
		LogLevel: api.LogLevelSilent,
	})
	if err != nil {
		return nil, err
	}

	var stderr bytes.Buffer
	node := exec.Command("node", bundled, argument)
	node.Stderr = &stderr
	output, err := node.Output()
	if err != nil {
		return nil, fmt.Errorf("%w\n%s", err, &stderr)
	}
	return output, nil
}
