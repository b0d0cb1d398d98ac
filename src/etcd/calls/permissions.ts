import type { AllowedDatabases } from "../../engine/state/users/allowed-databases.ts";
import { leaseIdOf } from "../../engine/state/users/leased-keys.ts";
import type { KeyRange } from "../../watches/contract.ts";
import { rangeOf } from "../watch/key-watch.ts";

const READ = 1;
const WRITE = 2;

/** A key range that a role grants, with its access: READ, WRITE or both. */
interface Grant {
  readonly range: KeyRange;
  readonly access: number;
}

/** The ACL rules for databases that apply to a user's etcd calls. */
interface Confinement {
  readonly databases: AllowedDatabases;
  /** Returns the database of the etcd API, which may change during a call. */
  readonly etcdDatabase: () => number;
}

/** The key permissions of a user without the role "root". */
export class KeyPermissions {
  readonly user: string;
  readonly roles: readonly string[];
  readonly #readable: readonly KeyRange[];
  readonly #writable: readonly KeyRange[];
  readonly #confinement: Confinement | undefined;

  constructor(user: string, roles: readonly string[], grants: readonly Grant[], confinement?: Confinement) {
    this.#confinement = confinement;
    this.user = user;
    this.roles = roles;
    const sorted = [...grants].sort((a, b) => a.range.from.compare(b.range.from));
    const rangesFor = (bit: number): KeyRange[] =>
      sorted.filter(({ access }) => (access & bit) !== 0).map(({ range }) => range);
    this.#readable = rangesFor(READ);
    this.#writable = rangesFor(WRITE);
  }

  get isConfined(): boolean {
    return this.#confinement !== undefined;
  }

  /** Whether the user may use the database of the etcd API. */
  get hasDatabase(): boolean {
    return this.#confinement?.databases.has(this.#confinement.etcdDatabase()) ?? true;
  }

  /** Whether the user may use the databases of all keys of a lease. */
  hasLease(id: bigint): boolean {
    return this.#confinement?.databases.hasLease(leaseIdOf(id)) ?? true;
  }

  /** Whether these permissions cover every key that `others` do. */
  include(others: KeyPermissions): boolean {
    return (
      this.hasDatabase &&
      others.#readable.every((range) => covers(this.#readable, range)) &&
      others.#writable.every((range) => covers(this.#writable, range))
    );
  }

  reads(key: Buffer, end: Buffer = none): boolean {
    return this.hasDatabase && covers(this.#readable, rangeOf({ key, range_end: end }));
  }

  writes(key: Buffer, end: Buffer = none): boolean {
    return covers(this.#writable, rangeOf({ key, range_end: end }));
  }
}

/** Whether the union of `ranges`, which are sorted by start, covers `wanted`. */
function covers(ranges: readonly KeyRange[], wanted: KeyRange | undefined): boolean {
  if (wanted === undefined) return true;
  let covered = wanted.from;
  for (const { from, to } of ranges) {
    if (from.compare(covered) > 0) return false;
    if (to === undefined) return true;
    if (to.compare(covered) > 0) covered = to;
    if (wanted.to !== undefined && covered.compare(wanted.to) >= 0) return true;
  }
  return false;
}

const none: Buffer = Buffer.alloc(0);

/** The permissions of an unauthenticated caller. */
export const noPermissions: KeyPermissions = new KeyPermissions("", [], []);
