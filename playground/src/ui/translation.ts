// Keeps the page working under a browser's translator.

/**
 * Translators replace each text node with a <font> element. lit-html updates a text by setting
 * `data` on whatever node is in its place, which an element would ignore, so the text would never
 * change again. This makes the element give way to the new text, which is then translated in turn.
 */
export function allowTranslation(): void {
  Object.defineProperty(HTMLFontElement.prototype, "data", {
    set(this: Element, text: unknown) {
      this.replaceWith(String(text));
    },
  });
}
