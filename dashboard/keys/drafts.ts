import { login } from "../cluster/login.ts";
import type { Bytes } from "../parts/bytes.ts";
import type { StateStore } from "../parts/retained.ts";
import { keyUrl } from "../parts/route.ts";
import { Signal } from "../parts/signal.ts";

/** An unsaved edit of a string or a JSON document. */
export interface Draft {
  readonly db: number;
  readonly name: Bytes;
  /** The key's type when the edit began. */
  readonly type: string;
  /** The value on which the edit is based. If the key has another one by then, the user is shown both. */
  readonly base: Bytes;
  readonly value: Bytes;
  readonly editorState: StateStore;
}

/** All unsaved edits. Each remains until the user saves it, discards it or logs out. */
class Drafts extends Signal {
  readonly #byUrl = new Map<string, Draft>();

  constructor() {
    super();
    login.onLogout(() => this.#byUrl.clear());
  }

  get all(): readonly Draft[] {
    return [...this.#byUrl.values()];
  }

  get(db: number, name: Bytes): Draft | undefined {
    return this.#byUrl.get(keyUrl(db, name));
  }

  set(draft: Draft): void {
    this.#byUrl.set(keyUrl(draft.db, draft.name), draft);
    this.changed();
  }

  discard(db: number, name: Bytes): void {
    if (this.#byUrl.delete(keyUrl(db, name))) this.changed();
  }

  /** Moves a draft to the new name of its key, unless that would replace another draft. */
  rename(db: number, from: Bytes, to: Bytes): void {
    const draft = this.get(db, from);
    if (draft === undefined || this.get(db, to) !== undefined) return;
    this.discard(db, from);
    this.set({ ...draft, name: to, editorState: new Map(draft.editorState) });
  }
}

export const drafts = new Drafts();
