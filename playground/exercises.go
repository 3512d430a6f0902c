package playground

import (
	_ "embed"
	"strings"
)

//go:embed docs/teaching.md
var teachingGuide string

// Exercises returns the scenarios of the exercises that the page offers, from easy to hard. Like
// the page, it reads them from the teacher's guide.
func Exercises() []string {
	guide := strings.ReplaceAll(teachingGuide, "\r\n", "\n")
	var texts []string
	for _, rest := range strings.Split(guide, "\n```exercise\n")[1:] {
		text, _, _ := strings.Cut(rest, "```")
		texts = append(texts, text)
	}
	return texts
}
