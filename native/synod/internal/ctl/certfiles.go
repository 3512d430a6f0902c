package ctl

import (
	"fmt"
	"os"

	"github.com/synodlab/synod/native/internal/certs"
)

// decodeCertFiles replaces a file with a repaired copy if etcd's client, which opens the files
// itself, would overlook a part of it. A byte order mark is the usual cause.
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

		text, blocks, visibleBlocks := certs.RepairPEM(content)
		if blocks <= visibleBlocks {
			continue
		}
		// The copy may hold a key, and etcdctl exits without a chance to delete a file on disk.
		// Without a copy, the visible blocks may be enough.
		copyName, err := fileInMemory(text)
		if err == nil {
			*name = copyName
		} else if visibleBlocks == 0 {
			return fmt.Errorf(
				"etcd's client cannot read %s, and converting it failed (%w); save it as UTF-8 without a byte order mark",
				*name, err)
		}
	}
	return nil
}
