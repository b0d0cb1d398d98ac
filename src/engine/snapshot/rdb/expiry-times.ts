import type { State } from "../../state/state.ts";
import { RowKey, readNumber } from "../../state/tables/row-key.ts";
import { Rows, tables } from "../../state/tables/tables.ts";
import { wallTimeOf } from "../../storage/keys/deadline.ts";
import type { Arena } from "../../storage/memory/arena.ts";
import { deadlineOf } from "../../storage/memory/record.ts";
import { readKeyOf } from "../../storage/memory/record-key.ts";
import { Span } from "../../storage/trees/item.ts";
import type { TreeView } from "../../storage/trees/side-tree.ts";

/**
 * The expiry times of keys as of this object's creation. Redis has no leases, so the end of a key's lease counts
 * as its expiry time. Otherwise a copied lock would never be released.
 */
export class ExpiryTimes {
  readonly wallAheadMs: number;
  /** The Unix time of the state, in ms. */
  readonly nowMs: number;
  /** Undefined if no key has a lease. */
  readonly #leases: { readonly view: TreeView; readonly rows: Rows } | undefined;

  constructor(state: State) {
    this.wallAheadMs = state.wallAheadMs;
    this.nowMs = state.now + state.wallAheadMs;
    if (!state.keyspaces.some(({ db }) => state.leases.hasKeysIn(db))) return;
    const view = state.tables.view();
    this.#leases = { view, rows: new Rows(view) };
  }

  /** Returns the Unix time in ms at which a record of database `db` expires, or 0 if it does not. */
  of(db: number, arena: Arena, handle: number): number {
    const deadline = deadlineOf(arena, handle);
    const ownMs = deadline && wallTimeOf(deadline, this.wallAheadMs);
    if (this.#leases === undefined) return ownMs;
    const { rows } = this.#leases;
    const { bytes, from, to } = readKeyOf(arena, handle, span);
    if (!rows.seek(tables.owners, row.clear().byte(db).rest(bytes, from, to))) return ownMs;
    // A lease without a row was revoked, and its last keys are being removed.
    if (!rows.seek(tables.leases, rows.readValue(span))) return this.nowMs;
    const leaseMs = readNumber(rows.readValue(span), 6) + this.wallAheadMs;
    return Math.min(ownMs || leaseMs, leaseMs);
  }

  close(): void {
    this.#leases?.view.close();
  }
}

const span = new Span();
const row = new RowKey();
