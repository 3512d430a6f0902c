package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// configureRenamedClasses writes the configuration of a local run in which Locks has been renamed
// twice, and Carts once.
const configureRenamedClasses = `
	import { configure } from "./local/workerd.js";
	const bindings = ["Tickets", "Baskets", "Users"].map((name) => ({ name, class_name: name }));
	const migrations = [
		{ new_sqlite_classes: ["Locks", "Carts", "Users"] },
		{ renamed_classes: [{ from: "Locks", to: "Seats" }, { from: "Carts", to: "Baskets" }] },
		{ renamed_classes: [{ from: "Seats", to: "Tickets" }] },
	];
	configure({ durable_objects: { bindings }, migrations }, [], {}, "data");`

func TestRenamedClassKeepsItsLocalStorage(t *testing.T) {
	node := exec.Command(testenv.Program(t, "node"), "--input-type=module", "--eval",
		configureRenamedClasses)
	node.Dir = t.TempDir()
	files, err := projectFiles(realClone)
	require.NoError(t, err)
	require.NoError(t, files.write(node.Dir))
	require.NoError(t, os.Mkdir(filepath.Join(node.Dir, "build"), 0o700))

	output, err := node.CombinedOutput()
	require.NoError(t, err, "%s", output)

	config := string(testenv.ReadFile(t, filepath.Join(node.Dir, "build/config.capnp")))
	namespace := regexp.MustCompile(`className = "(\w+)", uniqueKey = "([\w-]+)"`)
	folders := map[string]string{}
	for _, match := range namespace.FindAllStringSubmatch(config, -1) {
		folders[match[1]] = match[2]
	}
	require.Equal(t, map[string]string{
		"Tickets": "objects",
		"Baskets": "objects-Carts",
		"Users":   "objects-Users",
	}, folders)
}
