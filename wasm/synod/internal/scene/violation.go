package scene

import "strings"

// The core's explanation of a violation is terse, and cannot be reworded, because it is part of the
// trace, whose hash is in shared links. Its forms are therefore fixed, and this file has a sentence
// for each of them.

// violationForms lists the forms and their sentences. In a form, @ is the name of a node, # is a
// number, * is a value or a list of commands, and ? is an optional " in slot 3". In a sentence, $1
// is the first of these, and so on. The first form that matches is used.
var violationForms = [...][2]string{
	{"@ has *, @ has * for slot #", "$1 decided on $2 for slot $5, but $3 decided on $4"},
	{"@ has *, @ has * for view #", "$1 decided on $2 for view $5, but $3 decided on $4"},
	{"@ has *, @ has *", "$1 decided on $2, but $3 decided on $4"},
	{
		"command # of @ is *, of @ *",
		"$2 executed $3 as command $1, but $4 executed $5 in its place",
	},
	{
		"* was chosen under number #, then * under number #?",
		"two values were chosen$5: $1 in ballot $2, and then $3 in ballot $4",
	},
	{"* was chosen, then *?", "two values were chosen$3: first $1, and then $2"},
	{"nobody proposed *, and @ has it", "$2 has the value $1, which nobody proposed"},
	{
		"@ learns that * is chosen?; no quorum has accepted it under one number",
		"$1 believes that $2 is chosen$3, but no quorum has accepted it in a single ballot",
	},
	{"@ learnt * and now *?", "$1 first learned that $2 was chosen$4, and later that $3 was"},
	{"@ had executed * and now *", "$1 had executed [$2], but its history has changed to [$3]"},
	{
		"@ once had executed * and now *",
		"$1 had executed [$2], but its history has changed to [$3]",
	},
	{
		"@ promises # after it promised #",
		"$1 promised ballot $2, although it had already promised the higher ballot $3",
	},
	{
		"@ accepts * under number # after it promised #",
		"$1 accepted $2 in ballot $3, although it had promised to reject ballots below $4",
	},
	{
		"* and * are both proposed under number #?",
		"ballot $3 was used to propose two values$4, $1 and $2",
	},
	{
		"* is chosen under number #, * is proposed under #",
		"ballot $2 chose $1, but the higher ballot $4 proposed $3 instead",
	},
	{
		"@ was shown *, @ is shown *",
		"$1 saw the history [$2] and then $3 saw [$4], but neither continues the other",
	},
	{"@ executes * again: *", "$1 executed $2 a second time, so its history is [$3]"},
	{
		"@ was shown *, and the service now shows *",
		"$1 was told that [$2] had been executed, but a later reply reports [$3] instead",
	},
	{
		"@ was shown *, and @ has executed *",
		"$1 was told that [$2] had been executed, but $3 has executed [$4] instead",
	},
	{"@ and @ both hold the lock", "$2 was granted the lock while $1 still held it"},
	{"@ and @ both act as primary", "$2 became the primary while $1 was still acting as one"},
	{"@ and @ both act as primary of #", "$1 and $2 both became the primary of view $3"},
	{"@ committed *, @ aborts *", "$1 committed the transaction $2, but $3 aborted it"},
	{"@ aborted *, @ commits *", "$1 aborted the transaction $2, but $3 committed it"},
	{
		"no order explains what @ and @ were shown",
		"a reply to $1 and a later reply to $2 fit no single order of the commands",
	},
	{
		"no order explains two replies that @ received",
		"two replies to $1 fit no single order of the commands",
	},
	{
		"@ is shown * for *, which was issued when * had been shown",
		"$1 sent $3 after a client had already seen the history [$4], but its reply reflects [$2]",
	},
	{
		"@ confirms a read that misses what was executed earlier?",
		"$1 is about to answer a read, although it has missed the entry$2",
	},
	{"* takes effect twice", "the command $1 was issued once, but took effect twice"},
	{"@ executed *, @ did not", "$1 has executed $2, but $3 is running and has not"},
}

// maxRewordedBytes limits the explanations that are reworded. Matching backtracks, and a trace file
// can contain anything.
const maxRewordedBytes = 2000

// PlainViolation rewords the core's explanation of a violation, without a period. An explanation in
// any other form is returned as it is.
func PlainViolation(detail string) string {
	return rewordViolation(detail, func(value string) string { return value })
}

// rewordViolation is like PlainViolation, but passes each value through valueText.
func rewordViolation(detail string, valueText func(string) string) string {
	if len(detail) > maxRewordedBytes {
		return detail
	}
	for _, f := range violationForms {
		parts, ok := matchForm(f[0], detail, valueText)
		if !ok {
			continue
		}
		pieces := strings.Split(f[1], "$")
		for i := 1; i < len(pieces); i++ {
			pieces[i] = parts[pieces[i][0]-'1'] + pieces[i][1:]
		}
		return strings.Join(pieces, "")
	}
	return detail
}

// matchForm returns the parts of a text that stand for the placeholders of a form. Each part is as
// short as possible.
func matchForm(form, text string, valueText func(string) string) (parts []string, ok bool) {
	i := strings.IndexAny(form, "@#*?")
	if i < 0 {
		return nil, form == text
	}
	if text, ok = strings.CutPrefix(text, form[:i]); !ok {
		return nil, false
	}
	for end := 0; end <= len(text); end += wordLength(text[end:]) {
		part := text[:end]
		if !fitsPlaceholder(form[i], part) {
			continue
		}
		if parts, ok = matchForm(form[i+1:], text[end:], valueText); !ok {
			continue
		}
		if form[i] == '*' {
			part = valueText(part)
		} else if form[i] == '@' && isNumber(part[:1]) {
			part = "node " + part
		}
		return append([]string{part}, parts...), true
	}
	return nil, false
}

// wordLength returns the length of the quoted value with which a text begins, or else 1. A quoted
// value is taken whole, because it may contain the words of a form.
func wordLength(text string) int {
	if !strings.HasPrefix(text, `"`) {
		return 1
	}
	end := 1
	for ; end < len(text) && text[end] != '"'; end++ {
		if text[end] == '\\' {
			end++
		}
	}
	return end + 1
}

func fitsPlaceholder(placeholder byte, part string) bool {
	switch placeholder {
	case '@':
		return part != "" && !strings.Contains(part, " ")
	case '#':
		return isNumber(strings.TrimPrefix(part, "-"))
	case '?':
		slot, ok := strings.CutPrefix(part, " in slot ")
		return part == "" || (ok && isNumber(slot))
	}
	return part != ""
}

func isNumber(text string) bool { return text != "" && strings.Trim(text, "0123456789") == "" }
