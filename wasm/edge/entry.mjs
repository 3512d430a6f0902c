// What the runtime calls. `go run ./pack` makes build/ of src/ and the Go program.
export { default } from "./build/front.mjs";
