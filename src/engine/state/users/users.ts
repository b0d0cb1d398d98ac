import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { Span } from "../../storage/trees/item.ts";
import { SessionOwners } from "../sessions/owners.ts";
import { RowKey } from "../tables/row-key.ts";
import { Rows, type Tables, tables } from "../tables/tables.ts";
import { LeasedKeys } from "./leased-keys.ts";
import type { AclState, Denial } from "./permissions.ts";
import { type User, userOf } from "./user.ts";

/** An ACL denial by the engine: of a command that a script called, or of one after KVORUM FOR. */
export interface EngineDenial {
  readonly reason: Denial["reason"];
  readonly context: "toplevel" | "multi" | "lua";
  /** The command, the database, the key or the channel, as latin1 text. */
  readonly object: string;
  readonly user: string;
  /**
   * The reply writer of the client that sent the request. Other members also execute it, but there the
   * writer belongs to no client.
   */
  readonly out: ReplyWriter;
}

/**
 * The ACL users of the cluster by name, with their rules as text (user-rules.ts). They are replicated state,
 * so a user created on one member exists on all and survives restarts. The user "default" is stored only
 * after it was changed.
 */
export class Users implements AclState {
  /** Incremented whenever users may have changed, so that the server knows when to reload them. */
  changes = 0;
  /** The number of those changes that log entries have made, as opposed to reloads. Local to this member. */
  writes = 0;
  /** Called when the engine denies access. Local to this member. */
  onDenied: (denied: EngineDenial) => void = () => {};
  /**
   * Caches, by user name, the compiled permissions of users who have run scripts. It is valid while `changes`
   * equals `#compiledAt` and the engine version equals `#compiledVersion`.
   */
  readonly #compiled: Map<string, User> = new Map();
  #compiledAt = 0;
  #compiledVersion = 0;
  readonly #tables: Tables;
  readonly #rows: Rows;
  readonly leasedKeys: LeasedKeys;
  readonly settings: AclState["settings"];
  readonly sessionOwners: SessionOwners;

  constructor(store: Tables, settings: AclState["settings"]) {
    this.settings = settings;
    this.#tables = store;
    this.#rows = new Rows(store);
    this.leasedKeys = new LeasedKeys(store);
    this.sessionOwners = new SessionOwners(store);
  }

  /**
   * Returns the ACL rules of a user, or undefined if there is no such user. Names and rules are latin1 text.
   */
  find(name: string): string | undefined {
    if (!this.#rows.seek(tables.users, keyOf(name))) return undefined;
    return textOf(this.#rows.readValue(found));
  }

  /** The compiled permissions of a user under an engine version. A deleted user has none. */
  permissionsOf(name: string, version: number): User {
    if (this.#compiledAt !== this.changes || this.#compiledVersion !== version) this.#compiled.clear();
    this.#compiledAt = this.changes;
    this.#compiledVersion = version;
    const ready = this.#compiled.get(name);
    if (ready !== undefined) return ready;
    const rules = this.find(name) ?? (name === defaultUser ? defaultRules : undefined);
    const user = userOf(name, rules ?? "", this, version);
    if (rules !== undefined) this.#compiled.set(name, user);
    return user;
  }

  /** All users in the order of their names. */
  all(): (readonly [name: string, rules: string])[] {
    const rows = this.#rows;
    const users: (readonly [string, string])[] = [];
    for (rows.seek(tables.users, row.clear()); rows.isAt(tables.users); rows.next())
      users.push([textOf(rows.readKey(found)), textOf(rows.readValue(found))]);
    return users;
  }

  recordWrite(): void {
    this.changes++;
    this.writes++;
  }

  set(name: string, rules: string): void {
    const bytes = Buffer.from(rules, "latin1");
    this.#tables.set(tables.users, keyOf(name), value.set(bytes, 0, bytes.length));
    this.recordWrite();
  }

  remove(name: string): boolean {
    this.recordWrite();
    return this.#tables.delete(tables.users, keyOf(name));
  }
}

export const defaultUser = "default";
/**
 * The name prefix under which an etcd role is stored among the users. It is a space, which real user names
 * cannot contain. A role has no password and no ACL permissions of its own.
 */
export const roleMark = " ";
/** The rules of the user "default" until they are changed: everything is allowed. */
export const defaultRules = "on nopass ~* &* +@all";

function keyOf(name: string): Span {
  const bytes = Buffer.from(name, "latin1");
  return row.clear().rest(bytes, 0, bytes.length);
}

function textOf({ bytes, from, to }: Span): string {
  return bytes.toString("latin1", from, to);
}

const row: RowKey = new RowKey();
const found: Span = new Span();
const value: Span = new Span();
