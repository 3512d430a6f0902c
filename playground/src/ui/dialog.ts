// The modal dialog for About, and for the progress or the result of an export.

import { html, render, type TemplateResult } from "lit-html";
import { icon } from "./icons";

export class Dialog {
  private element = document.createElement("dialog");
  /** Resolves when the user has closed the dialog. */
  readonly closed = new Promise((resolve) => this.element.addEventListener("close", resolve));

  constructor(
    private title: string,
    content: TemplateResult,
    className = "code",
  ) {
    const { element } = this;
    element.className = `begin ${className}`;
    element.ariaLabel = title;
    element.onclose = () => element.remove();
    element.onkeydown = (e) => e.stopPropagation(); // keep the page's shortcuts from firing
    element.addEventListener("click", (e) => e.target === element && element.close());
    this.show(content);
    document.body.append(element);
    element.showModal();
  }

  get isOpen(): boolean {
    return this.element.open;
  }

  /** Replaces the content. Any button in it closes the dialog. */
  show(content: TemplateResult): void {
    render(
      html`<form method="dialog">
        <h2>
          ${this.title}
          <button type="button" class="ghost square right" aria-label="Close"
            @click=${() => this.element.close()}>${icon("close")}</button>
        </h2>
        ${content}
      </form>`,
      this.element,
    );
  }
}
