package syntax

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// firstError parses a text and returns the first error's text.
func firstError(t *testing.T, text string) string {
	t.Helper()
	_, err := Parse("", text, nil)
	require.Error(t, err)
	return err.(Errors)[0].Error()
}

func TestParserEnforcesSizeLimits(t *testing.T) {
	_, err := Parse("", strings.Repeat("#", MaxTextBytes), nil)
	require.NoError(t, err)
	_, err = Parse("", strings.Repeat("\n", MaxLines), nil)
	require.NoError(t, err)
	_, err = Parse("", testHeader+"each seed in 1..10000\nheal\n", nil)
	require.NoError(t, err)
	_, err = Parse("", "servers S1..S64\n", nil)
	require.NoError(t, err)

	require.Contains(t, firstError(t, strings.Repeat("#", MaxTextBytes+1)),
		"65537 bytes; expected at most 65536")
	require.Contains(t, firstError(t, strings.Repeat("\n", MaxLines)+"heal"),
		"too many lines; expected at most 10000")
	require.Contains(t, firstError(t, testHeader+"each seed in 1..10001\nheal\n"), "at most 10000")
	require.Contains(t, firstError(t, testHeader+"each a in 1..101\neach b in 1..100\nheal\n"),
		"5:1: the file has too many runs; expected at most 10000")
	require.Contains(t, firstError(t, "servers S1..S65\n"),
		"1:9: the line names too many nodes; expected at most 64")
	require.Contains(t, firstError(t, "servers S1..S64\nclients C1\n"),
		"declares 65 nodes; expected at most 64")
	require.Contains(t, firstError(t, "title \xff"), "not UTF-8")
	require.Contains(t, firstError(t, "t\x00i\x00t\x00"), "UTF-16 without a byte order mark")
	require.Contains(t, firstError(t, "title a\u202eb"),
		"1:8: the line contains an invisible character")
}

func TestLimitOnTheNumberOfRunsAppliesAcrossAllCases(t *testing.T) {
	text := testHeader + "each seed in 1..5000\nheal\ncase a\ncase b\n"
	_, err := Parse("", text, nil)
	require.NoError(t, err)
	require.Contains(t, firstError(t, text+"case c\n"), "too many runs")
}

func TestParserReportsAtMostTwentyErrorsInOrder(t *testing.T) {
	_, err := Parse("x.synod", testHeader+strings.Repeat("hael\n", 50)+"expect agre\n", nil)
	errs := err.(Errors)
	require.Len(t, errs, 20)
	for i, e := range errs {
		require.Equal(t, Pos{4 + i, 1}, e.Pos)
		require.Equal(t, "x.synod", e.File)
	}
	require.Equal(t, 20, strings.Count(err.Error(), "did you mean `heal`?"))
}

// The hostile texts are within the size limits, but expand to more than the other limits allow.
func hostileTexts() map[string]string {
	lines := func(n int, line func(i int) string) string {
		var b strings.Builder
		for i := 0; b.Len() < n; i++ {
			b.WriteString(line(i))
		}
		return b.String()
	}
	same := func(n int, line string) string { return lines(n, func(int) string { return line }) }
	cases := lines(30_000, func(i int) string { return "case c" + strconv.Itoa(i) + "\n" })
	deep := strings.Repeat("a", 60)
	return map[string]string{
		"cases times lines":     testHeader + same(30_000, "heal\n") + cases,
		"cases times variables": testHeader + "each a in S1\n" + same(30_000, "sync $a\n") + cases,
		"cases times settings":  testHeader + same(30_000, "network self\n") + cases,
		"runs times lines":      testHeader + "each a in 1..10000\n" + same(60_000, "step $a\n"),
		"long lists":            testHeader + same(60_000, "C1 sends a1..a9999\n"),
		"long values": testHeader + "each a in " + same(30_000, "x") + "\n" +
			same(30_000, "note \"$a$a\"\n"),
		"a long value in one": testHeader + "each a in " + same(30_000, "x") + "\nnote \"" +
			same(30_000, "$a") + "\"",
		"a spliced set": testHeader + "each a in orders of a1..a64\nC1 sends " +
			same(60_000, "$a "),
		"all sets":   testHeader + "each a in sets of 0..64 from a1..a64\n",
		"all splits": testHeader + "each a in splits of a1..a64 into 1..64\n",
		"empty inside": testHeader +
			"each a in 1..9999\neach b in 1..9999\neach c in 2..1\nheal\n",
		"equal signs":     testHeader + "heal a." + strings.Repeat("?", 60) + same(60_000, "="),
		"row signs":       testHeader + same(60_000, "a.b?=="),
		"open brackets":   testHeader + "deliver accept" + same(30_000, "(") + same(30_000, ")"),
		"argument blanks": testHeader + "deliver accept(a" + same(60_000, " ") + ")",
		"errors":          testHeader + same(60_000, deep+" "+deep+"\n"),
		"one long word":   testHeader + same(60_000, "x"),
		"dollars":         testHeader + "heal " + same(60_000, "$"),
		"commas":          testHeader + "heal a" + same(60_000, " ,"),
		"heard lists":     testHeader + "expect C1 heard " + same(60_000, "a1..a9999, "),
		"nodes":           testHeader + same(60_000, "partition S1..S5 | C1..C2\n"),
		"hashes":          testHeader + "heal " + same(60_000, "#1"),
	}
}

// The one-minute limit is not a speed test. It only detects work that grows explosively.
func TestHostileInputParsesInBoundedTime(t *testing.T) {
	testenv.Slow(t)
	for name, text := range hostileTexts() {
		require.LessOrEqual(t, len(text), MaxTextBytes, name)
		start := time.Now()
		f, err := Parse("", text, vocabulary)
		parsed := time.Since(start)
		if err == nil {
			_, _ = f.Expand(0, 0)
			_ = Format(f)
		}
		t.Log(name, parsed, time.Since(start))
		require.Less(t, time.Since(start), time.Minute, name)
	}
}
