// Encodes values so that they come back as they do from a plain object's storage or RPC, which both
// use the structured clone algorithm.

import { Encoder, kindOf, tagged, VIEWS } from "../replicated/codec";

export class Cloner extends Encoder {
  /** A view of a part of a buffer above `maxBufferBytes` is refused, with the remedy. */
  constructor(
    name: string,
    private maxBufferBytes = Number.POSITIVE_INFINITY,
  ) {
    super(name);
  }

  protected override object(value: object): string {
    // A clone of an object without a prototype is an ordinary object.
    if (!Object.getPrototypeOf(value)) return super.object({ ...value });
    const kind = kindOf(value);
    if (!VIEWS.has(kind) || !ArrayBuffer.isView(value)) return super.object(value);

    // A clone of a view has the whole buffer, which other views in the value may share.
    const { buffer, byteOffset, byteLength } = value;
    if (buffer.byteLength > Math.max(byteLength, this.maxBufferBytes))
      throw this.refusal("a view of a much larger buffer (call slice() on it)");
    const length = Reflect.get(value, "length") ?? byteLength;
    return tagged("View", `["${kind}",${this.encode(buffer)},${byteOffset},${length}]`);
  }
}
