// Handler is the program that answers the Worker's HTTP requests. It starts again for each
// request, so it keeps no state. It has no authentication: add your own before you deploy it.
package main

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	_ "time/tzdata" // A Worker has no time zone files for time.LoadLocation.

	"github.com/synodlab/synod/wasm/durable"
	"github.com/syumai/workers"

	"github.com/synodlab/synod/native/examples/locks/internal/locks"
)

func main() {
	group := durable.Group{Name: "main"}
	http.HandleFunc("POST /{verb}/{name}/{owner}", func(w http.ResponseWriter, r *http.Request) {
		verb := r.PathValue("verb")
		name := r.PathValue("name")
		owner := r.PathValue("owner")
		if !slices.Contains(locks.Verbs, verb) {
			http.NotFound(w, r)
			return
		}
		// A client that sends a key can repeat its request without executing the command twice.
		key := r.Header.Get("Idempotency-Key")
		state, err := group.DoWithKey(r.Context(), key, locks.Command(verb, name, owner))
		respond(w, state, err)
	})
	http.HandleFunc("GET /lock/{name}", func(w http.ResponseWriter, r *http.Request) {
		state, err := group.Read(r.Context(), []byte(r.PathValue("name")))
		respond(w, state, err)
	})
	workers.ServeNonBlock(nil)
	workers.Ready()
	select {} // workers.Serve would exit with the response, and interrupt cloudflare.WaitUntil.
}

func respond(w http.ResponseWriter, state []byte, err error) {
	switch {
	case errors.Is(err, durable.ErrUnknownOutcome): // The command may have taken effect.
		http.Error(w, err.Error(), http.StatusGatewayTimeout)
	case err != nil: // It has not, and never will.
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	default:
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		fmt.Fprintf(w, "%s\n", state)
	}
}
