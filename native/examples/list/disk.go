package main

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"log"
	"os"
)

// A node's log is one file: the random name of its disk, and then one record on each line, with a
// checksum.

// check ends the process: a write that failed may succeed next time with nothing written (B-08).
func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// write returns when the records would survive a power cut.
func write(name string, flags int, records ...[]byte) {
	var text []byte
	for _, r := range records {
		text = fmt.Appendf(text, "%x %x\n", crc32.ChecksumIEEE(r), r)
	}
	f, err := os.OpenFile(name, os.O_WRONLY|flags, 0o600)
	check(err)
	_, err = f.Write(text)
	check(errors.Join(err, f.Sync(), f.Close()))
}

// replace leaves either the old file or the new one if the power fails.
func replace(name string, records [][]byte) {
	write(name+".new", os.O_CREATE|os.O_TRUNC, records...)
	check(os.Rename(name+".new", name))
	dir, err := os.Open(".")
	check(err)
	check(errors.Join(dir.Sync(), dir.Close()))
}

// read leaves out a last line without an end: nobody relies on it. Other damage may hide a vote.
func read(name string) (records [][]byte) {
	text, err := os.ReadFile(name)
	check(err)
	for line := range bytes.Lines(text[:bytes.LastIndexByte(text, '\n')+1]) {
		var sum uint32
		var r []byte
		_, err := fmt.Sscanf(string(line), "%x %x\n", &sum, &r)
		if err != nil || sum != crc32.ChecksumIEEE(r) {
			log.Fatalf("%s: line %d is damaged", name, len(records)+1)
		}
		records = append(records, r)
	}
	return records
}
