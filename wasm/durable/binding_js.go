package durable

import (
	"context"
	"errors"
	"syscall/js"

	"github.com/syumai/workers/cloudflare"
)

// callBinding calls the function that wasm/npm/src/go/worker.ts adds to the Worker's bindings.
func callBinding(ctx context.Context, group, method, key string, input []byte) reply {
	binding := cloudflare.GetBinding("synod:1")
	if binding.Type() != js.TypeFunction {
		return refusal(errors.New(
			"the handler cannot reach a group; make the result of goWorker the Worker's default export"))
	}
	replies := make(chan reply, 1)
	onReply := js.FuncOf(func(_ js.Value, args []js.Value) any {
		replies <- readReply(args[0])
		return nil
	})
	defer onReply.Release()
	array := js.Global().Get("Uint8Array").New(len(input))
	js.CopyBytesToJS(array, input)
	stopWaiting := binding.Invoke(group, method, array, onReply, key)
	select {
	case r := <-replies:
		return r
	case <-ctx.Done():
		// This program may have exited by the time the reply arrives.
		stopWaiting.Invoke()
		return reply{err: ctx.Err()}
	}
}

func readReply(v js.Value) reply {
	if v.Get("gone").Truthy() {
		return reply{err: ErrResultGone}
	}
	array := v.Get("result")
	if array.IsUndefined() {
		return reply{err: errors.New(v.Get("error").String()), refused: v.Get("refused").Bool()}
	}
	result := make([]byte, array.Length())
	js.CopyBytesToGo(result, array)
	return reply{result: result}
}
