package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/evanw/esbuild/pkg/api"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// These benchmarks print the figures in native/docs/benchmarks.md and native/bench/README.md.

const samples = 9

func BenchmarkPackage(b *testing.B) {
	dir := newProject(b)
	packed, _ := tarball()
	fmt.Println("bytes in the tarball:", fileSize(b, packed))
	for _, name := range []string{"synod.wasm", "replica.wasm", "synod.js"} {
		fmt.Printf("bytes in %s: %d\n", name, fileSize(b, dir, installedDir, name))
	}
	fmt.Println(runScript(b, dir, "measure"))
}

// contenders are workerd processes that run tests/measure-durable.ts with different packages.
type contenders []*durableHost

func newContenders(b *testing.B) (all contenders) {
	dir := newProject(b)
	installPrevious(b, dir)
	for _, c := range []struct{ from, version string }{
		{previousName + "/replicated", "1"},
		{packageName + "/replicated", "undefined"},
		{packageName + "/replicated", "1"},
	} {
		require.NoError(b, runEsbuild(api.BuildOptions{Outdir: dir, External: []string{c.from},
			EntryPoints: []string{"tests/measure-durable.ts"},
			Alias:       map[string]string{packageName: c.from},
			Define:      map[string]string{"VERSION": c.version}}))
		all = append(all, newDurableHost(b, filepath.Join(dir, "measure-durable.js"), "OBJECTS"))
	}
	fmt.Printf("%-52s%12s%12s%12s\n", "", testenv.Previous(b).Version, "no version", "version 1")
	return all
}

func (all contenders) printRow(title string, value func(*durableHost) float64) {
	fmt.Printf("%-52s", title)
	for _, d := range all {
		fmt.Printf("%12.2f", value(d))
	}
	fmt.Println()
}

// totalCosts returns the totals so far.
func totalCosts(d *durableHost) map[string]float64 {
	used := mustCall[map[string]float64](d, "/used")
	used["ms of CPU"] = cpuMilliseconds(d)
	return used
}

// cpuMilliseconds returns the CPU time of the thread that runs the Worker.
func cpuMilliseconds(d *durableHost) float64 {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/schedstat", d.cmd.Process.Pid))
	require.NoError(d.t, err)
	var ns float64
	_, err = fmt.Sscan(string(text), &ns)
	require.NoError(d.t, err)
	return ns / 1e6
}

// upload returns the contents of all the Worker's modules.
func upload(d *durableHost) (modules []byte) {
	programs, err := filepath.Glob(filepath.Join(d.dir, "*.wasm"))
	require.NoError(d.t, err)
	for _, name := range append(programs, filepath.Join(d.dir, "main.js")) {
		modules = append(modules, testenv.ReadFile(d.t, name)...)
	}
	return modules
}

// compare prints the median costs per call of work, which makes that many calls. The contenders
// take turns, so that a change in the machine's speed affects them alike.
func (all contenders) compare(title string, calls int, prepare, work func(d *durableHost, i int)) {
	results := map[*durableHost]map[string][]float64{}
	for _, d := range all {
		results[d] = map[string][]float64{}
	}
	for i := range samples {
		for _, d := range all {
			prepare(d, i)
			before := totalCosts(d)
			work(d, i)
			for unit, total := range totalCosts(d) {
				results[d][unit] = append(results[d][unit], (total-before[unit])/float64(calls))
			}
		}
	}
	fmt.Println(title)
	for _, unit := range []string{"ms of CPU", "requests", "messages", "rows"} {
		all.printRow("  "+unit, func(d *durableHost) float64 {
			return testenv.Median(results[d][unit])
		})
	}
}

// callRepeatedly calls each path a number of times, with one concurrent client per path.
func callRepeatedly(d *durableHost, times int, paths ...string) {
	var clients sync.WaitGroup
	for _, path := range paths {
		clients.Go(func() {
			for range times {
				mustCall[any](d, path)
			}
		})
	}
	clients.Wait()
}

// numberedPaths returns the paths that consist of prefix and a number below count.
func numberedPaths(prefix string, count int) (paths []string) {
	for i := range count {
		paths = append(paths, fmt.Sprint(prefix, i))
	}
	return paths
}

