// Adds a Copy button to each block of code, except those that show only output.

const CONFIRMATION_MS = 2000;
/** A command of a terminal session, with the lines that continue it. */
const COMMAND = /^\$ ((?:.*\\\n)*.*)/gm;

for (const code of document.querySelectorAll("pre > code:not(.language-text)")) {
  const button = Object.assign(document.createElement("button"), {
    type: "button",
    textContent: "Copy",
    ariaLive: "polite",
  });
  let reset;
  button.addEventListener("click", async () => {
    button.textContent = (await copy(textToCopy(code))) ? "Copied" : "Not copied";
    clearTimeout(reset);
    reset = setTimeout(() => button.replaceChildren("Copy"), CONFIRMATION_MS);
  });
  code.parentElement.after(button);
}

/** The text has no final newline, so that a terminal does not run it as soon as it is pasted. */
function textToCopy(code) {
  const commands = Array.from(code.textContent.matchAll(COMMAND), ([, command]) => command);
  return commands.join("\n") || code.textContent.trimEnd();
}

/** Puts text on the clipboard, and reports whether the browser allowed that. */
async function copy(text) {
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    // A site without HTTPS has no Clipboard API.
    const focused = document.activeElement;
    const field = Object.assign(document.createElement("textarea"), { value: text });
    field.style.position = "fixed";
    document.body.prepend(field);
    field.select();
    const copied = document.execCommand("copy");
    field.remove();
    focused.focus({ preventScroll: true });
    return copied;
  }
}
