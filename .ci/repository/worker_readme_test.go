//go:build unix

package repository_test

import (
	"net"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/scenario/link"
	"github.com/synodlab/synod/core/trace"
)

func TestReadmeWorkerCommandsWorkAsWritten(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, program := range []string{"make", "npm", "curl"} {
		testenv.Program(t, program)
	}
	_, section, _ := strings.Cut(pageSection(t, "README.md", "Examples"), "### Embed")
	var blocks []string
	for _, block := range codeBlockPattern.FindAllStringSubmatch(section, -1) {
		if block[1] == "sh" {
			blocks = append(blocks, block[2])
		}
	}
	require.Len(t, blocks, 2)
	serveExample, askTwice := blocks[0], blocks[1]
	const serveCopy = "make worker-project DIR=../myservice\ncd ../myservice\nnpm start\n"
	answer := regexp.MustCompile("Both answers are `(.*?)`").FindStringSubmatch(section)[1] + "\n"
	term := terminal{t: t, dir: freshClone(t), port: testenv.FreePort(t)}

	t.Log("A busy port and a bad one are reported.")
	other, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer other.Close()
	_, busyPort, _ := net.SplitHostPort(other.Addr().String())
	require.Contains(t, term.fail("PORT="+busyPort+" "+serveExample), "uses port "+busyPort)
	require.Contains(t, term.fail("PORT=http "+serveExample), "PORT must be a number")

	t.Log("The Worker answers, and has no open admin routes.")
	stop := term.serve(serveExample)
	require.Equal(t, answer+answer, term.run(askTwice))
	require.Equal(t, "404", term.run(statusOf+"-X POST 127.0.0.1:8787/steal/printer/bob"))
	requireAdminRoutesRefuse(term, "", "Bearer ", "Bearer undefined", "Bearer null")

	t.Log("The group goes on without its leader.")
	requireOutageIsSurvived(term)

	t.Log("A second server must not share the storage.")
	require.Contains(t, term.fail("PORT="+testenv.FreePort(t)+" "+serveExample), "already running")

	t.Log("The lock survives Ctrl-C and a crash.")
	for _, signal := range []syscall.Signal{syscall.SIGINT, syscall.SIGKILL} {
		output := stop(signal)
		require.NotContains(t, output, "Cannot serve")
		require.Contains(t, output, "ADMIN_SECRET="+term.run("cat "+exampleSecret))
		stop = term.serve(serveExample)
		require.Equal(t, answer, term.run("curl -s 127.0.0.1:8787/lock/printer"))
	}
	stop(syscall.SIGINT)

	t.Log("A copy starts without locks, and runs a changed command.")
	stop = term.serve(serveCopy)
	require.Equal(t, "free\n", term.run("curl -s 127.0.0.1:8787/lock/printer"))
	stop(syscall.SIGINT)
	term.dir = filepath.Join(term.dir, "../myservice")
	term.replace("internal/locks/locks.go", "held by", "taken by")
	addSecretsAndJavaScript(term)
	stop = term.serve("ADMIN_SECRET=right FROM_SHELL=shell UNNAMED=x MENTIONED=x " +
		"IN_BRACKETS=x IN_PARAMETER=x IN_GO=x npm start")
	require.Equal(t, strings.ReplaceAll(answer+answer, "held", "taken"), term.run(askTwice))

	t.Log("Only the secret opens the admin routes.")
	requireAdminRoutesRefuse(term, "", "right", "Bearer righ", "Bearer right2")
	const admin = statusOf + "-H 'Authorization: Bearer right' 127.0.0.1:8787/admin/main/"
	require.Equal(t, "200", term.run(admin+"export"))
	term.run("curl -sf -H 'Authorization: Bearer right' 127.0.0.1:8787/admin/main/export -o backup.json")
	term.run("curl -sf -X POST 127.0.0.1:8787/lock/door/bob")
	require.Equal(t, "503", term.run(admin+"import --data-binary @backup.json"))
	require.Equal(t, "200", term.run(admin+"replace --data-binary @backup.json"))
	require.Equal(t, "free\n", term.run("curl -s 127.0.0.1:8787/lock/door"))
	require.Equal(t, "400", term.run(admin+"recover -d nonsense"))
	require.Equal(t, "404", term.run(admin+"nonsense"))
	require.Equal(t, "200", term.run(admin+"status"))
	require.Equal(t, "400", term.run(admin+"cut -d 3"))
	require.Equal(t, "400", term.run(admin+"reconnect -d leader"))
	require.Equal(t, "405", term.run(admin+"cut"))

	t.Log("The user's secrets and files reach the Worker, and a missing secret is named.")
	require.JSONEq(t, `{"text": "hello", "values": ["é \"#1\"", "shell", {"n": 1}, null], "count": 8}`,
		term.run("curl -s 127.0.0.1:8787/mine"))
	output := stop(syscall.SIGINT)
	require.Regexp(t, `FORGOTTEN is not set.*\.dev\.vars`, output)
	require.Contains(t, output, `supports "kv_namespaces"`)
	require.Equal(t, 2, strings.Count(output, "Warning"), output)
	require.NotContains(t, output, "ADMIN_SECRET=")

	t.Log("A mistake in JavaScript is reported with its file.")
	term.run("rm lib/greeting.txt")
	require.Regexp(t, `(?s)lib/mine\.js.*greeting\.txt`, term.fail("npm start"))
}

