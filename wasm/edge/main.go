// Command edge is Synod as a worker at the edge: the same core that runs in the
// tab and in a native node, behind these addresses.
//
//	GET  /            what this is, as text
//	GET  /healthz     {"ok":true}
//	POST /run         a scenario in, its verdict out
//	GET  /d/LINK.svg  the space-time diagram of a link
//	GET  /r/LINK      a page with Open Graph tags, which leads on to $PLAYGROUND_URL
//
// The body of /run is the text of a scenario or its link, or {"link":"…"} as
// application/json. The answer is the JSON of `synod run --json`, byte for byte, but
// for searches, which have less room here and say where they were cut. A run whose
// expectations are unmet answers 200 and says so. What is not a scenario answers
// 400 and {"errors":[{"line":…,"col":…,"text":…}]}.
//
// In the worker src/front.ts stands before this program. It answers the first two
// addresses itself, and adds CORS, the cache and /d/LINK.png.
//
// What is assumed: src/program.ts sends one request at a time, and starts the program
// anew when it has run out of memory. So nothing is kept between two requests, and
// no handler waits for a timer or the network.
// What is not protected: the time a scenario takes. Its own limits bound its
// events; the platform's limit on processor time ends what is longer.
//
// Built for GOOS=js it is the worker; built natively the same main serves the
// same addresses on $PORT.
package main

import (
	"os"
	"runtime"

	"github.com/syumai/workers"
)

func main() {
	h := handler(judge, os.Getenv("PLAYGROUND_URL"))
	if runtime.GOOS != "js" {
		workers.Serve(h)
		return
	}
	// Serve would end the program after one request.
	workers.ServeNonBlock(collected(h))
	workers.Ready()
	select {}
}
