package testenv

import (
	"cmp"
	"os"
	"regexp"
	"slices"
	"strings"
)

var (
	// shellSettingPattern matches the variables that configure Synod, etcd's tools or the language
	// of messages.
	shellSettingPattern = regexp.MustCompile(`^(SYNOD_|ETCD_|ETCDCTL_|LC_|LANG$|LANGUAGE$)`)

	// testSettingPattern matches the variables among them that configure the tests themselves.
	testSettingPattern = regexp.MustCompile(`^(ETCD_COMMAND|SYNOD_(` +
		`ARTICLE_PREVIEW|BENCH_HOST|COMMAND|DEBIAN|DRAWS|EDGE|ETCD|LATE|LIBRARY|MUTANT|PAGE|` +
		`PICTURES?|PIN|PLAY|PREVIEW|REFERENCE|RELEASED_\w*|SCREENSHOTS|SEED|SOAK|TEST_\w+|WASM))$`)
)

func init() {
	// A test binary also acts as the command, and then gets its settings from the test.
	isTestFlag := func(arg string) bool { return strings.HasPrefix(arg, "-test.") }
	if slices.ContainsFunc(os.Args, isTestFlag) {
		ignoreShell()
	}
}

// ignoreShell keeps the user's shell from changing a test's result, or from pointing the test at a
// real cluster.
func ignoreShell() {
	for _, pair := range os.Environ() {
		name, _, _ := strings.Cut(pair, "=")
		if shellSettingPattern.MatchString(name) && !testSettingPattern.MatchString(name) {
			os.Unsetenv(name)
		}
	}

	// Builds may need the user's proxy, but curl would also use it for the tests' own servers.
	direct := cmp.Or(os.Getenv("no_proxy"), os.Getenv("NO_PROXY"))
	if direct != "*" {
		direct = strings.TrimPrefix(direct+",localhost,127.0.0.1,127.0.0.0/8,::1,0.0.0.0", ",")
	}
	os.Setenv("no_proxy", direct)
	os.Setenv("NO_PROXY", direct)
}
