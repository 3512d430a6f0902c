//go:build !nocourse

package lessons

import (
	"embed"
	"errors"
	"io/fs"
	"strconv"
	"strings"
)

// The tab's program needs only the parser. It sets the build tag nocourse, because package embed
// would add time and syscall to its download.

//go:embed *-*.md
var courseFiles embed.FS

// All returns every path, in the order of the files.
func All() ([]Path, error) {
	names, err := fs.Glob(courseFiles, "*-*.md") // sorted
	if err != nil {
		return nil, err
	}
	paths := make([]Path, len(names))
	for i, name := range names {
		text, err := courseFiles.ReadFile(name)
		if err != nil {
			return nil, err
		}
		if paths[i], err = parseCourseFile(name, string(text)); err != nil {
			return nil, err
		}
	}
	return paths, nil
}

// parseCourseFile reads one file of the course.
func parseCourseFile(file, text string) (Path, error) {
	number, name, _ := strings.Cut(strings.TrimSuffix(file, ".md"), "-")
	isNotLetter := func(c rune) bool { return c < 'a' || c > 'z' }
	_, err := strconv.Atoi(number)
	if err != nil || name == "" || strings.ContainsFunc(name, isNotLetter) {
		return Path{}, errors.New(file + ": the file of a path needs a name like 1-paxos.md")
	}
	d := parseLesson(text, true)
	for _, e := range d.errors {
		e.File = file
	}
	return d.toLearningPath(name)
}
