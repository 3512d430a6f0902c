// Journal is the machine for tests/go.ts. It records each command with its slot and version.
package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/synodlab/synod/wasm/durable"
)

// variant selects a version or a fault. The linker sets it.
var variant string

// Only the variant "extended" writes this field. The others skip it.
const addedField = "pages=0;"

// jsonFormats has the snapshots of the variants that write JSON.
var jsonFormats = map[string]string{
	"json":         `{"Text":%q}`,
	"jsonAdded":    `{"Text":%q,"Pages":1}`,
	"jsonRenamed":  `{"Body":%q}`,
	"jsonMigrated": `{"Body":%q}`,
}

type journal struct {
	text    []byte
	version int
	// Only the variant "counting" changes this field, and no snapshot has it.
	commands int
	queries  int `synod:"cache"`
	// Snapshot sets this field, as an encoder may, so it is equal only once both machines have saved.
	savedSize int
}

func (j *journal) Apply(slot uint64, command []byte) []byte {
	j.text = fmt.Appendf(j.text, "%d/%d/", slot, j.version)
	if variant == "counting" {
		j.commands++
	}
	if variant == "crashing" {
		crash(command)
	}
	if string(command) == "sleep" {
		time.Sleep(time.Hour)
	}
	j.text = append(append(j.text, command...), ';')
	if variant == "shouting" {
		return bytes.ToUpper(command)
	}
	return command
}

func crash(how []byte) {
	switch string(how) {
	case "panic":
		panic("out of ink")
	case "exit":
		os.Exit(3)
	case "block":
		select {}
	case "recurse":
		crash(how)
	}
}

func (j *journal) query(query []byte) []byte {
	j.queries++
	if string(query) == "commands" {
		return fmt.Append(nil, j.commands)
	}
	if string(query) == "version" {
		return fmt.Append(nil, j.version)
	}
	text := j.text
	j.text = nil // A crash leaves the state changed.
	crash(query)
	j.text = text
	return text
}

func (j *journal) Snapshot() io.WriterTo {
	if variant == "measuring" {
		j.savedSize = len(j.text)
	}
	if variant == "crashing" && bytes.Contains(j.text, []byte("unsavable")) {
		j.text = nil
		panic("out of paper")
	}
	if format, ok := jsonFormats[variant]; ok {
		return bytes.NewBuffer(fmt.Appendf(nil, format, j.text))
	}
	b := bytes.NewBuffer([]byte{byte(j.version)})
	if variant == "omitting" {
		return b
	}
	if variant == "extended" {
		b.WriteString(addedField)
	}
	if variant != "unsorted" {
		b.Write(j.text)
		return b
	}
	entries := map[string]bool{}
	for entry := range strings.SplitAfterSeq(string(j.text), ";") {
		entries[entry] = true
	}
	for entry := range entries {
		b.WriteString(entry)
	}
	return b
}

func (j *journal) Restore(r io.Reader) error {
	b, err := io.ReadAll(r)
	if format, ok := jsonFormats[variant]; ok {
		// As in package json, a missing property is no error.
		name, _, _ := strings.Cut(format, ":")
		if variant == "jsonMigrated" {
			b = bytes.Replace(b, []byte(`{"Text"`), []byte(name), 1)
		}
		_, value, _ := strings.Cut(string(b), name+":")
		text, _, _ := strings.Cut(strings.TrimPrefix(value, `"`), `"`)
		j.text = []byte(text)
		return err
	}
	if int(b[0]) != j.version {
		return fmt.Errorf("format %d at version %d", b[0], j.version)
	}
	// This clears the version too, so the tests show that it is announced again.
	*j = journal{text: bytes.TrimPrefix(b[1:], []byte(addedField))}
	switch variant {
	case "unrestorable":
		return errors.New("illegible")
	case "misreading":
		j.text = nil
	}
	return err
}

type versionedJournal struct{ journal }

func (j *versionedJournal) Version() int           { return 1 }
func (j *versionedJournal) UseVersion(version int) { j.version = version }

func (j *versionedJournal) VersionOf(command []byte) (version int, known bool) {
	crash(command)
	version = slices.Index([]string{"old", "new"}, string(command))
	return version, version >= 0
}

func init() {
	switch variant {
	case "unregistered":
	case "versioned", "misreading":
		durable.Register(func() *versionedJournal { return new(versionedJournal) },
			(*versionedJournal).query)
	default:
		durable.Register(func() *journal { return new(journal) }, (*journal).query)
	}
}

func main() {}
