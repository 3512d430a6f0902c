package narrator

import "github.com/synodlab/synod/core/trace"

// AppendJSON appends the account in words, as the playground's type Account describes it.
func (a *Account) AppendJSON(dst []byte) []byte {
	w := &trace.JSONWriter{Buf: dst}
	w.Open("", '{')

	w.Open("lines", '[')
	for i := range a.Lines {
		line := &a.Lines[i]
		w.Open("", '{')
		w.Int("event", int64(line.Event))
		w.Int("at", line.At/1000+1) // the first frame that includes it
		w.String("text", a.Text(line.Facts...))
		w.Int("rank", int64(line.Rank))
		if line.Remedy != nil {
			w.String("remedy", a.Text(*line.Remedy))
		}
		if line.ByHand {
			w.Bool("byHand", true)
		}
		w.Close('}')
	}
	w.Close(']')

	w.Open("captions", '[')
	for _, caption := range a.Captions {
		w.Open("", '{')
		w.Int("event", int64(caption.Event))
		w.String("text", a.Text(caption.Facts...))
		w.Bool("isReason", caption.IsReason)
		w.Close('}')
	}
	w.Close(']')

	w.Open("retirements", '[')
	for _, event := range a.Retirements {
		w.Int("", int64(event))
	}
	w.Close(']')

	a.writeOutcomeJSON(w)
	w.Close('}')
	return w.Buf
}

func (a *Account) writeOutcomeJSON(w *trace.JSONWriter) {
	w.Open("outcome", '{')
	w.Bool("violated", a.Failure != nil)
	event := none
	if a.Failure != nil {
		event = a.Failure.Event
		w.String("text", a.Text(*a.Failure))
		w.String("reassurance", "")
	} else {
		w.String("text", a.Text(a.Ending...))
		w.String("reassurance", a.Text(Fact{Kind: Safe}))
	}

	w.Int("failure", int64(event))
	if event == none {
		event = len(a.log.Records) - 1
	}
	w.Int("position", int64(event+1))
	w.Close('}')
}
