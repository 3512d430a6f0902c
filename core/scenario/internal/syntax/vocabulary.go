package syntax

import (
	"slices"
	"strings"
)

// Vocabulary is what the protocols call things. With it, Parse also checks protocols, options,
// kinds of messages, rows, timers and durable fields. It is read, never kept or changed.
type Vocabulary struct {
	Protocols []ProtocolWords
}

// ProtocolWords are the words of one protocol. An empty list means: not checked.
type ProtocolWords struct {
	Name     string
	Title    string        // what it is, in a line
	Options  []OptionWords // checked even if empty
	Kinds    []string      // of messages, in its own words; synonyms are the language's
	Fields   []string      // of messages, of whatever kind
	Rows     []string      // of its state tables, in every vocabulary
	Timers   []string
	Disk     []string // durable fields, in every vocabulary
	MaxNodes int      // 0: MaxNodes of the language
}

// OptionWords is an option, and which values it takes. Each of Values is a word, or a form: TIME,
// RANGE (a time will do), N, WORD. A form may come behind a word and `*`, like id*TIME.
type OptionWords struct {
	Name   string
	Values []string
	List   bool // `a,b`
	Doc    string
}

// find returns the words of a protocol, nil if it is not known or v is nil.
func (v *Vocabulary) find(protocol string) *ProtocolWords {
	if v == nil {
		return nil
	}
	for i := range v.Protocols {
		if v.Protocols[i].Name == protocol {
			return &v.Protocols[i]
		}
	}
	return nil
}

// ValidateProtocol returns what is wrong with a protocol line, nil if nothing is.
func ValidateProtocol(v *Vocabulary, r *Protocol) *Error {
	if v == nil {
		return nil
	}
	words := v.find(r.Name)
	if words == nil {
		names := make([]string, len(v.Protocols))
		for i := range names {
			names[i] = v.Protocols[i].Name
		}
		return &Error{Pos: r.Pos, Problem: "unknown protocol `" + r.Name + "`",
			Wanted: QuoteAll(names), Suggest: Nearest(r.Name, names)}
	}
	for i := range r.Options {
		if err := words.validateOption(&r.Options[i]); err != nil {
			err.Pos = r.Pos
			return err
		}
	}
	return nil
}

// validateOption returns what is wrong with an option; nil: nothing.
func (w *ProtocolWords) validateOption(o *Option) *Error {
	names := make([]string, len(w.Options))
	for i, known := range w.Options {
		names[i] = known.Name
		if known.Name != o.Key {
			continue
		}
		if len(o.Values) > 1 && !known.List {
			return &Error{Problem: "`" + o.Key + "` takes one value",
				Wanted: QuoteAll(known.Values)}
		}
		for _, value := range o.Values {
			if !known.allows(value) {
				return known.refuse(value)
			}
		}
		return nil
	}
	wanted := "no options"
	if len(names) > 0 {
		wanted = QuoteAll(names)
	}
	return &Error{Problem: "`" + w.Name + "` has no option `" + o.Key + "`", Wanted: wanted,
		Suggest: Nearest(o.Key, names)}
}

// refuse returns the error that the option does not take a value.
func (o *OptionWords) refuse(value string) *Error {
	err := &Error{Problem: "`" + o.Name + "` cannot be `" + value + "`",
		Wanted: QuoteAll(o.Values), Suggest: Nearest(value, o.Values)}
	if !o.List {
		return err
	}
	err.Wanted += ", or several separated by commas"
	between := func(r rune) bool { return strings.ContainsRune("+|;/&", r) }
	odd := func(part string) bool { return !o.allows(part) }
	// `disk=n_h+n_a` has the right words, and lacks commas.
	if parts := strings.FieldsFunc(value, between); !slices.ContainsFunc(parts, odd) {
		err.Suggest = o.Name + "=" + strings.Join(parts, ",")
	}
	return err
}

// allows reports whether the option takes this value.
func (o *OptionWords) allows(value string) bool {
	for _, form := range o.Values {
		v := value
		if factor, rest, found := strings.Cut(form, "*"); found {
			if v, found = strings.CutPrefix(value, factor+"*"); !found {
				continue
			}
			form = rest
		}
		if fits(form, v) {
			return true
		}
	}
	return false
}

// fits reports whether a value is the word, or of the form.
func fits(form, value string) bool {
	ok := form == value
	switch form {
	case "TIME":
		_, ok = parseTime(value)
	case "RANGE":
		_, ok = parseSpan(value)
	case "N":
		_, ok = parseCount(value)
	case "WORD":
		ok = value != ""
	}
	return ok
}
