package cli

import (
	"fmt"
	"io"
	"os"

	"golang.org/x/term"
)

// IsTerminal reports whether w writes to a terminal that supports escape sequences. A writer that
// wraps another one must have the method Unwrap, or it hides the terminal.
func IsTerminal(w io.Writer) bool {
	f := underlyingFile(w)
	return f != nil && supportsANSIEscapes(f)
}

// underlyingFile returns the file to which w writes, or nil.
func underlyingFile(w io.Writer) *os.File {
	if wrapper, ok := w.(interface{ Unwrap() io.Writer }); ok {
		return underlyingFile(wrapper.Unwrap())
	}
	f, _ := w.(*os.File)
	return f
}

// Columns returns the width of the terminal to which w writes, or 0 if that is unknown.
func Columns(w io.Writer) int {
	f := underlyingFile(w)
	if f == nil {
		return 0
	}
	width, _, err := term.GetSize(int(f.Fd()))
	if err != nil {
		return 0
	}
	return width
}

// Redraw replaces the terminal's current line with text. It shortens a text that does not fit,
// because the next call could erase only the last row of a line that has wrapped.
func Redraw(w io.Writer, text string) {
	letters := []rune(text)
	width := Columns(w)
	if width > 1 && len(letters) >= width {
		text = string(letters[:width-2]) + "…"
	}
	fmt.Fprint(w, "\r\x1b[K"+text)
}
