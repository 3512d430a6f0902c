// Package version describes this build: the release number, and the commit and toolchain that the
// go command recorded in the program.
package version

import (
	"log/slog"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"github.com/synodlab/synod/core/release"
	"github.com/synodlab/synod/native/internal/metric"
	"github.com/synodlab/synod/native/internal/notice"
)

// Info describes a build. Unknown fields are empty.
type Info struct {
	// Version is the release number, such as 0.3.0.
	Version string `json:"version"`
	// Commit is the full hash, or its first 12 digits if the sources came from a module proxy.
	Commit string `json:"commit"`
	// Modified reports whether the sources had uncommitted changes.
	Modified bool `json:"modified"`
	// Time is when the commit was made.
	Time time.Time `json:"time,omitzero"`
	// Go is the version of the toolchain.
	Go string `json:"go"`
	// Platform is the operating system and architecture that the program was built for.
	Platform string `json:"platform"`
}

// Get describes the running program.
var Get = sync.OnceValue(func() Info {
	build, ok := debug.ReadBuildInfo()
	if !ok {
		build = &debug.BuildInfo{GoVersion: runtime.Version()}
	}
	return fromBuildInfo(build)
})

// pseudoVersionPattern matches the version that Go gives to a commit without a tag.
var pseudoVersionPattern = regexp.MustCompile(`[.-](\d{14})-([0-9a-f]{12})(\+\w+)?$`)

func fromBuildInfo(build *debug.BuildInfo) Info {
	i := Info{
		Version:  release.Version,
		Go:       build.GoVersion,
		Platform: runtime.GOOS + "/" + runtime.GOARCH,
	}
	if parts := pseudoVersionPattern.FindStringSubmatch(build.Main.Version); parts != nil {
		i.Commit = parts[2]
		i.Time, _ = time.Parse("20060102150405", parts[1]) // an invalid time stays unknown
	}
	for _, s := range build.Settings {
		switch s.Key {
		case "vcs.revision":
			i.Commit = s.Value
		case "vcs.modified":
			i.Modified = s.Value == "true"
		case "vcs.time":
			i.Time, _ = time.Parse(time.RFC3339, s.Value)
		}
	}
	return i
}

// Build returns the release number followed by the commit, as in 0.3.0+03d592cc7e85. Recordings
// carry it, because two builds between releases have the same number but may behave differently.
func (i Info) Build() string {
	if i.Commit == "" {
		return i.Version
	}
	build := i.Version + "+" + i.Commit[:min(len(i.Commit), 12)]
	if i.Modified {
		build += ".dirty"
	}
	return build
}

// String describes the build in one line, for people and bug reports.
func (i Info) String() string {
	commit := "commit unknown"
	if i.Commit != "" {
		commit = "commit " + i.Commit
	}
	if i.Modified {
		commit += " with changes"
	}
	return strings.Join([]string{i.Version, commit, i.Go, i.Platform}, ", ")
}

// Log writes message to l, with the build as its attributes.
func (i Info) Log(l *slog.Logger, message string) {
	notice.Log(l, message, slog.String("version", i.Version), slog.String("commit", i.Commit),
		slog.Bool("modified", i.Modified), slog.String("go", i.Go))
}

// Collect reports the metric synod_build_info.
func (i Info) Collect(out metric.Sink) {
	out.Gauge(&metric.Desc{
		Name:   "synod_build_info",
		Help:   "Always 1. The labels give the node's release, commit and Go version.",
		Labels: []string{"commit", "go", "version"},
	}, 1, i.Commit, i.Go, i.Version)
}
