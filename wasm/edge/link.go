package main

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/scenario/address"
	"github.com/synodlab/synod/core/scenario/library"
	"github.com/synodlab/synod/core/scenario/link"
	"github.com/synodlab/synod/playground/lessons"
)

var (
	errNoLink = errors.New("link: expected what stands behind the `#` in a link of the " +
		"playground, without the `#`: `s=1.…`, `t=1.…`, `L-08&at=12` or `paxos.3`")
	errUnknown = errors.New("link: this release has no")

	libraryID  = regexp.MustCompile(`^([A-Za-z]{1,2})-?([0-9]{1,4})(&.*)?$`)
	lessonPage = regexp.MustCompile(`^([a-z]+)(?:\.([0-9]{1,3}))?$`)
)

// holdsEvents reports whether the text of a link is a trace, and not a scenario.
func holdsEvents(fragment string) bool { return strings.HasPrefix(fragment, "t=") }

// resolve returns the text that a link holds or names, and how it is looked at.
func resolve(fragment string) (link.Link, error) {
	if strings.HasPrefix(fragment, "s=") || holdsEvents(fragment) {
		// The checksum of a trace is made before its link gets the other letter.
		return link.Parse("#s" + fragment[1:])
	}
	if m := libraryID.FindStringSubmatch(fragment); m != nil {
		return fromLibrary(m[1]+"-"+m[2], m[3])
	}
	if m := lessonPage.FindStringSubmatch(fragment); m != nil {
		return fromLesson(m[1], m[2])
	}
	return link.Link{}, errNoLink
}

func fromLibrary(id, fields string) (link.Link, error) {
	entry, found := library.Find(id)
	if !found {
		return link.Link{}, fmt.Errorf("%w scenario %s", errUnknown, id)
	}
	// The fields are those of any link: here of one without a text.
	a, err := address.Read("#s=1." + fields)
	return link.Link{Text: entry.Text, View: a.View}, err
}

func fromLesson(name, number string) (link.Link, error) {
	paths, err := lessons.All()
	if err != nil {
		return link.Link{}, err
	}
	page := 1 // where the path opens for a newcomer
	if number != "" {
		page, _ = strconv.Atoi(number) // at most three digits
	}
	for _, path := range paths {
		if path.Name == name && 1 <= page && page <= len(path.Pages) {
			return link.Link{Text: path.Pages[page-1].Run}, nil
		}
	}
	return link.Link{}, fmt.Errorf("%w lesson %s.%d", errUnknown, name, page)
}
