package lessons

import (
	"strconv"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/trace"
)

// AppendJSON parses a lesson as Parse does, and appends the result for the playground:
//
//	{"path":{…},"errors":[{"line":1,"col":1,"text":"…"}],"warnings":[]}
//
// The path is absent if the text cannot be parsed. If check is true, AppendJSON also runs every
// page, and applies the checks that the course has to pass.
func AppendJSON(dst []byte, text string, check bool) []byte {
	d := parseDocument(text, false)
	dst = append(dst, '{')
	if path, err := d.path(""); err == nil {
		dst = append(appendPath(append(dst, `"path":`...), path), ',')
	}
	if check {
		d.check()
	}
	dst = appendList(dst, `"errors":`, d.errors, appendProblem)
	return append(appendList(dst, `,"warnings":`, d.warnings, appendProblem), '}')
}

func appendProblem(dst []byte, e *scenario.Error) []byte {
	dst = appendNumber(append(dst, `{"line":`...), e.Pos.Line)
	dst = appendNumber(append(dst, `,"col":`...), e.Pos.Col)
	return append(appendText(dst, `,"text":`, e.Message()), '}')
}

func appendPath(dst []byte, p Path) []byte {
	dst = appendText(dst, `{"name":`, p.Name)
	dst = appendText(dst, `,"title":`, p.Title)
	dst = appendText(dst, `,"about":`, p.About)
	return append(appendList(dst, `,"pages":`, p.Pages, appendPage), '}')
}

func appendPage(dst []byte, p Page) []byte {
	dst = appendText(dst, `{"name":`, p.Name)
	dst = appendText(dst, `,"title":`, p.Title)
	dst = appendText(dst, `,"say":`, p.Say)
	dst = appendText(dst, `,"so":`, p.So)
	dst = appendText(dst, `,"do":`, p.Do)
	dst = appendText(dst, `,"goal":`, p.Goal)
	dst = appendText(dst, `,"run":`, p.Run)
	dst = appendText(dst, `,"deed":`, p.Deed)
	dst = appendOptional(dst, `,"numbers":`, p.Numbers, appendNumber)
	dst = appendOptional(dst, `,"rows":`, p.Rows, trace.AppendString)
	dst = appendOptional(dst, `,"show":`, p.Show, trace.AppendString)
	dst = appendOptional(dst, `,"hidden":`, p.Hidden, trace.AppendString)
	dst = appendOptional(dst, `,"rules":`, p.Rules, appendRule)
	if q := p.Question; q != nil {
		dst = appendText(dst, `,"question":{"text":`, q.Text)
		dst = strconv.AppendBool(append(dst, `,"prediction":`...), q.Prediction)
		dst = append(appendList(dst, `,"answers":`, q.Answers, appendAnswer), '}')
	}
	return append(dst, '}')
}

func appendAnswer(dst []byte, a Answer) []byte {
	dst = appendText(dst, `{"text":`, a.Text)
	dst = strconv.AppendBool(append(dst, `,"right":`...), a.Right)
	dst = appendText(dst, `,"because":`, a.Because)
	return append(appendText(dst, `,"run":`, a.Run), '}')
}

func appendRule(dst []byte, r Rule) []byte {
	dst = appendNumber(append(dst, `{"number":`...), r.Number)
	dst = appendText(dst, `,"text":`, r.Text)
	return append(appendList(dst, `,"events":`, r.Events, trace.AppendString), '}')
}

func appendText(dst []byte, key, text string) []byte {
	return trace.AppendString(append(dst, key...), text)
}

func appendNumber(dst []byte, n int) []byte { return strconv.AppendInt(dst, int64(n), 10) }

func appendList[T any](dst []byte, key string, items []T, each func([]byte, T) []byte) []byte {
	dst = append(append(dst, key...), '[')
	for i, item := range items {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = each(dst, item)
	}
	return append(dst, ']')
}

// appendOptional is like appendList, but omits an empty list.
func appendOptional[T any](dst []byte, key string, items []T, each func([]byte, T) []byte) []byte {
	if len(items) == 0 {
		return dst
	}
	return appendList(dst, key, items, each)
}
