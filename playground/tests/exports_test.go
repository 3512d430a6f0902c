package tests

import (
	"go/format"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// recordDownloadsJS is a script that records the name and contents of each file that the page
// saves. The contents have one character per byte.
const recordDownloadsJS = `window.saved = []; {
	const make = URL.createObjectURL, press = HTMLAnchorElement.prototype.click;
	let last;
	URL.createObjectURL = (blob) => make.call(URL, last = blob);
	HTMLAnchorElement.prototype.click = function () {
		if (!this.download) return press.call(this);
		const name = this.download;
		last.arrayBuffer().then((b) => window.saved.push([name,
			[...new Uint8Array(b)].map((c) => String.fromCharCode(c)).join(""), last]));
	};
}`

// clickShareEntry clicks an entry in the export menu.
func (p *tab) clickShareEntry(entry string) {
	p.t.Helper()
	p.clickOn(`document.querySelector(".share")`)
	p.clickOn(`[...document.querySelectorAll(".menu button")].find((b) =>
		b.textContent.trim() === "` + entry + `")`)
}

// download clicks an entry in the export menu, and returns the name and contents of the saved file.
func (p *tab) download(entry string) (name, text string) {
	p.t.Helper()
	p.do(`window.saved.length = 0`)
	p.clickShareEntry(entry)
	p.wait(`window.saved.length === 1`)
	file := eval[[]string](p, `window.saved[0].slice(0, 2)`)
	return file[0], file[1]
}

func TestRunIsExportedInEachFormat(t *testing.T) {
	t.Parallel()
	useClipboard(t)
	const value = "\"red; #1 `x`\""
	text := "title Say \"red\"; <b>#1</b>\nprotocol paxos\nproposers P1\nacceptors A1 A2 A3\n" +
		"P1 proposes " + value + " with 1\nuntil 1s\nexpect agree\n"
	address := strings.Replace(address, "127.0.0.1", "page.test", 1) // as on a hosted site
	p := openAt(t, desktop, address, linkOf(t, []byte(text))+"&at=3")
	p.do(recordDownloadsJS)

	p.clickShareEntry("Copy embed code")
	p.awaitToast("Paste it into your HTML")
	require.Regexp(t, `^<iframe src="`+address+`/#s=[^"<>]*&#38;at=3[^"<>]*" `+
		`title="Say &#34;red&#34;; &#60;b&#62;#1&#60;/b&#62;" [^<>]*></iframe>$`, p.clipboardText())
	p.do(`document.head.append(Object.assign(document.createElement("meta"),
		{ name: "edge-url", content: "https://edge.test/" }))`)
	p.clickShareEntry("Copy link with a preview")
	p.awaitToast("Chats show it with a picture")
	preview := p.clipboardText()
	require.Regexp(t, `^https://edge\.test/r/s=2\.[^#]*&at=3`, preview)
	p.clickShareEntry("Copy picture for a README")
	p.awaitToast("Markdown copied")
	require.Equal(t, `[![Say "red"; \<b\>#1\</b\>](`+strings.Replace(preview, "/r/", "/d/", 1)+
		".svg)]("+preview+")", p.clipboardText())
	p.clickShareEntry("Copy as Mermaid")
	p.awaitToast("Mermaid sequence diagram copied")
	require.Regexp(t, `^sequenceDiagram\s.*n0->>n1: accept\(1, #34;red#59; #35;1 #96;x#96;#34;\)`,
		p.clipboardText())

	name, code := p.download("Save as a Go test")
	require.Equal(t, "say_red_b_1_b_test.go", name)
	require.Contains(t, code, `"P1 proposes \"red; #1 `+"`x`"+`\" with 1\n"`)
	formatted, err := format.Source([]byte(code))
	require.NoError(t, err)
	require.Equal(t, string(formatted), code)
	name, scenario := p.download("Save the scenario")
	require.Equal(t, "say-red-b-1-b.synod", name)
	require.Contains(t, scenario, "P1 proposes "+value+" with 1\n")
	name, picture := p.download("Save as SVG")
	require.Equal(t, "say-red-b-1-b.svg", name)
	require.Contains(t, picture, "<metadata>"+address+"/#s=")
	name, picture = p.download("Save as PNG")
	require.Equal(t, "say-red-b-1-b.png", name)
	require.Regexp(t, `^.PNG\r\n(?s:.*)tEXtSource\x00`+address+`/#s=`, picture)
	require.True(t, eval[bool](p, `createImageBitmap(window.saved[0][2])
		.then(({ width }) => width > 1000)`))

	for _, dark := range []bool{false, true} {
		require.NoError(t, chromedp.Do(p.ctx, p.emulateViewport(viewport{1440, 900, dark})))
		p.clickShareEntry("Show a QR code")
		p.wait(`document.querySelector("dialog.code[open] path")`)
		require.Empty(t, p.accessibilityViolations(), "dark: %v", dark)
		p.clickOn(`document.querySelector("dialog.code button")`)
		p.wait(`!document.querySelector("dialog.code")`)
	}

	// Dropping a scenario file on the page opens it.
	p.do(`const d = new DataTransfer();
		d.items.add(new File(["title Dropped\nprotocol paxos\nservers S1 S2 S3\n"], "a.synod"));
		document.body.dispatchEvent(new DragEvent("drop",
			{ dataTransfer: d, bubbles: true, cancelable: true }))`)
	p.awaitText("#story h1", "Dropped")
	p.settle()
}

func TestExportedPicturesHaveRoomForALongCaption(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	note := strings.Repeat("Two proposers compete for a majority. ", 25) + "That is all."
	p := open(t, phone, linkOf(t, []byte("protocol paxos\nproposers P1\nacceptors A1 A2 A3\n"+
		"P1 proposes red\nat 1ms open here\nnote \""+note+"\"\nuntil 1s\n")))
	p.awaitText("body", "That is all.")
	p.do(recordDownloadsJS)

	_, picture := p.download("Save as SVG")
	require.Contains(t, picture, "all.</text>")
	require.NotContains(t, picture, "\u00e2\u0080\u00a6", "the bytes of an ellipsis")

	p.do(`const draw = CanvasRenderingContext2D.prototype.fillText;
		CanvasRenderingContext2D.prototype.fillText = function (text, x, y, most) {
			if (text.endsWith("all.") && !this.canvas.isConnected)
				window.roomBelow = this.canvas.height / this.getTransform().d - y;
			draw.call(this, text, x, y, most);
		}`)
	p.download("Save as PNG")
	require.Greater(t, eval[float64](p, `window.roomBelow`), 12.0)
}

func TestPastingOrDroppingAPreviewURLOpensItsScenario(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	fragment := func(title string) string {
		_, fragment, _ := strings.Cut(linkOf(t, []byte("title "+title+"\nprotocol paxos\n"+
			"proposers P1\nacceptors A1 A2 A3\nP1 proposes red\nuntil 1s\n")), "#")
		return fragment
	}
	p := open(t, desktop, "#K-15")
	shows := func(title string) { p.wait(`document.body.innerText.includes("` + title + `")`) }
	p.dropFile("link.txt", `"https://edge.test/d/`+fragment("Dropped here")+`.svg\n"`)
	shows("Dropped here")
	p.do(`const clipboardData = new DataTransfer();
		clipboardData.setData("text/plain", "https://edge.test/r/` + fragment("Pasted here") + `");
		document.body.dispatchEvent(new ClipboardEvent("paste", { clipboardData, bubbles: true }))`)
	shows("Pasted here")
	require.True(t, eval[bool](p, `(() => {
		const field = document.body.appendChild(document.createElement("textarea"));
		const clipboardData = new DataTransfer();
		clipboardData.setData("text/plain", "https://code.test/main.go#L12");
		return field.dispatchEvent(
			new ClipboardEvent("paste", { clipboardData, bubbles: true, cancelable: true }));
	})()`), "a field gets a link as text")
}
