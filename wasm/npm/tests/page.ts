// Runs the test suite and tests <synod-run> in a browser, on the example page from the README.

import { link } from "@synodlab/synod";
import { equal, holds } from "./claim.js";
import { suite } from "./suite.js";

const part = (e: Element, name: string) => e.shadowRoot!.querySelector(`[part=${name}]`);
const paper = (e: Element) => getComputedStyle(e.shadowRoot!.querySelector(".paper")!).fill;

/** Makes a change, and returns the type of the event that follows. */
function after(element: Element, change: () => unknown): Promise<string> {
  return new Promise((resolve) => {
    for (const type of ["load", "error"]) element.addEventListener(type, () => resolve(type));
    change();
  });
}

async function theElementFollowsItsAttributes(): Promise<void> {
  const all = [...document.querySelectorAll<HTMLElement & { src: string }>("synod-run")];
  for (const e of all) if (part(e, "loading")) await after(e, () => {});
  const [e, inline] = all;
  holds(e && inline, "the README has two elements");
  equal(part(inline, "title")?.textContent, "One proposer", "title of a text");
  holds(!part(inline, "violation") && !part(inline, "link"), "it has no violation and no link");
  holds(part(e, "result")?.textContent.includes("chosen-once breaks"), "B-01 breaks");
  holds(part(e, "link")?.matches("[href^='https://example.org/synod/#s=2.']"), "it has a link");

  await after(e, () => e.setAttribute("theme", "dark"));
  equal([paper(e), paper(inline)], ["rgb(20, 22, 27)", "rgb(255, 255, 255)"], "papers");
  await after(e, () => e.style.setProperty("width", "360px"));
  holds(part(e, "diagram")!.scrollWidth <= 360, "a narrow diagram fits");

  equal(await after(e, () => e.setAttribute("src", "#s=1.AAAA")), "error", "a damaged link");
  holds(part(e, "error")?.textContent.includes("damaged"), "it says why");
  const title = "<b>a</b> & </style>";
  const made = await link(`${inline.textContent.replace("One proposer", title)}note "${title}"`);
  await after(e, async () => {
    e.src = "#K-15";
    await Promise.resolve();
    e.src = made;
  });
  equal(part(e, "title")?.textContent, title, "title of the last link");
  holds(!e.shadowRoot!.querySelector("b, parsererror"), "texts stay texts");
  equal(await after(inline, () => inline.replaceChildren()), "error", "an empty element");
}

export async function page(): Promise<string> {
  await theElementFollowsItsAttributes();
  return suite(await (await fetch("task.json")).json());
}
