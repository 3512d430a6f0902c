// Carries a lesson's text from another screen to the lesson editor, whose code may not have loaded.

let handedOver: string | undefined;

/** Goes to the lesson editor, which opens the text as a draft. */
export function editLesson(text: string): void {
  handedOver = text;
  location.hash = "#write";
}

/** Returns the text that was handed over, once. */
export function takeLesson(): string | undefined {
  const text = handedOver;
  handedOver = undefined;
  return text;
}
