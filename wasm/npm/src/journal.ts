/**
 * Numbers the records of a replica's log, and knows where the log may be cut. The core's LSN is no
 * key for a user's storage: a header has that of the record before it.
 */
export class Journal {
  /** The index of the last record. */
  last = 0;
  /** The LSNs of the records at the end that are not durable yet. */
  private waiting: number[] = [];
  /** The highest slot that any record names. */
  private slot = 0;
  /** Where the log may begin, once a snapshot holds the slots that are named before. */
  private headers: { index: number; slot: number }[] = [];
  private first = 1;

  private get durable(): number {
    return this.last - this.waiting.length;
  }

  replayed(index: number, slot: number): void {
    this.last = index;
    this.slot = Math.max(this.slot, slot);
  }

  /** Returns the index of a new record, whose highest slot is given. */
  add(lsn: number, slot: number): number {
    this.waiting.push(lsn);
    this.slot = Math.max(this.slot, slot);
    return ++this.last;
  }

  /** Notes that the last record is a header. */
  markHeader(): void {
    this.headers.push({ index: this.last, slot: this.slot });
  }

  /** Returns the LSN of a record that is durable now; 0 if that was known. */
  persisted(index: number): number {
    return this.waiting.splice(0, index - this.durable).at(-1) ?? 0;
  }

  /** Returns the first record that is needed beside a snapshot of this slot. */
  cut(slot: number): number {
    // Until a header is durable, only the records before it have the promise (B-05).
    const at = this.headers.findLastIndex((h) => h.index <= this.durable && h.slot <= slot);
    this.first = this.headers.splice(0, at + 1).at(-1)?.index ?? this.first;
    return this.first;
  }
}
