package repository_test

import (
	"fmt"
	"html"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// throughputRow matches the load, the clients and the ratio of the rates. It skips the row for
// `/kv`, which compares two different protocols.
var throughputRow = regexp.MustCompile(
	`(?m)^\| ([A-Z][^|/]*) \| ([\d,]+) \| [\d,]+ \(([\d.]+)\) \|`)

func TestChartShowsTheFiguresOfTheBenchmarks(t *testing.T) {
	testenv.Generator(t)
	const chart = repoRoot + "/native/docs/benchmarks.svg"
	page, err := os.ReadFile(repoRoot + "/native/docs/benchmarks.md")
	require.NoError(t, err)
	rows := throughputRow.FindAllStringSubmatch(string(page), -1)
	require.NotEmpty(t, rows)
	want := drawChart(t, rows)
	if os.Getenv("SYNOD_REFERENCE") != "" {
		require.NoError(t, os.WriteFile(chart, []byte(want), 0o644))
	}
	got, err := os.ReadFile(chart)
	require.NoError(t, err)
	require.Equal(t, want, string(got), "run `make reference`")
}

// drawChart gives the picture its own background, because the page's theme may not be the system's.
func drawChart(t *testing.T, rows [][]string) string {
	const width, left, top, step, unit = 560, 250, 62, 22, 75
	var svg strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&svg, format+"\n", args...) }
	height := top + step*len(rows) + 10
	line(`<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d"`,
		width, height)
	line(` font-family="system-ui, sans-serif" font-size="13" fill="currentColor">`)
	line(`<style>svg{color:#1f2328}.paper{fill:#fff}.bar{fill:#6ea8e8}`)
	line(`@media(prefers-color-scheme:dark){svg{color:#e6edf3}.paper{fill:#161b22}`)
	line(`.bar{fill:#316dca}}</style><rect class="paper" width="100%%" height="100%%" rx="6"/>`)
	line(`<text x="14" y="26" font-weight="bold">Requests per second, relative to etcd</text>`)
	for i, row := range rows {
		ratio, err := strconv.ParseFloat(row[3], 64)
		require.NoError(t, err)
		y, length := top+step*i, int(ratio*unit)
		require.Less(t, left+length+40, width, "the bar needs a smaller unit")
		label := strings.Replace(row[1]+", "+row[2]+" clients", " 1 clients", " 1 client", 1)
		line(`<text x="%d" y="%d" text-anchor="end">%s</text>`, left-8, y+13,
			html.EscapeString(label))
		line(`<rect class="bar" x="%d" y="%d" width="%d" height="16"/>`, left, y, length)
		line(`<text x="%d" y="%d">%s×</text>`, left+length+6, y+13, row[3])
	}
	line(`<path d="M%d %dV%d" stroke="currentColor" stroke-dasharray="4 3"/>`, left+unit, top-6,
		height-10)
	line(`<text x="%d" y="%d" text-anchor="middle">etcd</text></svg>`, left+unit, top-11)
	return svg.String()
}
