// Converts files to and from the form in which a standalone page holds them: gzip in base64.

export async function packFile(bytes: BlobPart): Promise<string> {
  const packed = new Blob([bytes]).stream().pipeThrough(new CompressionStream("gzip"));
  return base64(new Uint8Array(await new Response(packed).arrayBuffer()));
}

export function unpackFile(text: string): Response {
  const binary = atob(text);
  const bytes = new Uint8Array(binary.length);
  for (let i = 0; i < bytes.length; i++) bytes[i] = binary.charCodeAt(i);
  return new Response(new Response(bytes).body!.pipeThrough(new DecompressionStream("gzip")));
}

/** Browsers limit the number of arguments in a call. */
const CHUNK_BYTES = 8192;

export function base64(bytes: Uint8Array): string {
  let binary = "";
  for (let i = 0; i < bytes.length; i += CHUNK_BYTES)
    binary += String.fromCharCode(...bytes.subarray(i, i + CHUNK_BYTES));
  return btoa(binary);
}
