package main

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/evanw/esbuild/pkg/api"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// This runs the files of tests/replicated in one process, whose argument is the folder testdata.
func TestReplicationWorksOnSimulatedDurableObjects(t *testing.T) {
	t.Parallel()
	dir := newProject(t)
	here, err := filepath.Abs(".")
	require.NoError(t, err)
	files, err := filepath.Glob("tests/replicated/*.ts")
	require.NoError(t, err)
	require.NotEmpty(t, files)

	var imports strings.Builder
	for _, file := range files {
		// That file needs the packages of earlier releases, so the next test runs it.
		if filepath.Base(file) != "mixed.ts" {
			fmt.Fprintf(&imports, "import %q;\n", "./"+file)
		}
	}
	bundleTests(t, packageName, api.BuildOptions{
		Stdin:   &api.StdinOptions{Contents: imports.String(), ResolveDir: here},
		Outfile: filepath.Join(dir, "groups.js"),
	})

	run(t, dir, "node", "groups.js", filepath.Join(here, "testdata"))
}

func TestReplicasInteroperateWithThoseOfEarlierReleases(t *testing.T) {
	t.Parallel()
	testenv.Soak(t)
	dir := newProject(t)
	var versions []string
	for _, r := range testenv.Releases(t, "0.3") {
		installReleased(t, dir, r.Version)
		versions = append(versions, r.Version)
	}
	bundleScript(t, dir, "replicated/mixed", packageName)
	run(t, dir, "node", append([]string{"mixed.js"}, versions...)...)
}

func TestTutorialWorksAsWritten(t *testing.T) {
	t.Parallel()
	dir, manual := newProject(t), string(testenv.ReadFile(t, "REPLICATED-tutorial.md"))
	files := map[string]string{}
	blocks := regexp.MustCompile("(?s)```js\n// (\\S+)\n(.*?)```")
	for _, m := range blocks.FindAllStringSubmatch(manual, -1) {
		files[m[1]] = m[2]
		write(t, dir, m[1], m[2])
	}
	if soak {
		run(t, dir, "node", "test.js")
	}

	write(t, dir, "entry.js", `export { default, Seats as Locks } from "./worker.js";`)
	entry := filepath.Join(dir, "entry.js")
	d := newDurableHost(t, entry, "SEATS")
	steps := regexp.MustCompile("export the class from `(.*)`|localhost:8787(\\S+)\n(.*)").
		FindAllStringSubmatch(manual, -1)
	require.Len(t, steps, 14)
	for _, step := range steps {
		if class := step[1]; class != "" {
			write(t, dir, "worker.js", strings.Replace(files["worker.js"], "./seats.js", class, 1))
			d.kill()
			d.deploy(entry)
			continue
		}
		output, _ := d.request("POST", step[2], "") // some steps show an error
		require.Equal(t, step[3], output, step[2])
	}
}

func TestWrappedDurableObjectSupportsAdminOperationsInWorkerd(t *testing.T) {
	t.Parallel()
	dir := newProject(t)
	bundleScript(t, dir, "wrapped", packageName)
	d := newDurableHost(t, filepath.Join(dir, "wrapped.js"), "UNUSED")
	invoke := func(method, arguments string) any {
		result, err := call[any](d, "/"+method, "["+arguments+"]")
		require.NoError(t, err, method)
		return result
	}
	require.EqualValues(t, 1, invoke("propose", `"later"`))
	d.waitUntil("the alarm", func() bool { return mustCall[int](d, "/peek") == 2 })

	write(t, dir, "draw.js", `import { svg } from "`+packageName+`";
		console.log(await svg(process.argv[2]));`)
	picture := run(t, dir, "node", "draw.js", invoke("trace", "").(string))
	for _, word := range []string{"R0", "R1", "R2", "accept"} {
		require.Contains(t, picture, word)
	}

	invoke("move", `0, "oc"`)
	invoke("recover", "0")
	require.EqualValues(t, 3, invoke("propose", `"now"`))
	invoke("destroy", "")
	require.EqualValues(t, 1, invoke("propose", `"now"`))
}
