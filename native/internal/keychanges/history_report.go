package keychanges

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
	"unicode/utf8"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/revtime"
	"github.com/synodlab/synod/native/internal/safejson"
	"github.com/synodlab/synod/native/internal/who"
)

// maxShownBytes is the length from which a table shows only the start of a key or value.
const maxShownBytes = 256

func operationOf(e kv.Event) string {
	switch {
	case e.Delete:
		return "delete"
	case e.KV.Version == 1:
		return "create"
	}
	return "put"
}

// plainOrQuoted returns a key or value for a table. It is quoted if it could otherwise control the
// terminal, or be misread.
func plainOrQuoted(b []byte) string {
	if len(b) > maxShownBytes {
		return excerpt(b)
	}
	text := string(b)
	printable := utf8.Valid(b) &&
		!strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsPrint(r) })
	if printable && text != "" && text[0] != '"' && strings.TrimSpace(text) == text {
		return text
	}
	return strconv.Quote(text)
}

// Print writes the history as a table, and says what is missing from it.
func (h *History) Print(out io.Writer) {
	subject := strconv.Quote(h.Key)
	if h.IsPrefix {
		subject = describePrefix(h.Key)
	}

	switch period := h.Times.describe(); {
	case len(h.versions) == 0:
		fmt.Fprintf(out, "The remaining history has no version of %s%s.\n", subject, period)
	case period == "":
		h.printTable(out)
	default:
		fmt.Fprintf(out, "The versions of %s%s:\n\n", subject, period)
		h.printTable(out)
	}

	// A list that ends before the compaction has lost nothing to it yet.
	if n := len(h.versions); h.cutAt != 0 && (!h.more || h.versions[n-1].KV.Mod < h.cutAt) {
		fmt.Fprintf(out, "\nThe history is compacted at %s.\n", h.describeCut())
		fmt.Fprintln(out, "Of the earlier versions, only those that were current then remain.")
	}
	if h.more {
		fmt.Fprintln(out, "\nThere are more versions. Raise --limit, or add --limit 0 to see all.")
	}
}

func (h *History) describeCut() string {
	if written := h.clock.At(h.cutAt); written.Known() {
		return fmt.Sprintf("revision %d, which was written at %s", h.cutAt, written)
	}
	return fmt.Sprint("revision ", h.cutAt)
}

func (h *History) printTable(out io.Writer) {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	printRow := func(revision, time, author, operation, key, value string) {
		fmt.Fprintf(table, "%s\t%s\t", revision, time)
		if h.authors != nil {
			fmt.Fprintf(table, "%s\t", author)
		}
		fmt.Fprintf(table, "%s\t", operation)
		if h.IsPrefix {
			fmt.Fprintf(table, "%s\t", key)
		}
		fmt.Fprintln(table, value)
	}

	printRow("REVISION", "TIME", "WHO", "OPERATION", "KEY", "VALUE")
	for _, e := range h.versions {
		value := ""
		if !e.Delete {
			value = plainOrQuoted(e.KV.Value)
		}
		printRow(strconv.FormatInt(e.KV.Mod, 10), h.clock.At(e.KV.Mod).String(),
			h.authorOf(e).String(), operationOf(e), plainOrQuoted(e.KV.Key), value)
	}
	_ = table.Flush() // the caller's writer records errors
}

// jsonVersion is a version in the output of WriteJSON. A key or value that is not UTF-8 is in the
// field with the suffix _base64 instead.
type jsonVersion struct {
	Revision    int64          `json:"revision"`
	Time        revtime.Period `json:"time"`
	Who         who.Client     `json:"who,omitzero"`
	Operation   string         `json:"operation"`
	Key         *string        `json:"key,omitempty"`
	KeyBase64   []byte         `json:"key_base64,omitempty"`
	Value       *string        `json:"value,omitempty"`
	ValueBase64 []byte         `json:"value_base64,omitempty"`
	Lease       int64          `json:"lease,omitempty,string"` // too large for JavaScript's numbers
}

func textOrBytes(b []byte) (*string, []byte) {
	if !utf8.Valid(b) {
		return nil, b
	}
	return new(string(b)), nil
}

// WriteJSON writes the history as one JSON object, with complete keys and values.
func (h *History) WriteJSON(out io.Writer) error {
	versions := make([]jsonVersion, len(h.versions))
	for i, e := range h.versions {
		v := &versions[i]
		v.Revision = e.KV.Mod
		v.Time = h.clock.At(e.KV.Mod)
		v.Who = h.authorOf(e)
		v.Operation = operationOf(e)
		v.Key, v.KeyBase64 = textOrBytes(e.KV.Key)
		if !e.Delete {
			v.Value, v.ValueBase64 = textOrBytes(e.KV.Value)
			v.Lease = e.KV.Lease
		}
	}

	return safejson.WriteLine(out, struct {
		Revision    int64         `json:"revision"`
		Since       time.Time     `json:"since,omitzero"`
		Until       time.Time     `json:"until,omitzero"`
		CompactedAt int64         `json:"compacted_at,omitempty"`
		More        bool          `json:"more"`
		Versions    []jsonVersion `json:"versions"`
	}{h.now, h.Since, h.Until, h.cutAt, h.more, versions})
}