func BenchmarkReplicatedCalls(b *testing.B) {
	all := newContenders(b)
	for _, d := range all {
		callRepeatedly(d, 500, numberedPaths("/propose/warm-up", 4)...) // lets V8 optimize the code
	}
	for _, commands := range []int{10, 1000} {
		name := fmt.Sprint(commands, "-")
		for _, d := range all {
			callRepeatedly(d, commands/10,
				slices.Repeat(numberedPaths("/propose/"+name, samples), 10)...)
		}
		for _, d := range all {
			d.awaitIdle()
		}
		all.compare(fmt.Sprintf("the first propose after %d commands and an eviction", commands), 1,
			func(d *durableHost, _ int) {
				callRepeatedly(d, 1, numberedPaths("/evict/"+name, samples)...)
			},
			func(d *durableHost, i int) { callRepeatedly(d, 1, fmt.Sprint("/propose/", name, i)) })
	}
	for _, c := range []struct {
		action         string
		clients, times int
	}{{"propose", 1, 300}, {"read", 1, 100}, {"propose", 64, 20}} {
		paths := slices.Repeat([]string{"/" + c.action + "/busy"}, c.clients)
		all.compare(fmt.Sprintf("%s, %d at a time", c.action, c.clients), c.clients*c.times,
			func(d *durableHost, _ int) { callRepeatedly(d, 3, paths...) },
			func(d *durableHost, _ int) { callRepeatedly(d, c.times, paths...) })
	}
	all.compare("a request that calls no object (included above)", 100, func(*durableHost, int) {},
		func(d *durableHost, _ int) { callRepeatedly(d, 100, "/used") })
}

// BenchmarkReplicatedRows counts all rows from the first command until the group sleeps, so it
// includes the snapshots and the deletion of the log.
func BenchmarkReplicatedRows(b *testing.B) {
	all := newContenders(b)
	for _, c := range []struct {
		pace     string
		commands int
		pause    time.Duration
	}{{"busy", 1000, 0}, {"slow", 120, time.Second}, {"sleeping", 5, 15 * time.Second}} {
		var clients sync.WaitGroup
		var rows sync.Map
		for _, d := range all {
			clients.Go(func() {
				mustCall[any](d, "/propose/"+c.pace)
				time.Sleep(15 * time.Second) // workerd evicts the objects
				before := totalCosts(d)["rows"]
				for range c.commands {
					mustCall[any](d, "/propose/"+c.pace)
					time.Sleep(c.pause)
				}
				d.awaitIdle()
				rows.Store(d, (totalCosts(d)["rows"]-before)/float64(c.commands))
			})
		}
		clients.Wait()
		all.printRow("rows per command in a "+c.pace+" group", func(d *durableHost) float64 {
			value, _ := rows.Load(d)
			return value.(float64)
		})
	}
}

func BenchmarkReplicatedMemory(b *testing.B) {
	all := newContenders(b)
	all.printRow("MB to upload", func(d *durableHost) float64 {
		return float64(len(upload(d))) / 1e6
	})
	for wave := range 3 {
		all.printRow(fmt.Sprintf("MB of memory, 60 active and %d sleeping replicas", 60*wave),
			func(d *durableHost) float64 {
				defer d.awaitIdle()
				callRepeatedly(d, 20, numberedPaths(fmt.Sprint("/propose/", wave, "-"), 20)...)
				return totalCosts(d)["memory"] / 1e6
			})
	}
}

// BenchmarkWebAssemblySlowdown compares the CPU time of core/paxos in WebAssembly and in native
// code.
func BenchmarkWebAssemblySlowdown(b *testing.B) {
	dir := newProject(b)
	for _, source := range []struct{ name, dir string }{
		{testenv.Previous(b).Version, previousSource(b)},
		{"now", root},
	} {
		compile := []string{"go", "test", "-c", "-trimpath", "./core/paxos", "-o"}
		forWasm := append([]string{"GOOS=wasip1", "GOARCH=wasm"}, compile...)
		run(b, source.dir, "env", append(compile, dir+"/native")...)
		run(b, source.dir, "env", append(forWasm, dir+"/wasm")...)
		for _, nodes := range []int{3, 5} {
			only := []string{"-test.run=^$", fmt.Sprint("-test.bench=Replica$/serial/n", nodes)}
			native, wasm := nativeTime(b, dir, only), wasmTime(b, dir, only)
			fmt.Printf("%s, %d nodes: %.0f ns per command, %.0f ns in WebAssembly; ratio %.1f\n",
				source.name, nodes, native, wasm, wasm/native)
		}
	}
}

func nativeTime(b *testing.B, dir string, args []string) float64 {
	const commands = 400_000
	args = append(args, fmt.Sprint("-test.benchtime=", commands, "x"))
	var times []float64
	for range samples {
		c := exec.Command(dir+"/native", args...)
		require.NoError(b, c.Run())
		cpu := c.ProcessState.UserTime() + c.ProcessState.SystemTime()
		times = append(times, float64(cpu.Nanoseconds())/commands)
	}
	return testenv.Median(times)
}

// wasmTime discards the first half of its samples, during which V8 compiles the code.
func wasmTime(b *testing.B, dir string, args []string) float64 {
	out := runScript(b, dir, "measure-wasi", append([]string{"wasm", "-test.benchtime=50000x",
		fmt.Sprint("-test.count=", 2*samples)}, args...)...)
	var times []float64
	for _, m := range regexp.MustCompile(`([\d.]+) ns/op`).FindAllStringSubmatch(out, -1) {
		ns, err := strconv.ParseFloat(m[1], 64)
		require.NoError(b, err)
		times = append(times, ns)
	}
	require.Len(b, times, 2*samples, out)
	return testenv.Median(times[samples:])
}
