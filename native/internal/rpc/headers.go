package rpc

import (
	"encoding/base64"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

const (
	// maxHeaderBytes limits the size of a request's headers, both before and after decompression.
	maxHeaderBytes  = 1 << 20
	hpackTableBytes = 4096 // HTTP/2's initial size of the HPACK table
	grpcContentType = "application/grpc"
)

// headerReader decodes the headers of a connection's requests, one request at a time.
type headerReader struct {
	decoder         *hpack.Decoder
	lastFields      []hpack.HeaderField // the previous request's metadata, which calls share
	lastFieldsValid bool
	requestHeaders
}

// requestHeaders holds the decoded headers of a request.
type requestHeaders struct {
	httpMethod, scheme, authority, path, contentType, encoding, timeout string
	contentLength                                                       int64 // -1 if it is absent

	isTrailers      bool // the headers are trailers of an existing stream
	sawRegularField bool // a field other than a pseudo-header has been seen
	malformed       bool // as defined in RFC 9113, 8.1.1

	fields                     []hpack.HeaderField // the metadata
	deadline                   time.Time           // zero if there is none
	endsStream                 bool
	encodedBytes, decodedBytes int // size of the headers before and after decompression
}

func (h *headerReader) init() {
	h.decoder = hpack.NewDecoder(hpackTableBytes, h.onField)
	h.decoder.SetMaxStringLength(maxHeaderBytes)
	h.lastFieldsValid = true
}

func (h *headerReader) beginBlock(endsStream bool) {
	h.requestHeaders = requestHeaders{
		fields:        h.fields[:0],
		endsStream:    endsStream,
		contentLength: -1,
	}
}

func (h *headerReader) decodeFragment(fragment []byte, last bool) error {
	_, err := h.decoder.Write(fragment)
	if err == nil && last {
		err = h.decoder.Close()
	}
	if err != nil {
		return http2.ConnectionError(http2.ErrCodeCompression)
	}
	h.encodedBytes += frameHeaderBytes + len(fragment)
	if max(h.encodedBytes, h.decodedBytes) > maxHeaderBytes {
		return http2.ConnectionError(http2.ErrCodeEnhanceYourCalm)
	}
	return nil
}

func (h *headerReader) onField(f hpack.HeaderField) {
	h.decodedBytes += int(f.Size())
	if f.IsPseudo() {
		h.onPseudoField(f)
		return
	}

	h.sawRegularField = true
	switch f.Name {
	case "te":
		h.malformed = h.malformed || !strings.EqualFold(f.Value, "trailers")
	case "content-length":
		n, err := strconv.ParseUint(f.Value, 10, 63)
		h.malformed = h.malformed || err != nil || (h.contentLength >= 0 &&
			h.contentLength != int64(n))
		h.contentLength = int64(n)
	case "content-type":
		h.contentType = f.Value
	case "grpc-encoding":
		h.encoding = f.Value
	case "grpc-timeout":
		h.timeout = f.Value
		if d, ok := parseTimeout(f.Value); ok {
			h.deadline = time.Now().Add(d)
		}
	default:
		f.Value = strings.TrimRight(f.Value, " ") // gRPC allows this, as in "Bearer "
		h.fields = append(h.fields, f)
	}
}

func (h *headerReader) onPseudoField(f hpack.HeaderField) {
	var value *string
	switch f.Name {
	case ":method":
		value = &h.httpMethod
	case ":scheme":
		value = &h.scheme
	case ":authority":
		value = &h.authority
	case ":path":
		value = &h.path
	}
	if value == nil || *value != "" || h.sawRegularField || h.isTrailers ||
		(f.Value == "" && value != &h.authority) {
		h.malformed = true
		return
	}
	*value = f.Value
}

// internMetadata returns the request's metadata, which the caller may keep but not modify, and the
// amount of newly allocated memory. Most requests repeat the previous request's metadata, which is
// then reused without being validated again.
func (h *headerReader) internMetadata() (fields []hpack.HeaderField, bytes int) {
	if slices.Equal(h.fields, h.lastFields) {
		return h.lastFields, 0
	}
	h.lastFields = slices.Clone(h.fields)
	h.lastFieldsValid = validHeaderFields(h.fields)
	return h.lastFields, h.decodedBytes
}

// wellFormed reports whether the headers form a valid HTTP/2 request. Call internMetadata first.
func (h *headerReader) wellFormed() bool {
	return !h.malformed && h.lastFieldsValid &&
		h.httpMethod != "" && h.scheme != "" && h.path != "" &&
		(!h.endsStream || h.contentLength <= 0) && validHeaderValue(h.authority) &&
		validHeaderValue(h.contentType) && validHeaderValue(h.path)
}

// validHeaderFields reports whether header fields are valid according to RFC 9113, 8.2.1 and 8.2.2.
func validHeaderFields(fields []hpack.HeaderField) bool {
	for _, f := range fields {
		switch f.Name {
		case "connection", "proxy-connection", "keep-alive", "transfer-encoding", "upgrade":
			return false
		}
		if !httpguts.ValidHeaderFieldName(f.Name) || f.Name != strings.ToLower(f.Name) ||
			!validHeaderValue(f.Value) {
			return false
		}
	}
	return true
}

func validHeaderValue(v string) bool {
	return httpguts.ValidHeaderFieldValue(v) && len(strings.Trim(v, " \t")) == len(v)
}

// validate checks that the request is a gRPC request that the server supports. If not, it returns
// the HTTP status and the gRPC error to respond with.
func (r *requestHeaders) validate() (httpStatus int, err error) {
	subtype, isRPC := strings.CutPrefix(r.contentType, grpcContentType)
	switch {
	case !isRPC || (subtype != "" && subtype[0] != '+' && subtype[0] != ';'):
		return http.StatusUnsupportedMediaType, status.Errorf(codes.InvalidArgument,
			"grpc: the content-type is %q: only gRPC is served here",
			r.contentType)
	case r.httpMethod != http.MethodPost:
		return http.StatusMethodNotAllowed, status.Errorf(codes.Internal,
			"grpc: the method is %q, expected POST", r.httpMethod)
	case r.timeout != "" && r.deadline.IsZero():
		return http.StatusBadRequest, status.Errorf(codes.Internal,
			"grpc: malformed grpc-timeout %q", r.timeout)
	case r.encoding != "" && r.encoding != "identity" && r.encoding != "gzip":
		return http.StatusOK, status.Errorf(codes.Unimplemented,
			"grpc: Decompressor is not installed for grpc-encoding %q", r.encoding)
	}
	return http.StatusOK, nil
}

// parseTimeout parses a grpc-timeout value, which is up to eight digits followed by a unit.
func parseTimeout(text string) (d time.Duration, ok bool) {
	if len(text) < 2 || len(text) > 9 {
		return 0, false
	}
	n, err := strconv.ParseUint(text[:len(text)-1], 10, 32)
	i := strings.IndexByte("numSMH", text[len(text)-1])
	if err != nil || i < 0 {
		return 0, false
	}
	unit := [...]time.Duration{
		time.Nanosecond, time.Microsecond, time.Millisecond, time.Second,
		time.Minute, time.Hour,
	}[i]
	return min(time.Duration(n), math.MaxInt64/unit) * unit, true
}

// binaryHeaderSuffix marks metadata whose values are base64-encoded on the wire.
const binaryHeaderSuffix = "-bin"

func toMetadata(fields []hpack.HeaderField) metadata.MD {
	md := make(metadata.MD, len(fields))
	for _, f := range fields {
		if !strings.HasSuffix(f.Name, binaryHeaderSuffix) {
			md[f.Name] = append(md[f.Name], f.Value)
			continue
		}
		for value := range strings.SplitSeq(f.Value, ",") { // a proxy may have joined several
			b, err := base64.RawStdEncoding.DecodeString(strings.Trim(value, "= "))
			if err == nil {
				md[f.Name] = append(md[f.Name], string(b))
			}
		}
	}
	return md
}

// addHeaderField adds a field to the current header block.
func (fw *frameWriter) addHeaderField(name, value string) {
	if strings.HasSuffix(name, binaryHeaderSuffix) {
		value = base64.RawStdEncoding.EncodeToString([]byte(value))
	}
	// The encoder writes to memory, and cannot fail.
	_ = fw.hpackEncoder.WriteField(hpack.HeaderField{Name: name, Value: value})
}

func (fw *frameWriter) addMetadataFields(md metadata.MD) {
	for name, values := range md {
		for _, v := range values {
			fw.addHeaderField(name, v)
		}
	}
}

// addResponseHeaders adds the response headers to the current header block.
func (fw *frameWriter) addResponseHeaders(call *Call) {
	call.headersSent = true
	if call.httpResponse != nil {
		fw.addHTTPHeaders(call.httpResponse)
		return
	}
	if call.httpStatus == 0 {
		fw.addHeaderField(":status", "200")
	} else {
		fw.addHeaderField(":status", strconv.Itoa(call.httpStatus))
	}
	fw.addHeaderField("content-type", grpcContentType)
	if call.err != nil && Status(call.err).Code() == codes.Unimplemented {
		fw.addHeaderField("grpc-accept-encoding", "gzip")
	}
	if call.stream != nil {
		fw.addMetadataFields(call.stream.header)
	}
}

// addResponseTrailers adds the response trailers, which carry the call's status, to the current
// header block.
func (fw *frameWriter) addResponseTrailers(call *Call) {
	s := Status(call.err)
	fw.addHeaderField("grpc-status", strconv.Itoa(int(s.Code())))
	if call.err != nil {
		fw.addHeaderField("grpc-message", percentEncode(s.Message()))
		if p := s.Proto(); len(p.GetDetails()) > 0 {
			if b, err := proto.Marshal(p); err == nil {
				fw.addHeaderField("grpc-status-details-bin", string(b))
			}
		}
	}
	if call.stream != nil {
		fw.addMetadataFields(call.stream.trailer)
	}
}

// Status converts a handler's error to the gRPC status that the client receives.
func Status(err error) *status.Status {
	if s, ok := status.FromError(err); ok {
		return s
	}
	return status.FromContextError(err)
}

// percentEncode applies gRPC's percent-encoding. It also escapes a leading or trailing space, which
// HTTP/2 forbids in a header value.
func percentEncode(text string) string {
	var b []byte
	for i, c := range []byte(text) {
		if c < ' ' || c > '~' || c == '%' || (c == ' ' && (i == 0 || i == len(text)-1)) {
			b = fmt.Appendf(b, "%%%02X", c)
		} else {
			b = append(b, c)
		}
	}
	return string(b)
}
