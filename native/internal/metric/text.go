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
	helpEscaper  = strings.NewReplacer(`\`, `\\`, "\n", `\n`)
	labelEscaper = strings.NewReplacer(`\`, `\\`, "\n", `\n`, `"`, `\"`)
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
				helpEscaper.Replace(samples[0].Desc.Help), samples[0].Kind)
			for i := range samples {
				samples[i].writeText(&b)
			}
		}
		w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
		_, _ = b.WriteTo(w) // it fails only if the client has left
	})
}

func (s *Sample) writeText(b *bytes.Buffer) {
	var labels []string
	for i, name := range s.Desc.Labels {
		labels = append(labels, formatLabel(name, s.Labels[i]))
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
			line("_bucket", s.Buckets[bound], formatLabel("le", bound))
		}
		line("_bucket", s.Count, formatLabel("le", "+Inf"))
	case KindSummary:
		for _, q := range slices.Sorted(maps.Keys(s.Quantiles)) {
			line("", s.Quantiles[q], formatLabel("quantile", q))
		}
	default:
		line("", s.Value)
		return
	}

	line("_sum", s.Value)
	line("_count", s.Count)
}

func formatLabel(name string, value any) string {
	return name + `="` + labelEscaper.Replace(fmt.Sprint(value)) + `"`
}
