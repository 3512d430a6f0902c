package ctl

import (
	"bytes"
	"fmt"
	"os"

	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/internal/textfile"
)

// decodeCertFiles replaces each file that has a byte order mark with a decoded copy. etcd's client
// opens the files itself, and would find no certificate in them.
func decodeCertFiles(files *certs.Files) error {
	for _, name := range [...]*string{&files.CA, &files.Cert, &files.Key} {
		// Reading a pipe would leave nothing for etcd's client, which also reports a missing file.
		if info, err := os.Stat(*name); err != nil || !info.Mode().IsRegular() {
			continue
		}
		content, err := os.ReadFile(*name)
		if err != nil {
			return err
		}

		text := textfile.ToUTF8(content)
		if bytes.Equal(text, content) {
			continue
		}
		// The copy may hold a key, and etcdctl exits without a chance to delete a file on disk.
		copyName, err := fileInMemory(text)
		if err != nil {
			return fmt.Errorf(
				"%s begins with a byte order mark, and cannot be converted for etcd's client (%w); save it as UTF-8 without a BOM",
				*name, err)
		}
		*name = copyName
	}
	return nil
}
