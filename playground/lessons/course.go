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
	return paths, linkMergedPages(paths)
}

// mergedPages lists the addresses of released pages that no longer exist, each with the page that
// now teaches its idea. Links and saved progress rely on this list, so never remove an entry.
//
// When you merge two pages, also move their `Numbers:` to the page that remains. That label lists
// the numeric addresses of a page, as in #paxos.3, and a new page needs none. If no page of a path
// has the label, the pages are numbered in order.
var mergedPages = [][2]string{
	{"paxos.split-vote", "paxos.majorities"},
	{"paxos.maybe-chosen", "paxos.highest-ballot"},
	{"paxos.progress", "paxos.duel"},
	{"disks.forgotten-vote", "disks.votes"},
	{"disks.empty-server", "disks.new-disk"},
	{"reads.quorum-read", "reads.stale"},
	{"members.dead-server", "members.replace"},
	{"members.slot-members", "members.overlap"},
	{"texts.accept-promises", "texts.accept-rule"},
	{"texts.disk-rule", "disks.promises"},
	{"texts.3", "disks.promises"},
	{"texts.incarnations", "texts.proposer-memory"},
}

// linkMergedPages makes the addresses in mergedPages lead to their pages.
func linkMergedPages(paths []Path) error {
	byName := map[string]*Path{}
	byAddress := map[string]*Page{}
	for i := range paths {
		path := &paths[i]
		path.merged = map[string]Page{}
		byName[path.Name] = path
		for j, page := range path.Pages {
			byAddress[path.Name+"."+page.Name] = &path.Pages[j]
		}
	}

	for _, m := range mergedPages {
		name, _, _ := strings.Cut(m[0], ".")
		page := byAddress[m[1]]
		if page == nil || byName[name] == nil {
			return errors.New("lessons: the address " + m[0] + " leads to no page")
		}
		page.Replaces = append(page.Replaces, m[0])
	}

	for _, page := range byAddress {
		for _, address := range page.Replaces {
			name, part, _ := strings.Cut(address, ".")
			byName[name].merged[part] = *page
		}
	}

	return nil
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
