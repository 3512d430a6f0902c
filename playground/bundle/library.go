package main

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
)

// scenarioMetadata is the metadata of a library scenario, which the page shows before the scenario
// is opened.
type scenarioMetadata struct {
	ID       string   `json:"id"`
	Title    string   `json:"title"`
	Topic    string   `json:"topic"`
	Rank     int      `json:"rank"`
	Document string   `json:"document"`
	Source   string   `json:"source"`
	Place    string   `json:"place"`
	Next     []string `json:"next"`
	Previous []string `json:"previous"`
	// Sum is the CRC-32 of the text. The page uses it to recognize a library scenario in a link.
	Sum string `json:"sum"`
}

// splitScenarioLibrary splits library.json into titles.json, which the Workbench fetches at
// startup, and texts.json, which it fetches when a scenario is opened or the page is idle. The page
// does not use library.json itself, which is published for other programs.
func splitScenarioLibrary(library, out string) error {
	data, err := os.ReadFile(library)
	if err != nil {
		return err
	}
	var entries []struct {
		scenarioMetadata
		Text string `json:"text"`
	}
	if err := json.Unmarshal(data, &entries); err != nil {
		return err
	}
	cards := make([]scenarioMetadata, len(entries))
	texts := map[string]string{}
	for i, e := range entries {
		cards[i] = e.scenarioMetadata
		texts[e.ID] = e.Text
		cards[i].Sum = fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(e.Text)))
	}
	if err := writeJSON(filepath.Join(out, "titles.json"), cards); err != nil {
		return err
	}
	return writeJSON(filepath.Join(out, "texts.json"), texts)
}