const exampleSecret = "native/examples/locks/worker/.workerd/secret.txt"

// requireOutageIsSurvived runs the guide's commands that cut off the leader, and reads their trace.
func requireOutageIsSurvived(term terminal) {
	t := term.t
	_, step, _ := strings.Cut(goGuideIn(t, "wasm/docs/go.md"), "Cut off the leader\n")
	step, _, _ = strings.Cut(step, "\n### ")
	typed, printed := guideToScript(t, strings.ReplaceAll(step, "curl ", "curl -s "))
	term.dir = filepath.Join(term.dir, "native/examples/locks/worker")
	output := term.run(typed)
	require.Regexp(t, outputPattern(printed), output)

	lost := "R" + regexp.MustCompile(`replica (\d)`).FindStringSubmatch(output)[1]
	lines, err := link.Decode("#s=" + regexp.MustCompile(`#t=(\S+)`).FindStringSubmatch(output)[1])
	require.NoError(t, err)
	reader := trace.NewReader()
	reader.Take([]byte(lines))
	reader.Finish()
	require.Zero(t, reader.Skipped)

	log := reader.Log
	var leaders []string
	for _, r := range log.Records {
		require.False(t, r.Kind == trace.Send && log.Nodes[r.To] == lost, "a message is in flight")
		if r.Kind == trace.Lead {
			leaders = append(leaders, log.Nodes[r.Node])
		}
	}
	require.NotEmpty(t, leaders)
	require.NotContains(t, leaders, lost)
	last := log.Records[len(log.Records)-1]
	require.Equal(t, lost, log.Nodes[last.Node])
	require.Contains(t, log.Names.Text(last.Note), "did not answer")
}

// addSecretsAndJavaScript gives a project the route /mine, which returns what the user has added.
func addSecretsAndJavaScript(term terminal) {
	term.write(".dev.vars", `FROM_FILE='é "#1"'`)
	term.write("lib/greeting.txt", "hello")
	term.write("lib/reads.js", `// Do not use env.MENTIONED.
		/*! Nor env.MENTIONED. */
		export const MENTIONED = { MENTIONED: "env.MENTIONED" }.MENTIONED;
		export const env = {}; // The parameter below shadows this name.
		export const brackets = (env) => env["IN_BRACKETS"];
		export default { fetch: (request, { IN_PARAMETER }) => IN_PARAMETER };`)
	term.write("handler/reads.go", `package main
		import ("os"; "github.com/syumai/workers/cloudflare")
		// Do not call cloudflare.Getenv("MENTIONED").
		func reads() string { return "http://" + cloudflare.Getenv("IN_GO") + os.Getenv("MENTIONED") }`)
	term.write("lib/mine.js", `import text from "./greeting.txt";
		import "./reads.js";
		export function mine(env) {
			const { FROM_SHELL } = env;
			const values = [env.FROM_FILE, FROM_SHELL, env.FROM_TOML, env.FORGOTTEN];
			return Response.json({ text, values, count: Object.keys(env).length });
		}`)
	term.replace("worker.js", "import machine", `import { mine } from "./lib/mine.js"; import machine`)
	term.replace("worker.js", "return service.fetch",
		`if (request.url.endsWith("/mine")) return mine(env); return service.fetch`)
	term.replace("wrangler.toml", "[build]",
		"vars = { FROM_TOML = { n = 1 } }\nkv_namespaces = []\n[build]")
}

// statusOf begins a command that prints only the status of a response.
const statusOf = "curl -s -o /dev/null -w '%{http_code}' "

func requireAdminRoutesRefuse(term terminal, authorizations ...string) {
	for _, authorization := range authorizations {
		for _, route := range []string{"problems", "export", "export -d {}", "import -d {}",
			"replace -d {}", "read -d printer", "recover -d {}", "status", "trace", "cut -d 0", "reconnect -d 0"} {
			command := statusOf + "-H 'Authorization: " + authorization + "' " +
				"127.0.0.1:8787/admin/main/" + route
			require.Equal(term.t, "403", term.run(command), command)
		}
	}
}

func TestEveryExampleOfAGroupUpdatesItsObjectsImmediately(t *testing.T) {
	const setting = `\[durable_objects]\n(#.*\n)*code_update_strategy = { mode = "immediate" }`
	var configurations []string
	for _, name := range sourceFiles(t, ".md", ".toml") {
		text := strings.Join(readLines(t, name), "\n")
		// The witness is a single object, not a group.
		if strings.Contains(text, "[[durable_objects.bindings]]") && !isUnder(name, "wasm/witness") {
			require.Regexp(t, setting, text, name)
			configurations = append(configurations, name)
		}
	}
	require.GreaterOrEqual(t, len(configurations), 3)
}
