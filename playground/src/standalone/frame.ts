// Keeps links and forms working when another site shows a standalone page in a sandboxed frame.

export function adaptToFrame(): void {
  addEventListener("click", (event) => {
    if (event.defaultPrevented || !(event.target instanceof Element)) return;
    const link = event.target.closest<HTMLAnchorElement>("a[href^='#']");
    const button = event.target.closest("button");
    if (link) follow(event, link);
    else if (button?.form && button.type === "submit") submit(event, button.form, button);
  });
}

/** In a frame that was filled with `srcdoc`, the link would lead to the surrounding page. */
function follow(event: Event, link: HTMLAnchorElement): void {
  event.preventDefault();
  location.hash = link.getAttribute("href")!;
}

/** A sandbox blocks even those forms that only call a script or close a dialog. */
function submit(event: Event, form: HTMLFormElement, submitter: HTMLButtonElement): void {
  event.preventDefault();
  const validates = !form.noValidate && !submitter.formNoValidate;
  if (validates && !form.reportValidity()) return;

  const submission = new SubmitEvent("submit", { submitter, bubbles: true, cancelable: true });
  if (form.dispatchEvent(submission) && form.method === "dialog") form.closest("dialog")?.close();
}
