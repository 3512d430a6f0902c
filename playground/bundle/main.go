// Bundle builds the page. It bundles the TypeScript in playground/src, and adds the static files,
// the WebAssembly core and the library. The output is either a directory that any static server can
// serve under any path, with compressed copies next to the files, or the archive that the synod
// command embeds.
//
//	go run ./playground/bundle -wasm bin/synod.wasm -library bin/library.json -out bin/site
//	go run ./playground/bundle -wasm bin/synod.wasm -library bin/library.json -archive page.zip
//	go run ./playground/bundle -page page.zip -out bin/site
//
// # The article
//
// The bundler writes paxos.html in Node, from the first path of the course. It runs each page
// (playground/src/article/record.ts) in the core, and serializes the cluster view before and after
// the page's move. A page's text must therefore also be true on paper: keep instructions in Do:,
// which only a live figure shows. A live figure is the playground in a frame, with its own controls
// (playground/src/learn/lesson-figure.ts). A test limits the article, with all its stills, to 60 KB
// with gzip.
//
// # How the page loads
//
// start.ts fetches the code of either Play or the other screens. Play does not wait for the core:
// it first draws a frame that was recorded at build time (playground/src/play/record-opening.ts),
// and queues any actions. A test limits the transfer before that picture to 100 KB with gzip.
package main

import (
	"archive/zip"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/evanw/esbuild/pkg/api"

	"github.com/synodlab/synod/playground/bundle/internal/sources"
	"github.com/synodlab/synod/playground/lessons"
)

func main() {
	source := flag.String("source", "playground", "directory of the page's sources")
	wasm := flag.String("wasm", "bin/synod.wasm", "the core, built as a WASI reactor")
	library := flag.String("library", "bin/library.json", "output of `synod library --json`")
	out := flag.String("out", "bin/site", "output directory; its previous contents are removed")
	archive := flag.String("archive", "", "write an archive to this file instead of a directory")
	page := flag.String("page", "", "build the directory from this archive instead of the sources")
	var urls siteAddresses
	flag.StringVar(&urls.public, "public-url", "",
		"base URL of shared links (default: the page's URL)")
	flag.StringVar(&urls.edge, "edge-url", "",
		"URL of the edge Worker that renders previews of links")
	flag.StringVar(&urls.source, "source-url", "", "URL of the source code, to which About links")
	flag.StringVar(&urls.manual, "manual-url", "", "URL of the manual, to which About links")
	flag.StringVar(&compressionCacheDir, "packed", "",
		"directory that caches compressed files between builds")
	tests := flag.String("tests", "", "only bundle the unit tests in this directory, for Node")

	flag.Parse()
	exitOnError(urls.validate())

	switch {
	case *tests != "":
		exitOnError(bundleTests(*tests, *out))
	case *archive != "":
		exitOnError(buildArchive(*archive, *source, *wasm, *library))
	case *page != "":
		exitOnError(unpackArchive(*page, *out))
		exitOnError(prepareStaticHosting(*out, *source, urls))
	default:
		exitOnError(buildSite(*source, *wasm, *library, *out))
		exitOnError(prepareStaticHosting(*out, *source, urls))
	}
}

// exitOnError prints err and exits with status 1, unless err is nil.
func exitOnError(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "bundle:", err)
		os.Exit(1)
	}
}

// buildArchive builds the page and writes it as an archive. It hashes the sources before the build,
// so that a file edited during the build makes the archive count as stale.
func buildArchive(to, source, wasm, library string) error {
	hash, err := sources.Hash(os.DirFS("."))
	if err != nil {
		return err
	}
	site, err := os.MkdirTemp("", "synod-page")
	if err != nil {
		return err
	}
	defer os.RemoveAll(site)
	if err := buildSite(source, wasm, library, site); err != nil {
		return err
	}
	// Reuse the released page's compressed files where they have not changed. If that page is
	// missing, everything is compressed.
	earlier := new(zip.Reader)
	if released, err := zip.OpenReader(filepath.Join(source, "released/page.zip")); err == nil {
		defer released.Close()
		earlier = &released.Reader
	}
	return writeArchive(to, site, hash, earlier)
}

