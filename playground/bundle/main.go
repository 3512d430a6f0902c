// Bundle makes the page: it bundles the TypeScript of playground/src, copies what is served as it
// stands, and brings in the core and the library. The result is a directory that any static server
// can serve, under any path, with each file packed beside itself; or the archive that the command
// holds.
//
//	go run ./playground/bundle -wasm bin/synod.wasm -library bin/library.json -out bin/site
//	go run ./playground/bundle -wasm bin/synod.wasm -library bin/library.json -archive page.zip
//	go run ./playground/bundle -page page.zip -out bin/site
//	go run ./playground/bundle -check playground/released/page.zip
package main

import (
	"archive/zip"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/evanw/esbuild/pkg/api"

	"github.com/synodlab/synod/playground/lessons"
)

func main() {
	source := flag.String("source", "playground", "directory of the page's sources")
	wasm := flag.String("wasm", "bin/synod.wasm", "the core, built as a WASI reactor")
	library := flag.String("library", "bin/library.json", "what `synod library --json` prints")
	out := flag.String("out", "bin/site", "directory to fill; what it held is removed")
	archive := flag.String("archive", "", "file to write for the command, in place of a directory")
	page := flag.String("page", "", "archive to make the directory of, in place of the sources")
	released := flag.String("check", "", "only tell whether this archive is of the present sources")
	public := flag.String("public-url", "", "where shared links begin, if not at the page")
	edge := flag.String("edge-url", "", "address of the edge Worker that draws previews of links")
	flag.StringVar(&packedIn, "packed", "", "directory that keeps packed files for the next time")
	tests := flag.String("tests", "", "bundle the tests of this directory instead, for node")
	flag.Parse()
	switch {
	case *tests != "":
		exit(bundleTests(*tests, *out))
	case *released != "":
		exit(check(*released))
	case *archive != "":
		exit(buildArchive(*archive, *source, *wasm, *library))
	case *page != "":
		exit(unpackArchive(*page, *out))
		exit(finishSite(*out, *public, *edge))
	default:
		exit(build(*source, *wasm, *library, *out))
		exit(finishSite(*out, *public, *edge))
	}
}

// exit ends the command with err, if there is one.
func exit(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "bundle:", err)
		os.Exit(1)
	}
}

// buildArchive hashes the sources first: what is changed meanwhile may be missing in the page.
func buildArchive(to, source, wasm, library string) error {
	sources, err := hashSources(os.DirFS("."))
	if err != nil {
		return err
	}
	site, err := os.MkdirTemp("", "synod-page")
	if err != nil {
		return err
	}
	defer os.RemoveAll(site)
	if err := build(source, wasm, library, site); err != nil {
		return err
	}
	// A fresh clone has the sources of the released page. Without that page all is packed anew.
	earlier := new(zip.Reader)
	if released, err := zip.OpenReader(filepath.Join(source, "released/page.zip")); err == nil {
		defer released.Close()
		earlier = &released.Reader
	}
	return writeArchive(to, site, sources, earlier)
}

// build fills out with the files of the page as a node serves them.
func build(source, wasm, library, out string) error {
	if err := empty(out); err != nil {
		return err
	}
	bundled, err := bundle(source, out)
	if err != nil {
		return err
	}
	files := map[string]string{
		"index.html":   filepath.Join(source, "index.html"),
		"icon.svg":     filepath.Join(source, "icon.svg"),
		"icon.png":     filepath.Join(source, "icon.png"),
		"synod.wasm":   wasm,
		"library.json": library,
	}
	for name, from := range files {
		if err := copyFile(filepath.Join(out, name), from); err != nil {
			return err
		}
	}
	if err := joinSheets(filepath.Join(out, "style.css"), source, sheets); err != nil {
		return err
	}
	if err := joinSheets(filepath.Join(out, "play.css"), source, playSheets); err != nil {
		return err
	}
	if err := writeLessons(out); err != nil {
		return err
	}
	if err := splitLibrary(library, out); err != nil {
		return err
	}
	if err := writeLicenses(bundled, out); err != nil {
		return err
	}
	// Who serves a cluster answers here in its own words; a static site has no nodes.
	none := []byte("{\"nodes\":[]}\n")
	if err := os.WriteFile(filepath.Join(out, "cluster.json"), none, 0o644); err != nil {
		return err
	}
	head, err := preload(out)
	if err != nil {
		return err
	}
	_, err = stampIndex(out, head)
	return err
}

// sheets are the parts of the style sheet that every screen uses, in the order of its cascade.
var sheets = []string{"style.css", "panels.css", "src/shell/stage.css", "src/ui/navigation.css",
	"src/cluster/cluster.css", "src/learn/lesson.css"}

