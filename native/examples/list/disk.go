package main

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"log"
	"os"
)

// A node's log is a single text file. The first line holds the random disk ID, and each further
// line holds one record. Every line is hex-encoded and starts with a checksum.

// exitOnError exits the process if err is not nil. Never retry a failed write or sync: the retry
// can report success although the data was lost (scenario B-08).
func exitOnError(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// writeRecords writes records to the named file and syncs it, so that they survive a power failure.
func writeRecords(name string, flags int, records ...[]byte) {
	var text []byte
	for _, r := range records {
		text = fmt.Appendf(text, "%x %x\n", crc32.ChecksumIEEE(r), r)
	}
	f, err := os.OpenFile(name, os.O_WRONLY|flags, 0o600)
	exitOnError(err)
	_, err = f.Write(text)
	exitOnError(errors.Join(err, f.Sync(), f.Close()))
}

// replaceLogFile atomically replaces the contents of the named file. After a power failure, the
// file has either its old or its new contents.
func replaceLogFile(name string, records [][]byte) {
	writeRecords(name+".new", os.O_CREATE|os.O_TRUNC, records...)
	exitOnError(os.Rename(name+".new", name))
	dir, err := os.Open(".")
	exitOnError(err)
	exitOnError(errors.Join(dir.Sync(), dir.Close()))
}

// readRecords returns the records in the named file. It ignores an unterminated last line, which is
// a torn write that was never acknowledged. Any other damage is fatal, because the damaged line
// could hold a vote that other nodes rely on.
func readRecords(name string) (records [][]byte) {
	text, err := os.ReadFile(name)
	exitOnError(err)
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
