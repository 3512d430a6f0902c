import assert from "node:assert/strict";
import { test } from "node:test";
import { html, nothing, svg } from "lit-html";
import { repeat } from "lit-html/directives/repeat.js";
import { serialize } from "../../src/article/serialize";

test("text stays text in every kind of binding", () => {
  const text = '$&"><b>';
  const safe = "$&#38;&#34;&#62;&#60;b&#62;";
  assert.equal(
    serialize(html`<p id=${text} class="a ${text}">${text}</p>`),
    `<p id="${safe}" class="a ${safe}">${safe}</p>`,
  );
  assert.equal(
    serialize(svg`<text .textContent=${text} x=${1 / 3}></text>`),
    `<text x="0.33">${safe}</text>`,
  );
});

test("lists are expanded, and listeners and absent attributes are left out", () => {
  const item = (n: number) => html`<li @click=${() => n} title=${nothing}>${n}</li>`;
  assert.equal(serialize(repeat([0, 1], String, item)), "<li>0</li><li>1</li>");
});

test("an unsupported binding fails instead of losing part of a picture", () => {
  assert.throws(() => serialize(html`<input .value=${"x"}>`), /\.value/);
  assert.throws(() => serialize(html`<p>${{}}</p>`), /object/);
});
