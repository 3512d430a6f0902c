//go:build unix

package repository_test

import (
	"regexp"
	"testing"

	"github.com/synodlab/synod/.ci/testenv"
)

// secondTerminal defines the steps that the guides for Workers give in prose.
const secondTerminal = "```sh\n" + `# terminal.sh
export WRANGLER_SEND_METRICS=false WRANGLER_HIDE_BANNER=true CLOUDFLARE_CF_FETCH_ENABLED=false
serving() { curl -so /dev/null 127.0.0.1:8787; }
stop() { kill $pid; wait $pid || true; while serving; do sleep 1; done; }
dev() {
	if [ -n "${pid:-}" ]; then stop; fi
	node_modules/.bin/wrangler dev --port 8787 --inspector-port 0 "$@" >&2 < /dev/null &
	pid=$!
	until serving; do kill -0 $pid; sleep 1; done
}
deploy() { stop; pid=; node_modules/.bin/wrangler deploy --dry-run >&2; dev; }
# Only the new machine fails for an unknown verb, which shows that wrangler has reloaded.
register() {
	code=$(sed "s/Register(.*)/Register($1)/" machine/main.go)
	echo "$code" > machine/main.go
	until curl -sX POST 127.0.0.1:8787/pick/a/b | grep 'does not know' >&2; do sleep 1; done
}
` + "```\n"

func consoleBlock(command string) string { return "\n```console\n$ " + command + "\n```\n" }

func runWorkerGuide(t *testing.T, page string) {
	testenv.Soak(t) // npm downloads wrangler for it.
	guide := goGuideIn(t, page)
	for prose, command := range map[string]string{
		"`npx wrangler (.*?)`":     "$1",
		"register `(.*?)` instead": "register '$1'",
	} {
		guide = regexp.MustCompile(prose).ReplaceAllString(guide, consoleBlock(command))
	}
	runGuide(t, secondTerminal+consoleBlock(". ./terminal.sh")+guide+consoleBlock("stop"))
}

func TestGoWorkerTutorialWorksAsWritten(t *testing.T) { runWorkerGuide(t, "wasm/docs/go.md") }

func TestCloudflareWorkerGuideWorksAsWritten(t *testing.T) {
	runWorkerGuide(t, "wasm/docs/edge.md")
}