// buildSite fills out with the files of the page as a node serves them.
func buildSite(source, wasm, library, out string) error {
	if err := makeEmptyDir(out); err != nil {
		return err
	}
	bundled, err := bundleScripts(source, out)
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

	err = joinStyleSheets(filepath.Join(out, "style.css"), source, pageStyleSheets)
	if err != nil {
		return err
	}

	if err := writeOpening(source, wasm, out); err != nil {
		return err
	}
	if err := writeLessons(source, out); err != nil {
		return err
	}
	if err := writeArticle(source, out); err != nil {
		return err
	}
	if err := splitScenarioLibrary(library, out); err != nil {
		return err
	}
	if err := writeLicenses(bundled, out); err != nil {
		return err
	}

	// A static site has no nodes. A node overrides this file with its own list.
	none := []byte("{\"nodes\":[]}\n")
	if err := os.WriteFile(filepath.Join(out, "cluster.json"), none, 0o644); err != nil {
		return err
	}

	if err := writeStandalone(source, out); err != nil {
		return err
	}

	head, err := preloadLinks(out)
	if err != nil {
		return err
	}
	_, err = addVersionToIndexHTML(out, head)
	return err
}

// pageStyleSheets are the parts of style.css, in the order of their cascade.
var pageStyleSheets = []string{
	"src/ui/palette.css", "style.css", "panels.css", "src/shell/stage.css", "src/ui/navigation.css",
	"src/shell/views.css", "src/cluster/cluster.css", "src/cluster/log-table.css",
	"src/learn/lesson.css", "src/play/play.css", "src/play/overlays.css", "src/live/live.css",
	"src/live/overview.css", "src/learn/ballot-exercise.css", "src/learn/lesson-slide.css",
	"src/learn/lesson-figure.css", "src/shell/reading.css",
	"src/timeline/timeline.css", "src/shell/trace-timeline.css",
	"src/live/incident.css", "src/live/replay.css",
}

// joinStyleSheets writes the result of minifyStyleSheets to a file.
func joinStyleSheets(to, dir string, names []string) error {
	sheet, err := minifyStyleSheets(dir, names)
	if err != nil {
		return err
	}
	return os.WriteFile(to, sheet, 0o644)
}

// minifyStyleSheets concatenates and minifies the named style sheets in dir.
func minifyStyleSheets(dir string, names []string) ([]byte, error) {
	var all []byte
	for _, name := range names {
		part, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return nil, err
		}
		all = append(all, part...)
	}
	sheet := api.Transform(string(all), api.TransformOptions{
		Loader:           api.LoaderCSS,
		MinifyWhitespace: true,
		LegalComments:    api.LegalCommentsNone,
	})
	if len(sheet.Errors) > 0 {
		text := api.FormatMessages(sheet.Errors, api.FormatMessagesOptions{})
		return nil, fmt.Errorf("%s", strings.Join(text, ""))
	}
	return sheet.Code, nil
}

// makeEmptyDir makes out an empty directory.
func makeEmptyDir(out string) error {
	if err := os.RemoveAll(out); err != nil {
		return err
	}
	return os.MkdirAll(out, 0o755)
}

// bundleScripts builds main.js and its lazily loaded chunks as ES modules, and the two workers and
// the article's script as classic scripts, which every browser supports. It returns the directories
// of the bundled npm packages.
func bundleScripts(source, out string) ([]string, error) {
	page := esbuildOptions(source, out, "start.ts")
	page.EntryNames = "main"
	page.Format = api.FormatESModule
	page.Splitting = true
	page.ChunkNames = "chunk-[name]-[hash]"
	page.Plugins = []api.Plugin{{Name: "shrink", Setup: setUpEsbuildShrink}}
	classic := esbuildOptions(source, out, "engine/worker.ts", "offline.ts", "article/article.ts")
	classic.Format = api.FormatIIFE
	metafiles, err := runEsbuild(page, classic)
	if err != nil {
		return nil, err
	}
	return bundledPackages(metafiles)
}

