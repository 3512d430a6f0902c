// Command profiles removes the build machine's directories from CPU profiles, in place. The
// compiler finds functions by their names, so it needs no paths.
//
//	go run ./.ci/profiles native/synod/default.pgo
package main

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path"

	"google.golang.org/protobuf/encoding/protowire"
)

// stringTable is the field of a profile that holds all its texts. The other fields refer to them by
// their positions.
const stringTable = 6

func main() {
	for _, name := range os.Args[1:] {
		if err := rewrite(name); err != nil {
			fmt.Fprintf(os.Stderr, "profiles: %s: %v\n", name, err)
			os.Exit(1)
		}
	}
}

func rewrite(name string) error {
	profile, err := readProfile(name)
	if err != nil {
		return err
	}
	if profile, err = withoutDirectories(profile); err != nil {
		return err
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err = w.Write(profile)
	if err := errors.Join(err, w.Close()); err != nil {
		return err
	}
	return os.WriteFile(name, packed.Bytes(), 0o644)
}

// readProfile returns the decompressed contents of a profile.
func readProfile(name string) ([]byte, error) {
	packed, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}

// withoutDirectories replaces each absolute path in a profile with its last element.
func withoutDirectories(profile []byte) (out []byte, err error) {
	for len(profile) > 0 {
		number, kind, size := protowire.ConsumeField(profile)
		if size < 0 {
			return nil, protowire.ParseError(size)
		}
		field := profile[:size]
		if number == stringTable && kind == protowire.BytesType {
			_, _, tagSize := protowire.ConsumeTag(field)
			if text, _ := protowire.ConsumeString(field[tagSize:]); path.IsAbs(text) {
				field = protowire.AppendTag(nil, number, kind)
				field = protowire.AppendString(field, path.Base(text))
			}
		}
		out = append(out, field...)
		profile = profile[size:]
	}
	return out, nil
}
