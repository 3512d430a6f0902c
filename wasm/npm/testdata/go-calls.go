package main

import (
	"context"
	"io"
	"net/http"

	"github.com/synodlab/synod/wasm/durable"
)

// This route extends the tutorial's handler with calls that it never makes.
func init() {
	http.HandleFunc("POST /do/{group}", func(w http.ResponseWriter, r *http.Request) {
		command, _ := io.ReadAll(r.Body)
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		if r.URL.Query().Has("cancel") {
			ctx = cancelOnWait{ctx, cancel}
		}
		result, err := durable.Group{Name: r.PathValue("group")}.Do(ctx, command)
		respond(w, result, err)
	})
}

// cancelOnWait is a context that ends as soon as a call waits for its reply.
type cancelOnWait struct {
	context.Context
	cancel func()
}

func (c cancelOnWait) Done() <-chan struct{} {
	c.cancel()
	return c.Context.Done()
}
