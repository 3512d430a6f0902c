// What a person gets as a file.

/** Saves a text as a file that is called as it is titled. */
export function download(text: string, title = ""): void {
  save(new Blob([text], { type: "text/plain" }), `${nameOf(title)}.synod`);
}

/** What a title leaves for the name of a file. */
export function nameOf(title: string): string {
  const name = title.toLowerCase().replace(/[^a-z0-9]+/g, "-");
  return name.replace(/^-|-$/g, "") || "scenario";
}

export function save(blob: Blob, name: string): void {
  const a = document.createElement("a");
  a.href = URL.createObjectURL(blob);
  a.download = name;
  a.click();
  setTimeout(() => URL.revokeObjectURL(a.href), 10_000);
}
