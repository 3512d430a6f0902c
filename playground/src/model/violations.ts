// Explains violations in plain English. The core's own explanation is terse, and cannot be reworded
// because it is part of the trace, whose hash is in shared links. Its forms are therefore fixed,
// and this file has a sentence for each of them.

/**
 * For each property, the forms of the core's explanation and their sentences. In a form, NODE is
 * the name of a node, NUMBER is a number, TEXT is a value or a list of commands, and SLOT is an
 * optional " in slot 3". In a sentence, $1 is the first of these, and so on.
 */
const SENTENCES: Record<string, Record<string, string>> = {
  agree: {
    "NODE has TEXT, NODE has TEXT for (slot|view) NUMBER":
      "$1 decided on $2 for $5 $6, but $3 decided on $4",
    "NODE has TEXT, NODE has TEXT": "$1 decided on $2, but $3 decided on $4",
    "command NUMBER of NODE is TEXT, of NODE TEXT":
      "$2 executed $3 as command $1, but $4 executed $5 in its place",
  },
  "chosen-once": {
    "TEXT was chosen under number NUMBER, then TEXT under number NUMBERSLOT":
      "two values were chosen$5: $1 in ballot $2, and then $3 in ballot $4",
    "TEXT was chosen, then TEXTSLOT": "two values were chosen$3: first $1, and then $2",
  },
  valid: {
    "nobody proposed TEXT, and NODE has it": "$2 has the value $1, which nobody proposed",
  },
  learn: {
    "NODE learns that TEXT is chosenSLOT; no quorum has accepted it under one number":
      "$1 believes that $2 is chosen$3, but no quorum has accepted it in a single ballot",
  },
  stable: {
    "NODE learnt TEXT and now TEXTSLOT":
      "$1 first learned that $2 was chosen$4, and later that $3 was",
    "NODE (?:once )?had executed TEXT and now TEXT":
      "$1 had executed [$2], but its history has changed to [$3]",
  },
  promise: {
    "NODE promises NUMBER after it promised NUMBER":
      "$1 promised ballot $2, although it had already promised the higher ballot $3",
    "NODE accepts TEXT under number NUMBER after it promised NUMBER":
      "$1 accepted $2 in ballot $3, although it had promised to reject ballots below $4",
  },
  unique: {
    "TEXT and TEXT are both proposed under number NUMBERSLOT":
      "ballot $3 was used to propose two values$4, $1 and $2",
  },
  "safe-proposal": {
    "TEXT is chosen under number NUMBER, TEXT is proposed under NUMBER":
      "ballot $2 chose $1, but the higher ballot $4 proposed $3 instead",
  },
  order: {
    "command NUMBER of NODE is TEXT, of NODE TEXT":
      "$2 executed $3 as command $1, but $4 executed $5 in its place",
  },
  prefix: {
    "NODE was shown TEXT, NODE is shown TEXT":
      "$1 saw the history [$2] and then $3 saw [$4], but neither continues the other",
  },
  once: {
    "NODE executes TEXT again: TEXT": "$1 executed $2 a second time, so its history is [$3]",
  },
  "reply-durable": {
    "NODE was shown TEXT, and the service now shows TEXT":
      "$1 was told that [$2] had been executed, but a later reply reports [$3] instead",
    "NODE was shown TEXT, and NODE has executed TEXT":
      "$1 was told that [$2] had been executed, but $3 has executed [$4] instead",
  },
  lock: { "NODE and NODE both hold the lock": "$2 was granted the lock while $1 still held it" },
  "one-primary": {
    "NODE and NODE both act as primary": "$2 became the primary while $1 was still acting as one",
    "NODE and NODE both act as primary of NUMBER": "$1 and $2 both became the primary of view $3",
  },
  atomic: {
    "NODE committed TEXT, NODE aborts TEXT": "$1 committed the transaction $2, but $3 aborted it",
    "NODE aborted TEXT, NODE commits TEXT": "$1 aborted the transaction $2, but $3 committed it",
  },
  linearizable: {
    "no order explains what NODE and NODE were shown":
      "a reply to $1 and a later reply to $2 fit no single order of the commands",
    "NODE is shown TEXT for TEXT, which was issued when TEXT had been shown":
      "$1 sent $3 after a client had already seen the history [$4], but its reply reflects [$2]",
    "TEXT takes effect twice": "the command $1 was issued once, but took effect twice",
  },
  "all-execute": {
    "NODE executed TEXT, NODE did not": "$1 has executed $2, but $3 is running and has not",
  },
};

const PATTERNS: Record<string, string> = {
  NODE: "(\\S+)",
  NUMBER: "(-?\\d+)",
  // A quoted value is taken whole, because it may contain the words of a form.
  TEXT: '((?:"(?:[^"\\\\]|\\\\.)*"|[^"])+?)',
  SLOT: "( in slot \\d+|)",
};

/** A longer explanation is not reworded. Matching backtracks, and a file can contain anything. */
const LONGEST = 2000;

/**
 * Rewords the core's explanation of a violated property, without a period. An explanation in any
 * other form, such as the whole sentences of "invariants", is returned as it is.
 */
export function plainViolation(property: string, detail: string): string {
  if (detail.length > LONGEST) return detail;
  for (const [form, sentence] of Object.entries(SENTENCES[property] ?? {})) {
    const pattern = form.replace(/NODE|NUMBER|TEXT|SLOT/g, (part) => PATTERNS[part]!);
    const match = detail.match(`^${pattern}$`);
    if (!match) continue;
    const parts = form.match(/NODE|NUMBER|TEXT|SLOT|\(\w/g)!;
    return sentence.replace(/\$(\d)/g, (_, n: string) => {
      const text = match[Number(n)]!;
      return parts[Number(n) - 1] === "NODE" && /^\d/.test(text) ? `node ${text}` : text;
    });
  }
  return detail;
}
