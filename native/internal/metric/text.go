package metric

import (
	"bytes"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
)

var (
	escapeHelp  = strings.NewReplacer(`\`, `\\`, "\n", `\n`)
	escapeLabel = strings.NewReplacer(`\`, `\\`, "\n", `\n`, `"`, `\"`)
)

// Handler serves the metrics of the given sources in the text format.
func Handler(sources ...func(Sink)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		byName := map[string][]Sample{}
		for _, collect := range sources {
			collect(func(s Sample) { byName[s.Desc.Name] = append(byName[s.Desc.Name], s) })
		}
		var b bytes.Buffer
		for _, name := range slices.Sorted(maps.Keys(byName)) {
			samples := byName[name]
			fmt.Fprintf(&b, "# HELP %s %s\n# TYPE %[1]s %[3]s\n", name,
				escapeHelp.Replace(samples[0].Desc.Help), samples[0].Kind)
			for i := range samples {
				samples[i].write(&b)
			}
		}
		w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
		_, _ = b.WriteTo(w) // it fails only if the client has left
	})
}

func (s *Sample) write(b *bytes.Buffer) {
	var labels []string
	for i, name := range s.Desc.Labels {
		labels = append(labels, label(name, s.Labels[i]))
	}
	line := func(suffix string, value any, more ...string) {
		b.WriteString(s.Desc.Name + suffix)
		if all := slices.Concat(labels, more); len(all) > 0 {
			b.WriteString("{" + strings.Join(all, ",") + "}")
		}
		fmt.Fprintf(b, " %v\n", value)
	}
	switch s.Kind {
	case KindHistogram:
		for _, bound := range slices.Sorted(maps.Keys(s.Buckets)) {
			line("_bucket", s.Buckets[bound], label("le", bound))
		}
		line("_bucket", s.Count, label("le", "+Inf"))
	case KindSummary:
		for _, q := range slices.Sorted(maps.Keys(s.Quantiles)) {
			line("", s.Quantiles[q], label("quantile", q))
		}
	default:
		line("", s.Value)
		return
	}
	line("_sum", s.Value)
	line("_count", s.Count)
}

func label(name string, value any) string {
	return name + `="` + escapeLabel.Replace(fmt.Sprint(value)) + `"`
}
