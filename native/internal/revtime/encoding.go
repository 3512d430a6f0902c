package revtime

import (
	"encoding/json"
	"errors"
)

// Method is the gRPC method by which a node reports its marks. The request is empty, and the
// response is an [Answer] in JSON. Any user may call it.
const Method = "/synod.History/Times"

// An Answer holds the marks of one node.
type Answer struct {
	Cluster   uint64 `json:"cluster,string"` // the ID in the headers of etcd's responses
	Node      uint8  `json:"node"`
	UnixMilli int64  `json:"now_ms"` // the node's clock
	Marks     Marks  `json:"marks"`
}

// MarshalJSON writes an array of three numbers for each mark: its Revision and Seen, each less that
// of the previous mark, and then Seen less Newest. A busy node saves this every few seconds, so it
// has to be short.
func (marks Marks) MarshalJSON() ([]byte, error) {
	rows := make([][3]int64, len(marks))
	var previous Mark
	for i, m := range marks {
		rows[i] = [3]int64{m.Revision - previous.Revision, m.Seen - previous.Seen, m.Seen - m.Newest}
		previous = m
	}
	return json.Marshal(rows)
}

// UnmarshalJSON reads the result of MarshalJSON.
func (marks *Marks) UnmarshalJSON(b []byte) error {
	var rows [][3]int64
	if err := json.Unmarshal(b, &rows); err != nil {
		return err
	}

	all := make(Marks, len(rows))
	var previous Mark
	for i, row := range rows {
		m := Mark{Revision: previous.Revision + row[0], Seen: previous.Seen + row[1]}
		m.Newest = m.Seen - row[2]
		if m.Revision <= previous.Revision {
			return errors.New("the revisions of the marks do not increase")
		}
		all[i] = m
		previous = m
	}
	*marks = all
	return nil
}
