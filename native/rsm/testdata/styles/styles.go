package main

import (
	"bytes"
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"reflect"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/structpb"
)

// A style is a way of writing the store. By default, snapshots are complete, and results are nil.
type style struct {
	onDisk   bool
	varies   bool // the results may change at a restart, so the state must be accepted
	snapshot func(*state) io.WriterTo
	restore  func(*state, io.Reader) error
	result   func(*state) []byte
}

var styles = map[string]style{
	"JSON":     {},
	"gob":      {snapshot: saveGob, restore: loadGob},
	"protobuf": {snapshot: saveProtobuf, restore: loadProtobuf},
	"database": {onDisk: true},

	"empty stub":     {snapshot: saveText(""), restore: loadNothing},
	"constant stub":  {snapshot: saveText("{}"), restore: failToLoad},
	"nil stub":       {snapshot: saveNil, restore: failToLoad},
	"panicking stub": {snapshot: savePanic, restore: failToLoad},

	"database with an empty stub":    {onDisk: true, snapshot: saveText(""), restore: loadNothing},
	"database with a nil stub":       {onDisk: true, snapshot: saveNil, restore: failToLoad},
	"database with a panicking stub": {onDisk: true, snapshot: savePanic, restore: failToLoad},

	"empty Restore": {restore: loadNothing},
	"unexported fields": {snapshot: func(s *state) io.WriterTo {
		type row struct{ value any }
		rows := map[string]row{}
		for key, value := range s.Rows {
			rows[key] = row{value}
		}
		return saveJSON(map[string]any{"Rows": rows})
	}},
	"omitempty": {snapshot: func(s *state) io.WriterTo {
		return saveJSON(struct {
			Rows map[string]any `json:",omitempty"`
		}{s.Rows})
	}},
	"empty slice in gob": {snapshot: saveGob, restore: loadGob,
		result: func(s *state) []byte { return must(json.Marshal(s.Order)) }},

	"gob results": {varies: true, result: func(s *state) []byte {
		// The ID of a type depends on the types that the process has encoded before.
		for n := range *start {
			encodeGob(reflect.New(reflect.ArrayOf(n+1, reflect.TypeFor[int]())).Interface())
		}
		return encodeGob(struct{ Rows int }{len(s.Rows)}).Bytes()
	}},
	// These two libraries vary their white space from one build to the next.
	"protojson": {varies: true, result: func(s *state) []byte {
		return must(protojson.Marshal(s.message()))
	}},
	"protobuf errors": {varies: true, result: func(*state) []byte {
		return []byte(proto.Unmarshal([]byte{0xff}, new(structpb.Struct)).Error())
	}},
	"time zone": {varies: true, result: func(*state) []byte {
		return fmt.Append(nil, time.Unix(0, 0).In(time.FixedZone("", *start*3600)))
	}},
	"reworded error": {varies: true, result: func(*state) []byte {
		return fmt.Append(nil, "the key is new, in wording ", *start)
	}},
}

func saveJSON(value any) io.WriterTo { return bytes.NewReader(must(json.Marshal(value))) }
func saveGob(s *state) io.WriterTo   { return encodeGob(s) }
func saveNil(*state) io.WriterTo     { return nil }
func savePanic(*state) io.WriterTo   { panic("unimplemented") }

func saveText(text string) func(*state) io.WriterTo {
	return func(*state) io.WriterTo { return strings.NewReader(text) }
}

func saveProtobuf(s *state) io.WriterTo { return bytes.NewReader(must(proto.Marshal(s.message()))) }

func encodeGob(value any) *bytes.Buffer {
	var b bytes.Buffer
	check(gob.NewEncoder(&b).Encode(value))
	return &b
}

func loadNothing(*state, io.Reader) error { return nil }
func failToLoad(*state, io.Reader) error  { return errors.New("unimplemented") }

func loadGob(s *state, r io.Reader) error {
	*s = state{}
	return gob.NewDecoder(r).Decode(s)
}

func loadProtobuf(s *state, r io.Reader) error {
	var message structpb.Struct
	err := proto.Unmarshal(must(io.ReadAll(r)), &message)
	s.Rows = message.AsMap()
	return err
}

type state struct {
	Rows     map[string]any
	Order    []string
	Bookmark []byte
}

func (s *state) message() *structpb.Struct { return must(structpb.NewStruct(s.Rows)) }

// A store keeps each command as both the key and the value of a row.
type store struct {
	style
	state state
}

func (s *store) Apply(_ uint64, command []byte) (result []byte) {
	if s.result != nil {
		result = s.result(&s.state)
	}
	s.state.Rows[string(command)] = string(command)
	s.state.Order = append(s.state.Order, string(command))
	return result
}

func (s *store) Snapshot() io.WriterTo {
	if s.snapshot != nil {
		return s.snapshot(&s.state)
	}
	return saveJSON(s.state)
}

func (s *store) Restore(r io.Reader) error {
	if s.restore != nil {
		return s.restore(&s.state, r)
	}
	s.state = state{}
	return json.NewDecoder(r).Decode(&s.state)
}

// Version is 0 for a store without versions. Its commands never need more than version 1.
func (*store) Version() int                 { return *version }
func (*store) VersionOf([]byte) (int, bool) { return min(*version, 1), true }
func (*store) UseVersion(int)               {}

// A database is a store in a file. No process crashes, so it need not sync.
type database struct {
	*store
	file string
}

func openDatabase(s *store, file string) database {
	if b, err := os.ReadFile(file); err == nil {
		check(json.Unmarshal(b, &s.state))
	}
	return database{s, file}
}

func (d database) Commit(bookmark []byte) error {
	d.state.Bookmark = bookmark
	return os.WriteFile(d.file, must(json.Marshal(d.state)), 0o600)
}

func (d database) Sync() ([]byte, error) { return d.state.Bookmark, nil }
