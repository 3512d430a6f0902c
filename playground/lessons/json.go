package lessons

import (
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/trace"
)

// AppendJSON parses a lesson as Parse does, adds its gestures, and appends
// the result for the playground:
//
//	{"path":{…},"errors":[{"line":1,"col":1,"text":"…"}],"warnings":[]}
//
// The path is absent if the text cannot be parsed. If check is true, AppendJSON also runs every
// page, and applies the checks that the course has to pass.
func AppendJSON(dst []byte, text string, check bool) []byte {
	d := parseLesson(text, false)
	w := &trace.JSONWriter{Buf: dst}
	w.Open("", '{')
	if path, err := d.toLearningPath(""); err == nil {
		path.AddGestures()
		w.Open("path", '{')
		w.String("name", path.Name)
		w.String("title", path.Title)
		w.String("about", path.About)
		w.Open("pages", '[')
		for i := range path.Pages {
			writePageJSON(w, &path.Pages[i])
		}
		w.Close(']')
		w.Close('}')
	}
	if check {
		d.checkPages()
	}
	writeDiagnosticsJSON(w, "errors", d.errors)
	writeDiagnosticsJSON(w, "warnings", d.warnings)
	w.Close('}')
	return w.Buf
}

func writeDiagnosticsJSON(w *trace.JSONWriter, name string, problems []*scenario.Error) {
	w.Open(name, '[')
	for _, e := range problems {
		w.Open("", '{')
		w.Int("line", int64(e.Pos.Line))
		w.Int("col", int64(e.Pos.Col))
		w.String("text", e.Message())
		w.Close('}')
	}
	w.Close(']')
}

func writePageJSON(w *trace.JSONWriter, p *Page) {
	w.Open("", '{')
	w.String("name", p.Name)
	w.String("title", p.Title)
	w.String("say", p.Say)
	w.String("so", p.So)
	w.String("do", p.Do)
	w.String("goal", p.Goal)
	w.String("run", p.Run)
	w.String("deed", p.Deed)

	if g := p.Gesture; g != nil {
		w.Open("gesture", '{')
		w.String("entry", g.Entry)
		if g.Node != "" {
			w.String("node", g.Node)
		}
		if g.Message != 0 {
			w.Int("message", int64(g.Message))
			w.String("from", g.From)
			w.String("to", g.To)
		}
		w.Close('}')
	}

	if len(p.Numbers) > 0 {
		w.Open("numbers", '[')
		for _, n := range p.Numbers {
			w.Int("", int64(n))
		}
		w.Close(']')
	}

	writeListUnlessEmpty(w, "rows", p.Rows)
	writeListUnlessEmpty(w, "show", p.Show)
	writeListUnlessEmpty(w, "hidden", p.Hidden)

	if len(p.Rules) > 0 {
		w.Open("rules", '[')
		for _, r := range p.Rules {
			w.Open("", '{')
			w.Int("number", int64(r.Number))
			w.String("text", r.Text)
			w.Strings("events", r.Events)
			w.Close('}')
		}
		w.Close(']')
	}

	if p.Question != nil {
		writeQuestionJSON(w, p.Question)
	}
	w.Close('}')
}

func writeQuestionJSON(w *trace.JSONWriter, q *Question) {
	w.Open("question", '{')
	w.String("text", q.Text)
	w.Bool("prediction", q.Prediction)
	w.Open("answers", '[')
	for _, a := range q.Answers {
		w.Open("", '{')
		w.String("text", a.Text)
		w.Bool("right", a.Right)
		w.String("because", a.Because)
		w.String("run", a.Run)
		w.Close('}')
	}
	w.Close(']')
	w.Close('}')
}

func writeListUnlessEmpty(w *trace.JSONWriter, name string, list []string) {
	if len(list) > 0 {
		w.Strings(name, list)
	}
}
