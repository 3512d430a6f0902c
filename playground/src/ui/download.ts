// Saves files to the user's computer.

/** Saves a scenario as a file that is named after its title. */
export function download(text: string, title = ""): void {
  save(new Blob([text], { type: "text/plain" }), `${nameOf(title)}.synod`);
}

/** Makes a file name, without an extension, from a title. */
export function nameOf(title: string): string {
  const name = title.toLowerCase().replace(/[^\p{L}\p{M}\p{N}]+/gu, "-");
  return name.replace(/^-|-$/g, "") || "scenario";
}

export function save(blob: Blob, name: string): void {
  const a = document.createElement("a");
  a.href = URL.createObjectURL(blob);
  a.download = name;
  a.click();
  setTimeout(() => URL.revokeObjectURL(a.href), 10_000);
}
