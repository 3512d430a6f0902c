package syntax

import (
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/trace"
)

// AppendJSON appends a JSON summary of the file for the playground, including its canonical text,
// its title, and its cases with their numbers of runs.
func (f *File) AppendJSON(dst []byte) []byte {
	dst = append(dst, `{"ok":true,"errors":[],"canonical":`...)
	dst = trace.AppendString(dst, Format(f))
	var h Header
	if s, err := f.Expand(0, 0); err == nil {
		h = s.Header
	}
	dst = trace.AppendString(append(dst, `,"title":`...), h.Title)
	dst = AppendStrings(append(dst, `,"about":`...), h.About)
	dst = trace.AppendString(append(dst, `,"words":`...), h.Words)
	dst = trace.AppendString(append(dst, `,"protocol":`...), h.Protocol.Name)
	dst = append(dst, `,"runs":`...)
	dst = strconv.AppendInt(dst, int64(f.Runs()), 10)
	dst = append(dst, `,"cases":[`...)
	for c := range f.CaseCount() {
		if c > 0 {
			dst = append(dst, ',')
		}
		dst = f.appendCase(dst, c)
	}
	dst = append(dst, ']')
	if len(f.Warnings) > 0 {
		dst = AppendPlaced(append(dst, `,"warnings":`...), f.Warnings)
	}
	return append(dst, '}')
}

func (f *File) appendCase(dst []byte, c int) []byte {
	dst = trace.AppendString(append(dst, `{"name":`...), f.CaseName(c))
	s, err := f.Expand(c, 0)
	if err == nil {
		dst = trace.AppendString(append(dst, `,"title":`...), s.CaseTitle)
	}
	dst = append(dst, `,"runs":`...)
	dst = strconv.AppendInt(dst, int64(f.RunsOf(c)), 10)
	dst = append(dst, `,"controls":`...)
	var controls []string
	if err == nil {
		for i := range s.Controls {
			controls = append(controls, s.Controls[i].Text)
		}
	}
	return append(AppendStrings(dst, controls), '}')
}

// AppendStrings appends texts as a JSON array.
func AppendStrings(dst []byte, texts []string) []byte {
	dst = append(dst, '[')
	for i, t := range texts {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = trace.AppendString(dst, t)
	}
	return append(dst, ']')
}

// AppendErrors appends err as `{"errors":[{"line":1,"col":1,"text":"…"}]}`. An error that is
// neither an *Error nor Errors has line and column 0.
func AppendErrors(dst []byte, err error) []byte {
	var list Errors
	switch e := err.(type) {
	case *Error:
		list = Errors{e}
	case Errors:
		list = e
	default:
		list = Errors{{Problem: err.Error()}}
	}
	return append(AppendPlaced(append(dst, `{"errors":`...), list), '}')
}

// AppendPlaced appends errors or warnings as a JSON array, each with its position.
func AppendPlaced(dst []byte, list Errors) []byte {
	dst = append(dst, '[')
	for i, e := range list {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = append(dst, `{"line":`...)
		dst = strconv.AppendInt(dst, int64(e.Pos.Line), 10)
		dst = append(dst, `,"col":`...)
		dst = strconv.AppendInt(dst, int64(e.Pos.Col), 10)
		dst = append(trace.AppendString(append(dst, `,"text":`...), e.Message()), '}')
	}
	return append(dst, ']')
}

// AppendOffers appends the result of Offers as
// `{"at":7,"ends":false,"offers":[{"word":"…","means":"…"}]}`. The field "at" is the index of the
// reference example that best explains the line, or -1. The field "ends" says whether the line
// would be complete without the word being typed. An offer that is only a sample value has
// `"example":true`.
func AppendOffers(dst []byte, begun, rest string, v *Vocabulary) []byte {
	_, line := cutLast(begun, "\n")
	before, typed := cutLast(line, " \t")
	_, at := bestExample(strings.Fields(before), typed)
	dst = strconv.AppendInt(append(dst, `{"at":`...), int64(at), 10)
	offers, ends := offersAt(begun, rest, v)
	dst = strconv.AppendBool(append(dst, `,"ends":`...), ends)
	dst = append(dst, `,"offers":[`...)
	for i, o := range offers {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = trace.AppendString(append(dst, `{"word":`...), o.Word)
		dst = trace.AppendString(append(dst, `,"means":`...), o.Means)
		if o.Example {
			dst = append(dst, `,"example":true`...)
		}
		dst = append(dst, '}')
	}
	return append(dst, `]}`...)
}

// AppendReference appends the language reference as a JSON array of sections, each with its
// examples and keyword lists:
//
//	[{"title":"…","examples":[["LINE","EXPLANATION"]],"lists":[["roles","servers"]]}]
func AppendReference(dst []byte) []byte {
	for i, c := range sections {
		dst = append(dst, "[,"[min(i, 1)])
		dst = trace.AppendString(append(dst, `{"title":`...), c.title)
		dst = append(dst, `,"examples":[`...)
		for j, x := range c.examples {
			if j > 0 {
				dst = append(dst, ',')
			}
			dst = AppendStrings(dst, []string{x.line, x.explanation})
		}
		dst = append(dst, `],"lists":[`...)
		for j, l := range keywordLists(i) {
			if j > 0 {
				dst = append(dst, ',')
			}
			dst = AppendStrings(dst, append([]string{l.label}, l.words...))
		}
		dst = append(dst, `]}`...)
	}
	return append(dst, ']')
}
