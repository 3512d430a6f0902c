package etcd

import (
	"bufio"
	"encoding/base64"
	"io"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// streamJSON writes the same text as gatewayCall.write, but needs only a buffer of the given size,
// whereas protojson needs several times the size of the message. It supports the types of fields
// that etcd's responses have. inStream selects the format of a stream's messages.
func streamJSON(to io.Writer, m protoreflect.Message, inStream bool, bufferBytes int) error {
	w := jsonWriter{Writer: bufio.NewWriterSize(to, bufferBytes)}
	if inStream {
		w.text(`{"result":`)
	}
	w.message(m)
	if inStream {
		w.text("}\n")
	}
	return w.Flush()
}

// byteCounter is an io.Writer that only counts.
type byteCounter int

func (c *byteCounter) Write(b []byte) (int, error) {
	*c += byteCounter(len(b))
	return len(b), nil
}

// jsonWriter writes messages as JSON. Flush reports the first error.
type jsonWriter struct {
	*bufio.Writer
	scratch []byte
	failed  bool
}

func (w *jsonWriter) text(s string) {
	_, err := w.WriteString(s)
	w.failed = err != nil
}

func (w *jsonWriter) raw(b []byte) {
	_, err := w.Write(b)
	w.scratch = b[:0]
	w.failed = err != nil
}

func (w *jsonWriter) message(m protoreflect.Message) {
	w.text("{")
	fields := m.Descriptor().Fields()
	separator := `"`
	for i := range fields.Len() {
		f := fields.Get(i)
		if !m.Has(f) {
			continue
		}
		w.text(separator)
		w.text(f.TextName())
		w.text(`":`)
		separator = `,"`
		if f.IsList() {
			w.list(f, m.Get(f).List())
		} else {
			w.value(f, m.Get(f))
		}
	}
	w.text("}")
}

func (w *jsonWriter) list(f protoreflect.FieldDescriptor, l protoreflect.List) {
	w.text("[")
	for i := 0; i < l.Len() && !w.failed; i++ {
		if i > 0 {
			w.text(",")
		}
		w.value(f, l.Get(i))
	}
	w.text("]")
}

func (w *jsonWriter) value(f protoreflect.FieldDescriptor, v protoreflect.Value) {
	switch f.Kind() {
	case protoreflect.MessageKind:
		w.message(v.Message())
	case protoreflect.BytesKind:
		w.text(`"`)
		for piece := range slices.Chunk(v.Bytes(), 3<<10) { // a multiple of 3 needs no padding
			w.raw(base64.StdEncoding.AppendEncode(w.scratch, piece))
		}
		w.text(`"`)
	case protoreflect.Int64Kind:
		w.raw(append(strconv.AppendInt(append(w.scratch, '"'), v.Int(), 10), '"'))
	case protoreflect.Uint64Kind:
		w.raw(append(strconv.AppendUint(append(w.scratch, '"'), v.Uint(), 10), '"'))
	case protoreflect.StringKind:
		// Invalid UTF-8 is the only possible error, and it is too late to refuse the response.
		quoted, _ := protojson.Marshal(wrapperspb.String(strings.ToValidUTF8(v.String(), "\uFFFD")))
		w.raw(quoted)
	case protoreflect.EnumKind:
		if known := f.Enum().Values().ByNumber(v.Enum()); known != nil {
			w.text(`"` + string(known.Name()) + `"`)
			return
		}
		fallthrough
	default: // booleans and 32-bit numbers
		w.text(v.String())
	}
}
