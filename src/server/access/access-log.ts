import { limits } from "../../base/limits.ts";
import type { Denial } from "../../engine/state/users/permissions.ts";

/** An entry of ACL LOG. */
interface DeniedEntry extends DeniedRequest {
  readonly id: number;
  /** The Unix time of the first denial in ms. */
  readonly createdWallMs: number;
  /** Number of identical denials merged into this entry. */
  count: number;
}

/** A denied command or login. Strings are latin1. */
export interface DeniedRequest {
  readonly reason: Denial["reason"] | "auth";
  /** The context in which the command ran. */
  readonly context: "toplevel" | "multi" | "lua";
  /** The command, database, key or channel that was denied. */
  readonly object: string;
  readonly user: string;
  /** The monotonic and Unix time of the last denial in ms. `client` is that client's CLIENT LIST line. */
  atMs: number;
  wallMs: number;
  client: string;
}

/** The most recently denied commands and logins. Identical denials within a minute share one entry. */
export class AccessLog {
  /** The entries, newest first. */
  #entries: DeniedEntry[] = [];
  #nextId = 0;

  get entries(): readonly DeniedEntry[] {
    return this.#entries;
  }

  add(denied: DeniedRequest, entriesMax: number): void {
    const entry = { ...denied, object: shortened(denied.object), user: shortened(denied.user) };
    const same = this.#entries.slice(0, comparedEntries).find((other) => isSame(other, entry));
    if (same === undefined)
      this.#entries.unshift({ ...entry, count: 1, id: this.#nextId++, createdWallMs: entry.wallMs });
    else {
      this.#entries = [same, ...this.#entries.filter((other) => other !== same)];
      same.count++;
      same.atMs = entry.atMs;
      same.wallMs = entry.wallMs;
      same.client = entry.client;
    }
    this.#entries.length = Math.min(this.#entries.length, entriesMax);
  }

  reset(): void {
    this.#entries = [];
  }
}

function isSame(a: DeniedRequest, b: DeniedRequest): boolean {
  const isNear = b.atMs - a.atMs <= 60_000;
  return (
    isNear && a.reason === b.reason && a.context === b.context && a.object === b.object && a.user === b.user
  );
}

/**
 * Truncates text to the maximum key length. Returns a copy, because a slice would keep the whole string in
 * memory.
 */
function shortened(text: string): string {
  if (text.length <= limits.keyBytesMax) return text;
  return Buffer.from(text.slice(0, limits.keyBytesMax), "latin1").toString("latin1");
}

/** The number of recent entries that a new denial is compared with. */
const comparedEntries = 10;
