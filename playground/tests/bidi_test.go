package tests

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/websocket"

	"github.com/synodlab/synod/.ci/testenv"
)

// firefox is a headless Firefox with one tab. Firefox itself speaks WebDriver BiDi, which is JSON
// over a WebSocket, so the tests need no separate program such as geckodriver.
type firefox struct {
	t             *testing.T
	conn          *websocket.Conn
	lastID        int
	tab           string
	consoleErrors []string // errors and warnings on the console, and uncaught exceptions
}

type jsonObject = map[string]any

func startFirefox(t *testing.T) *firefox {
	t.Helper()
	program := "firefox-esr"
	if _, err := exec.LookPath(program); err != nil {
		program = "firefox"
	}
	program = testenv.Program(t, program)
	if err := testenv.CheckStarts(program); err != nil {
		testenv.Missing(t, "%v", err)
	}

	const origin = "http://127.0.0.1"
	profile := offlineProfile(t)
	ctx, stop := context.WithCancel(context.Background())
	c := exec.CommandContext(ctx, program, "--headless", "--profile", profile,
		"--remote-debugging-port=0", "--remote-allow-origins="+origin)
	c.Env = append(os.Environ(), "HOME="+profile)
	c.Cancel, c.WaitDelay = func() error { return c.Process.Signal(os.Interrupt) }, waitLimit
	t.Cleanup(func() { stop(); _ = c.Wait() })
	require.NoError(t, c.Start())

	var server struct {
		Host string `json:"ws_host"`
		Port int    `json:"ws_port"`
	}
	require.Eventually(t, func() bool {
		text, err := os.ReadFile(filepath.Join(profile, "WebDriverBiDiServer.json"))
		return err == nil && json.Unmarshal(text, &server) == nil
	}, waitLimit, time.Second/10, "Firefox has not opened its WebDriver port")
	conn, err := websocket.Dial(fmt.Sprintf("ws://%s:%d/session", server.Host, server.Port),
		"", origin)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })

	f := &firefox{t: t, conn: conn}
	f.call("session.new", jsonObject{"capabilities": jsonObject{}})
	f.call("session.subscribe", jsonObject{"events": []string{"log.entryAdded"}})
	f.tab = f.call("browsingContext.create", jsonObject{"type": "tab"})["context"].(string)
	f.call("browsingContext.setViewport",
		jsonObject{"context": f.tab,
			"viewport": jsonObject{"width": desktop.width, "height": desktop.height}})
	return f
}

// offlineProfile makes a profile in which Firefox can reach only loopback. Its background services
// get a proxy that refuses every request.
func offlineProfile(t *testing.T) string {
	refuser := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(refuser.Close)
	proxy, err := url.Parse(refuser.URL)
	require.NoError(t, err)
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "user.js"), fmt.Appendf(nil, `
		user_pref("network.proxy.type", 1);
		user_pref("network.proxy.http", %[1]q);
		user_pref("network.proxy.http_port", %[2]s);
		user_pref("network.proxy.ssl", %[1]q);
		user_pref("network.proxy.ssl_port", %[2]s);
		user_pref("network.proxy.allow_bypass", false);
		user_pref("network.proxy.failover_direct", false);
		user_pref("network.dns.disabled", true);
	`, proxy.Hostname(), proxy.Port()), 0o600))
	return dir
}

// call sends a command and returns its result. It collects any console errors that arrive while it
// waits.
func (f *firefox) call(method string, params jsonObject) jsonObject {
	f.t.Helper()
	f.lastID++
	require.NoError(f.t, f.conn.SetDeadline(time.Now().Add(waitLimit)))
	require.NoError(f.t,
		websocket.JSON.Send(f.conn, jsonObject{"id": f.lastID, "method": method, "params": params}))
	for {
		var m struct {
			ID            int
			Type, Message string
			Result        jsonObject
			Params        struct{ Level, Text string }
		}
		require.NoError(f.t, websocket.JSON.Receive(f.conn, &m), method)
		require.NotEqual(f.t, "error", m.Type, "%s: %s", method, m.Message)
		if m.ID == f.lastID {
			return m.Result
		}
		if m.Params.Level == "error" || m.Params.Level == "warn" {
			f.consoleErrors = append(f.consoleErrors, m.Params.Text)
		}
	}
}

// open loads the page with a URL fragment. It visits a blank page first to force a full load.
func (f *firefox) open(fragment string) {
	f.t.Helper()
	for _, to := range []string{"about:blank", address + "/" + fragment} {
		f.call("browsingContext.navigate",
			jsonObject{"context": f.tab, "url": to, "wait": "complete"})
	}
}

// wait waits until an expression is truthy, and returns its value as BiDi encodes it.
func (f *firefox) wait(expression string) jsonObject {
	f.t.Helper()
	for end := time.Now().Add(waitLimit); time.Now().Before(end); time.Sleep(time.Second / 10) {
		answer := f.call("script.evaluate", jsonObject{"expression": "(" + expression + ") || null",
			"target": jsonObject{"context": f.tab}, "awaitPromise": false})
		require.Nil(f.t, answer["exceptionDetails"], expression)
		if value := answer["result"].(jsonObject); value["type"] != "null" {
			return value
		}
	}
	require.Fail(f.t, "never came true", "%s; the console says %q", expression, f.consoleErrors)
	return nil
}

// click moves the mouse to the middle of an element, and clicks whatever is drawn there.
func (f *firefox) click(element string) {
	f.t.Helper()
	middle := jsonObject{"type": "element",
		"element": jsonObject{"sharedId": f.wait(element)["sharedId"]}}
	f.call("input.performActions", jsonObject{"context": f.tab, "actions": []jsonObject{{
		"type": "pointer", "id": "mouse", "actions": []jsonObject{
			{"type": "pointerMove", "origin": middle, "x": 0, "y": 0},
			{"type": "pointerDown", "button": 0},
			{"type": "pointerUp", "button": 0},
		}}}})
}
