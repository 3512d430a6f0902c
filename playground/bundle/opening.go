package main

import (
	"fmt"
	"os"
	"path/filepath"
)

// openingFile holds the first frame of Play, which the page shows while the core loads.
const openingFile = "opening.json"

// recordOpeningScript prints the frame. Its argument is the path of the core.
const recordOpeningScript = `import { readFileSync } from "node:fs";
import { recordOpening } from "./src/play/record-opening";
process.stdout.write(await recordOpening(readFileSync(process.argv[2])));`

// writeOpening runs the core in Node, and writes the first frame of Play to out.
func writeOpening(source, wasm, out string) error {
	frame, err := runInNode(source, recordOpeningScript, wasm)
	if err != nil {
		return fmt.Errorf("recording the first frame of Play: %w", err)
	}
	return os.WriteFile(filepath.Join(out, openingFile), frame, 0o644)
}
