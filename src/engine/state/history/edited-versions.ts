import { DeltaChain } from "../../../json/delta.ts";
import type { ChangeJournal } from "./journal.ts";
import { KeyVersion } from "./key-version.ts";

/**
 * The previous values of the documents that the running transaction has edited. A later command may change such a
 * document again, so its journal entry has no value until the commit.
 */
export class EditedVersions {
  readonly #journal: ChangeJournal;
  /** By journal position, in ascending order: the deltas that revert the edits, or the whole previous value. */
  readonly #values = new Map<number, DeltaChain | Buffer>();

  constructor(journal: ChangeJournal) {
    this.#journal = journal;
  }

  get isEmpty(): boolean {
    return this.#values.size === 0;
  }

  /** Returns an empty chain for the deltas of the journal's last entry. */
  begin(): DeltaChain {
    const deltas = new DeltaChain();
    this.#values.set(this.#journal.tail - 1, deltas);
    return deltas;
  }

  /** Returns the deltas of an entry, unless it has none or `end` has replaced them. */
  deltasAt(position: number): DeltaChain | undefined {
    const value = this.#values.get(position);
    return value instanceof DeltaChain ? value : undefined;
  }

  /** Replaces the deltas of an entry with the whole previous value. Without one, the value stays omitted. */
  end(position: number, value: Buffer | undefined): void {
    if (value === undefined) this.#values.delete(position);
    else this.#values.set(position, value);
  }

  /** Reads the previous version of any journal entry, as it will be after the commit. */
  read(position: number, into: KeyVersion): KeyVersion {
    into.read(this.#journal.at(position).previous);
    const value = into.isValueOmitted ? this.#values.get(position) : undefined;
    if (value instanceof DeltaChain) into.setValue(value.backward(), true);
    else if (value !== undefined) into.setValue(value);
    return into;
  }

  /** Writes the values to the journal. */
  commit(): void {
    if (this.isEmpty) return;
    const [first] = this.#values.keys();
    const version = new KeyVersion();
    this.#journal.replaceVersions(first!, (at) =>
      this.#values.has(at) ? this.read(at, version) : undefined,
    );
    this.clear();
  }

  clear(): void {
    if (!this.isEmpty) this.#values.clear();
  }
}
