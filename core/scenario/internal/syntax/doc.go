// Package syntax implements the scenario language. It parses a text, reports its errors, prints it
// in canonical form, and expands it into concrete runs. It has no built-in knowledge of protocols
// and does not run anything.
//
//	text ── Parse ──> File ── Expand(case, run) ──> Scenario
//	  ^                |
//	  └──── Format ────┘
//
// A File keeps every line as it was written. A Scenario describes one concrete run, with all
// variables, ranges and defaults resolved. For every text x that Parse accepts,
//
//	Format(Parse(Format(Parse(x)))) == Format(Parse(x))
//
// and both files expand to the same runs. Input is untrusted: the limits in limits.go bound the
// work for any text, and no text causes a panic. Each error has a position, and at most twenty
// errors are reported at once.
//
// # Terms
//
//   - The header consists of the setup lines, such as `protocol` and `servers`. The body consists
//     of the statements: steps, expectations, measurements and searches.
//   - A part is either a case, or the common part above the first case.
//   - A family is the set of runs that the `each` lines of one case produce.
//   - A control repeats the steps of its part with another protocol.
//   - A claim is the assertion that an `expect` line makes. A check is a named property, such as
//     `agree`.
//   - A row is a state variable of a node, such as S1.n_h, and a figure is a metric of a run.
//
// # How a text is parsed
//
//   - Decode (encoding.go) converts the text to UTF-8, and typographic characters are replaced by
//     ASCII (normalize.go).
//   - Each line is split into words (token.go). Its first words determine where in the File it goes
//     (parse.go, part.go).
//   - The `each` lines are expanded, so that every combination of values becomes a run (loop.go).
//   - For a given run, the variables of each line are substituted (variable.go), and the line is
//     parsed word by word (parse_line.go, and one parse_ file for each kind of line). Names that
//     depend on the header or the protocol are validated afterwards (expand.go, validate.go).
//   - If there are errors, they point out the lines that look as if they had been wrapped
//     (wrapped.go).
//
// The syntax tree is defined in header.go, step.go, fault.go, condition.go and claim.go. The
// keywords are listed in language.go, and reference.go has an example of each kind of line. Add a
// new keyword to both files; a test checks that they agree.
//
// # Words
//
// A line is split at spaces, except inside ( ), { } and quotes. Arrows and bars are separate words
// even without spaces around them. `#` starts a comment, unless it is in the middle of a line and
// followed by a digit. Keywords are case-insensitive and are printed in their canonical case,
// whereas names are kept as written. The arguments of a command or a message are separated by
// commas or spaces. Text in braces or quotes is a single value, and spaces are ignored when values
// are compared. A title or a description may also have a verbatim form (verbatim.go).
//
// # Header
//
// A header line applies to its whole part, wherever it appears in that part, even below a control.
// Within a part, a later line overrides an earlier line of the same kind, and Format prints only
// the later line. The exceptions are `about`, `cites`, `link` and `network` lines, which
// accumulate. A case overrides the common part line by line, except that `network` is overridden
// setting by setting, and `cites` and `link` lines accumulate. If a case redefines a role, the role
// keeps its position among the roles, so its nodes keep their position in the node order.
//
// Format keeps role lines in their written order, because that order defines the node order. It
// prints the `each` lines after the header, and then the header lines that use their variables. It
// prints `until` after the last step of its part, where it reads naturally as the end of the run.
//
// # Variables
//
// `$n` and `${n}` are replaced by a value of an `each` line. They may appear anywhere below that
// line, even inside a word. A variable that expands to several words (a set, an order or a split)
// must be a whole word. A variable that expands to no words leaves an empty list, and a step on an
// empty list does nothing. A substituted value is never split again. In a run without variables, a
// `$` in a quoted word is only text.
//
// `timeout` starts a header line if a time follows, and a step if a node follows. If a variable
// follows, its first value decides. `disk` starts a header line if `sync` follows, and a step if a
// node follows.
//
// # Keywords as node names
//
// In general, a keyword cannot be the name of a node. The keywords for disks, clocks and topologies
// are an exception, because they were added later. If the header declares a node with such a name,
// the word refers to the node, and the corresponding step cannot be used in that text. This way,
// extending the language never changes the meaning of an existing text.
package syntax
