package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/synodlab/synod/wasm/durable"
	"github.com/syumai/workers/cloudflare"
)

// These routes extend the tutorial's handler with calls that it never makes.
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
	http.HandleFunc("POST /panic", func(http.ResponseWriter, *http.Request) { panic("on purpose") })
	http.HandleFunc("GET /stream", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintln(w, "first")
		time.Sleep(time.Hour)
	})
	http.HandleFunc("POST /later", func(w http.ResponseWriter, _ *http.Request) {
		cloudflare.WaitUntil(func() {
			for i := range 3 {
				command := fmt.Appendf(nil, `lock "later-%d" "bob"`, i)
				durable.Group{Name: "main"}.Do(context.Background(), command)
			}
		})
		_, err := time.LoadLocation("Asia/Tokyo")
		respond(w, nil, err)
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
