// Turns the files that people save into text. The command does the same in
// native/internal/textfile.

/**
 * Decodes a file as UTF-8, unless it begins with the byte order mark of UTF-16. Invalid bytes become
 * U+FFFD. Unlike `TextDecoder` and `Blob.text`, `FileReader` obeys the mark.
 */
export function decodeFile(file: Blob): Promise<string> {
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(reader.result as string);
    reader.onerror = () => reject(reader.error);
    reader.readAsText(file, "utf-8");
  });
}

/** Returns a file's text with "\n" line endings. Throws an Error with the reason if it has none. */
export async function readText(file: Blob): Promise<string> {
  const text = await decodeFile(file);
  // Later zeros are left to the parser, because a crash can leave them in a usable trace.
  if (text.slice(0, 64).includes("\0"))
    throw new Error("it is not a text file, or it is UTF-16 without a byte order mark");
  // A valid file can have U+FFFD too, such as the trace of a cluster with binary keys.
  if (text.includes("\ufffd") && !(await isLossless(file, text)))
    throw new Error("it is neither valid UTF-8 nor valid UTF-16; save it as UTF-8");
  return text.replace(/\r\n?/g, "\n");
}

/** Whether decoding a file to `text` has replaced nothing. */
async function isLossless(file: Blob, text: string): Promise<boolean> {
  const bytes = await file.arrayBuffer();
  return ["utf-8", "utf-16le", "utf-16be"].some((encoding) => {
    try {
      return new TextDecoder(encoding, { fatal: true }).decode(bytes) === text;
    } catch {
      return false;
    }
  });
}
