// Shows errors and unmet expectations in the editor, below their lines. A list elsewhere would be
// out of sight on a phone, whose keyboard leaves room for only a few lines.

import { StateEffect, StateField, type Text } from "@codemirror/state";
import { Decoration, type DecorationSet, EditorView, WidgetType } from "@codemirror/view";

export interface Remark {
  line: number;
  text: string;
}

/** The space, in pixels, that stays visible below the cursor when a remark appears. */
const ROOM_FOR_REMARK = 80;

class RemarkWidget extends WidgetType {
  constructor(private text: string) {
    super();
  }

  override eq(other: RemarkWidget): boolean {
    return other.text === this.text;
  }

  toDOM(): HTMLElement {
    const box = document.createElement("div");
    box.className = "cm-remark";
    // A screen reader gets the same text from the list below the editor.
    box.ariaHidden = "true";
    box.textContent = this.text.replaceAll("`", "");
    return box;
  }
}

const replaceRemarks = StateEffect.define<Remark[]>();

const shownRemarks = StateField.define<{ remarks: Remark[]; widgets: DecorationSet }>({
  create: () => ({ remarks: [], widgets: Decoration.none }),
  update({ remarks, widgets }, { effects, changes, state }) {
    for (const effect of effects)
      if (effect.is(replaceRemarks))
        return { remarks: effect.value, widgets: widgetsOf(effect.value, state.doc) };
    return { remarks, widgets: widgets.map(changes) };
  },
  provide: (field) => EditorView.decorations.from(field, ({ widgets }) => widgets),
});

function widgetsOf(remarks: Remark[], doc: Text): DecorationSet {
  const widgets = remarks
    .filter(({ line }) => line >= 1 && line <= doc.lines)
    .map(({ line, text }) => {
      const widget = Decoration.widget({ widget: new RemarkWidget(text), block: true, side: 1 });
      return widget.range(doc.line(line).to);
    });
  return Decoration.set(widgets, true);
}

export const remarksBelowLines = [
  shownRemarks,
  EditorView.theme({
    ".cm-remark": {
      padding: "2px 8px",
      borderLeft: "2px solid var(--bad)",
      background: "color-mix(in srgb, var(--bad) 8%, transparent)",
      color: "var(--bad)",
      font: "12.5px/1.4 var(--sans)",
    },
  }),
];

/** Replaces the remarks. They move the lines below them, so the cursor is kept in sight. */
export function showRemarks(view: EditorView, remarks: Remark[], textIsNew: boolean): void {
  const isSame =
    JSON.stringify(view.state.field(shownRemarks).remarks) === JSON.stringify(remarks);
  if (isSame && !textIsNew) return;
  view.dispatch({ effects: replaceRemarks.of(remarks) });
  if (isSame || !view.hasFocus || !remarks.length) return;
  const { head } = view.state.selection.main;
  view.dispatch({ effects: EditorView.scrollIntoView(head, { yMargin: ROOM_FOR_REMARK }) });
}
