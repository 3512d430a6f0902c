//go:build !js

package durable

import (
	"context"
	"errors"
)

func callBinding(context.Context, string, string, string, []byte) reply {
	return refusal(errors.New("only a Worker's handler can call a group; build it with GOOS=js GOARCH=wasm"))
}