// esbuildTextLoaders lists the kinds of file that a script can import as a string.
var esbuildTextLoaders = map[string]api.Loader{
	".synod": api.LoaderText,
	".css":   api.LoaderText,
	".md":    api.LoaderText,
}

// indentPattern matches only spaces. A tab belongs to exported text, such as a Go test.
var indentPattern = regexp.MustCompile(`\n +`)

// commonModules are small modules that every screen needs. Esbuild would give each its own chunk,
// because different lazy features import them, and many small files compress badly. They get one
// chunk by importing each other, so none may use another's exports while it is being evaluated.
var commonModules = []string{
	"diagram/theme.ts", "engine/core.ts", "engine/cores.ts",
	"engine/link.ts", "engine/load.ts", "engine/site.ts", "state/screens.ts", "state/served-by.ts",
	"ui/icons.ts", "ui/navigation.ts",
}

// setUpEsbuildShrink is an esbuild plugin that joins commonModules, and strips the indentation from
// the page's sources. Leading spaces are never significant in their HTML templates.
func setUpEsbuildShrink(b api.PluginBuild) {
	ours := api.OnLoadOptions{Filter: `[/\\]src[/\\]([\w-]+[/\\])?[\w.-]+\.ts$`}
	b.OnLoad(ours, func(file api.OnLoadArgs) (api.OnLoadResult, error) {
		text, err := os.ReadFile(file.Path)
		short := indentPattern.ReplaceAllString(string(text), "\n")
		name := filepath.Base(filepath.Dir(file.Path)) + "/" + filepath.Base(file.Path)
		if slices.Contains(commonModules, name) {
			for _, other := range commonModules {
				short += "import \"../" + other + "\";\n"
			}
		}
		return api.OnLoadResult{Contents: &short, Loader: api.LoaderTS}, err
	})
}

// bundleTests bundles each *.test.ts file in dir into a module that Node can run.
func bundleTests(dir, out string) error {
	tests, err := filepath.Glob(filepath.Join(dir, "*.test.ts"))
	if err != nil {
		return err
	}
	if err := makeEmptyDir(out); err != nil {
		return err
	}
	_, err = runEsbuild(api.BuildOptions{
		EntryPoints:  tests,
		Outdir:       out,
		Bundle:       true,
		Write:        true,
		Format:       api.FormatESModule,
		Loader:       esbuildTextLoaders,
		Platform:     api.PlatformNode,
		OutExtension: map[string]string{".js": ".mjs"},
		Sourcemap:    api.SourceMapInline,
		LogLevel:     api.LogLevelSilent,
	})
	return err
}

// runEsbuild builds each bundle and returns esbuild's errors, if any. Otherwise it returns each
// bundle's metafile, which lists its inputs if the options request that.
func runEsbuild(bundles ...api.BuildOptions) (metafiles []string, err error) {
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

func esbuildOptions(source, out string, scripts ...string) api.BuildOptions {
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
		Loader:            esbuildTextLoaders,
		LogLevel:          api.LogLevelSilent,
	}
}

// writeLessons writes the whole course, which is small, as lessons.json. It also writes each path's
// Markdown, from which the lesson editor copies pages.
func writeLessons(source, out string) error {
	paths, err := lessons.All()
	if err != nil {
		return err
	}
	for i := range paths {
		paths[i].AddGestures()
	}

	files, err := filepath.Glob(filepath.Join(source, "lessons", "*-*.md")) // in the order of paths
	if err != nil {
		return err
	}
	var texts []string
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		texts = append(texts, string(text))
	}
	if err := writeJSON(filepath.Join(out, "lesson-texts.json"), texts); err != nil {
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