// playSheets are the parts of the style sheet that only Play and a live cluster fetch.
var playSheets = []string{"src/play/play.css", "src/live/live.css"}

// joinSheets writes the style sheets of a directory one behind the other, without what only people
// read.
func joinSheets(to, dir string, names []string) error {
	var all []byte
	for _, name := range names {
		part, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return err
		}
		all = append(all, part...)
	}
	sheet := api.Transform(string(all), api.TransformOptions{
		Loader: api.LoaderCSS, MinifyWhitespace: true, LegalComments: api.LegalCommentsNone,
	})
	if len(sheet.Errors) > 0 {
		text := api.FormatMessages(sheet.Errors, api.FormatMessagesOptions{})
		return fmt.Errorf("%s", strings.Join(text, ""))
	}
	return os.WriteFile(to, sheet.Code, 0o644)
}

// empty makes out an empty directory.
func empty(out string) error {
	if err := os.RemoveAll(out); err != nil {
		return err
	}
	return os.MkdirAll(out, 0o755)
}

// bundle makes main.js and the chunks that it loads later as modules, and the two workers as
// classic scripts, which every browser starts. It returns the folders of the packages in them.
func bundle(source, out string) ([]string, error) {
	page := options(source, out, "main.ts")
	page.Format, page.Splitting = api.FormatESModule, true
	page.ChunkNames = "chunk-[name]-[hash]"
	page.Plugins = []api.Plugin{{Name: "unindent", Setup: unindent}}
	workers := options(source, out, "engine/worker.ts", "offline.ts")
	workers.Format = api.FormatIIFE
	metafiles, err := run(page, workers)
	if err != nil {
		return nil, err
	}
	return packages(metafiles)
}

var indent = regexp.MustCompile(`\n[ \t]+`)

// unindent takes the indentation out of the page's sources, and so out of its templates, where no
// white space at the beginning of a line shows.
func unindent(b api.PluginBuild) {
	ours := api.OnLoadOptions{Filter: `[/\\]src[/\\]([\w-]+[/\\])?[\w.-]+\.ts$`}
	b.OnLoad(ours, func(file api.OnLoadArgs) (api.OnLoadResult, error) {
		text, err := os.ReadFile(file.Path)
		short := indent.ReplaceAllString(string(text), "\n")
		return api.OnLoadResult{Contents: &short, Loader: api.LoaderTS}, err
	})
}

// bundleTests makes one module for node of each *.test.ts of a directory.
func bundleTests(dir, out string) error {
	tests, err := filepath.Glob(filepath.Join(dir, "*.test.ts"))
	if err != nil {
		return err
	}
	if err := empty(out); err != nil {
		return err
	}
	_, err = run(api.BuildOptions{
		EntryPoints: tests, Outdir: out, Bundle: true, Write: true, Format: api.FormatESModule,
		Loader:   map[string]api.Loader{".synod": api.LoaderText},
		Platform: api.PlatformNode, OutExtension: map[string]string{".js": ".mjs"},
		Sourcemap: api.SourceMapInline, LogLevel: api.LogLevelSilent,
	})
	return err
}

// run builds each of bundles, and reports what esbuild has against it. It returns esbuild's account
// of what each is made of, where that was asked for.
func run(bundles ...api.BuildOptions) (metafiles []string, err error) {
	for _, o := range bundles {
		result := api.Build(o)
		if len(result.Errors) > 0 {
			text := api.FormatMessages(result.Errors, api.FormatMessagesOptions{})
			return nil, fmt.Errorf("%s", strings.Join(text, ""))
		}
		metafiles = append(metafiles, result.Metafile)
	}
	return metafiles, nil
}

func options(source, out string, scripts ...string) api.BuildOptions {
	var entries []string
	for _, name := range scripts {
		entries = append(entries, filepath.Join(source, "src", name))
	}
	return api.BuildOptions{
		EntryPoints:       entries,
		EntryNames:        "[name]",
		Outdir:            out,
		Bundle:            true,
		Write:             true,
		Metafile:          true,
		MinifySyntax:      true,
		MinifyWhitespace:  true,
		MinifyIdentifiers: true,
		Target:            api.ES2022,
		LegalComments:     api.LegalCommentsNone,
		Loader:            map[string]api.Loader{".synod": api.LoaderText},
		LogLevel:          api.LogLevelSilent,
	}
}

// writeLessons writes the paths, which are small, as one file.
func writeLessons(out string) error {
	paths, err := lessons.All()
	if err != nil {
		return err
	}
	return writeJSON(filepath.Join(out, "lessons.json"), paths)
}

func copyFile(to, from string) error {
	data, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, data, 0o644)
}
