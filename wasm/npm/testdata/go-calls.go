package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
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
	http.HandleFunc("POST /displace", displaceResult)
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

// displaceResult repeats a keyed command after others have filled the budget for large results.
func displaceResult(w http.ResponseWriter, r *http.Request) {
	group := durable.Group{Name: "verbose"}
	lock := func(key, name string, ownerBytes int) error {
		command := fmt.Appendf(nil, "lock %q %q", name, strings.Repeat("x", ownerBytes))
		_, err := group.DoWithKey(r.Context(), key, command)
		return err
	}

	// A result names the first owner, so only the first two commands need to be long.
	err := errors.Join(lock("largest", "a", 45_000), lock("large", "b", 40_000))
	for i := 0; i < 90 && err == nil; i++ {
		err = lock(fmt.Sprint(i), "b", 1)
	}
	if err == nil {
		err = lock("largest", "a", 45_000)
	}
	if !errors.Is(err, durable.ErrResultGone) {
		respond(w, []byte("the result was kept"), err)
		return
	}
	fmt.Fprintln(w, "gone, and also unknown:", errors.Is(err, durable.ErrUnknownOutcome))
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
