package main

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
)

// card is what the page shows of a scenario before anybody opens it.
type card struct {
	ID       string   `json:"id"`
	Title    string   `json:"title"`
	Topic    string   `json:"topic"`
	Rank     int      `json:"rank"`
	Document string   `json:"document"`
	Source   string   `json:"source"`
	Place    string   `json:"place"`
	Next     []string `json:"next"`
	Previous []string `json:"previous"`
	// Sum is the CRC-32 of the text, by which the page knows it in a link.
	Sum string `json:"sum"`
}

// splitLibrary writes titles.json, which the page asks for first, and texts.json, which it asks for
// when somebody opens a scenario or nothing else is to do. The whole library.json is for others.
func splitLibrary(library, out string) error {
	data, err := os.ReadFile(library)
	if err != nil {
		return err
	}
	var entries []struct {
		card
		Text string `json:"text"`
	}
	if err := json.Unmarshal(data, &entries); err != nil {
		return err
	}
	cards, texts := make([]card, len(entries)), map[string]string{}
	for i, e := range entries {
		cards[i], texts[e.ID] = e.card, e.Text
		cards[i].Sum = fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(e.Text)))
	}
	if err := writeJSON(filepath.Join(out, "titles.json"), cards); err != nil {
		return err
	}
	return writeJSON(filepath.Join(out, "texts.json"), texts)
}
