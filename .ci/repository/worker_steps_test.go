//go:build unix

package repository_test

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// secondTerminal defines the steps that the guides for Workers give in prose.
const secondTerminal = "```sh\n" + `# terminal.sh
export WRANGLER_SEND_METRICS=false WRANGLER_HIDE_BANNER=true CLOUDFLARE_CF_FETCH_ENABLED=false
export WRANGLER_SEND_ERROR_REPORTS=false
address=127.0.0.1:8787
serving() { curl -so /dev/null $address; }
await() { pid=$!; until serving; do kill -0 $pid; sleep 1; done; }
start() { PORT=${address#*:} npm start >&2 < /dev/null & await; }
dev() { node_modules/.bin/wrangler dev --port 8787 --inspector-port 0 "$@" >&2 < /dev/null & await; }
stop() { kill $pid; wait $pid || true; while serving; do sleep 1; done; }
replace() {
	grep -qF "$2" "$1"
	code=$(cat "$1")
	echo "${code/"$2"/$3}" > "$1"
}
` + "```\n"

// proseSteps translates the instructions in a guide's prose into calls of those functions.
var proseSteps = map[string]string{
	"`npx wrangler (dev.*?)`":                  "$1",
	"`(\\w+=\\w+ )?npm start`":                 "${1}start",
	"Stop the server":                          "stop",
	"In `(.*?)`, replace `(.*?)` with `(.*?)`": "replace '$1' '$2' '$3'",
}

func consoleBlock(command string) string { return "\n```console\n$ " + command + "\n```\n" }

func runWorkerGuide(t *testing.T, guide string) {
	for prose, command := range proseSteps {
		guide = regexp.MustCompile(prose).ReplaceAllString(guide, consoleBlock(command))
	}
	runGuide(t, secondTerminal+consoleBlock(". ./terminal.sh")+guide+consoleBlock("stop"))
}

func TestGoWorkerTutorialWorksAsWritten(t *testing.T) {
	testenv.Soak(t) // npm downloads wrangler for it.
	newerNode, err := filepath.Abs(repoRoot + "/bin/node/bin/node")
	require.NoError(t, err)
	require.FileExists(t, newerNode, "run .ci/setup node")

	// Only the last step may need the newer Node.
	guide := goGuideIn(t, "wasm/docs/go.md")
	guide = insertBefore(t, guide, "npm ci", `PATH="$SYNOD/bin/node/bin:$PATH"`)
	// The replica that has lost its storage takes a moment to vote again.
	guide = insertBefore(t, guide, "admin 127.0.0.1:8787/admin/main/problems",
		`until [ "$(admin 127.0.0.1:8787/admin/main/problems)" = '[]' ]; do sleep 1; done`)
	guide = insertBefore(t, guide, "find .workerd", countObjects(3))
	guide = strings.Replace(guide, " -delete\n", " -delete\n$ "+countObjects(2)+"\n", 1)
	runWorkerGuide(t, guide)
}

// countObjects returns a command that fails unless so many objects have a database.
func countObjects(count int) string {
	return fmt.Sprintf(`test $(ls .workerd/objects | grep -cE '^.{64}\.sqlite$') = %d`, count)
}

func TestCloudflareWorkerGuideWorksAsWritten(t *testing.T) {
	testenv.Soak(t) // npm downloads wrangler for it.
	runWorkerGuide(t, goGuideIn(t, "wasm/docs/edge.md"))
}
