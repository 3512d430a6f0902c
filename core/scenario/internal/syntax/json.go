package syntax

import (
	"strings"

	"github.com/synodlab/synod/core/trace"
)

// AppendJSON appends a JSON summary of the file for the playground, including its canonical text,
// its title, and its cases with their numbers of runs.
func (f *File) AppendJSON(dst []byte) []byte {
	w := &trace.JSONWriter{Buf: dst}
	w.Open("", '{')
	w.Bool("ok", true)
	WriteErrors(w, "errors", nil)
	w.String("canonical", Format(f))

	var h Header
	if s, err := f.Expand(0, 0); err == nil {
		h = s.Header
	}
	w.String("title", h.Title)
	w.Strings("about", h.About)
	w.String("words", h.Words)
	w.String("protocol", h.Protocol.Name)
	w.Int("runs", int64(f.Runs()))

	w.Open("cases", '[')
	for c := range f.CaseCount() {
		f.writeCaseJSON(w, c)
	}
	w.Close(']')

	if len(f.Warnings) > 0 {
		WriteErrors(w, "warnings", f.Warnings)
	}
	w.Close('}')
	return w.Buf
}

func (f *File) writeCaseJSON(w *trace.JSONWriter, c int) {
	w.Open("", '{')
	w.String("name", f.CaseName(c))
	s, err := f.Expand(c, 0)
	if err == nil {
		w.String("title", s.CaseTitle)
	}
	w.Int("runs", int64(f.RunsOf(c)))
	w.Open("controls", '[')
	if err == nil {
		for i := range s.Controls {
			w.String("", s.Controls[i].Text)
		}
	}
	w.Close(']')
	w.Close('}')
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
	w := &trace.JSONWriter{Buf: dst}
	w.Open("", '{')
	WriteErrors(w, "errors", list)
	w.Close('}')
	return w.Buf
}

// WriteErrors writes errors or warnings as a JSON array, each with its position. An error on a
// line that only continues the one above also has "continuesLine".
func WriteErrors(w *trace.JSONWriter, name string, list Errors) {
	w.Open(name, '[')
	for _, e := range list {
		w.Open("", '{')
		w.Int("line", int64(e.Pos.Line))
		w.Int("col", int64(e.Pos.Col))
		w.String("text", e.Message())
		if e.Topic == "wrapped" {
			w.Bool("continuesLine", true)
		}
		w.Close('}')
	}
	w.Close(']')
}

// AppendOffers appends the result of Offers as
// `{"at":7,"ends":false,"offers":[{"word":"…","means":"…"}]}`. The field "at" is the index of the
// reference example that best explains the line, or -1. The field "ends" says whether the line
// would be complete without the word being typed. An offer that is only a sample value has
// `"example":true`.
func AppendOffers(dst []byte, begun, rest string, v *Vocabulary) []byte {
	_, line := cutLast(begun, "\n")
	before, typed := cutLast(line, " \t")
	_, at := bestExampleForWord(strings.Fields(before), typed)
	offers, ends := completionsAt(begun, rest, v)
	w := &trace.JSONWriter{Buf: dst}
	w.Open("", '{')
	w.Int("at", int64(at))
	w.Bool("ends", ends)
	w.Open("offers", '[')
	for _, o := range offers {
		w.Open("", '{')
		w.String("word", o.Word)
		w.String("means", o.Means)
		if o.Example {
			w.Bool("example", true)
		}
		w.Close('}')
	}
	w.Close(']')
	w.Close('}')
	return w.Buf
}

// AppendReference appends the language reference as a JSON array of sections, each with its
// examples and keyword lists:
//
//	[{"title":"…","examples":[["LINE","EXPLANATION"]],"lists":[["roles","servers"]]}]
func AppendReference(dst []byte) []byte {
	w := &trace.JSONWriter{Buf: dst}
	w.Open("", '[')
	for i, c := range referenceSections {
		w.Open("", '{')
		w.String("title", c.title)
		w.Open("examples", '[')
		for _, x := range c.examples {
			w.Strings("", []string{x.line, x.explanation})
		}
		w.Close(']')
		w.Open("lists", '[')
		for _, l := range keywordListsForSection(i) {
			w.Strings("", append([]string{l.label}, l.words...))
		}
		w.Close(']')
		w.Close('}')
	}
	w.Close(']')
	return w.Buf
}
