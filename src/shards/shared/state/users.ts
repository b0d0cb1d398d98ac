import { KvorumError } from "../../../base/errors.ts";
import { aclFileRows } from "../../../engine/state/stored-settings.ts";
import type { ShardParts } from "../../parts.ts";
import { hashOf, type Item, type SharedKind, type Side } from "./kind.ts";

/**
 * The users. They are changed only in shard 0, and copied from there.
 *
 * An older copy never replaces a newer one: a leader reads its shard's fingerprint, then the users of shard 0, and
 * stores them only if the fingerprint is unchanged. Every copy sets a new random one. Versions are not compared,
 * so shard 0 also wins after a restore from backups of different times.
 */
export class UsersKind implements SharedKind {
  readonly #parts: ShardParts;
  /** The digest, and the value of the users' change counter when it was computed. */
  #cached = { changes: -1, digest: "" };

  constructor(parts: ShardParts) {
    this.#parts = parts;
  }

  get digest(): string {
    const { changes } = this.#parts.server.replica.store.users;
    if (changes !== this.#cached.changes) this.#cached = { changes, digest: hashOf(this.read()) };
    return this.#cached.digest;
  }

  read(): readonly Item[] {
    return this.#parts.server.replica.store.users.all();
  }

  async reconcile(here: Side, home: Side): Promise<void> {
    const { own, server, random } = this.#parts;
    const byName = (items: readonly Item[]): Map<string, string> =>
      new Map(items.map(([name, rules]) => [name, rules]));
    // This read only catches up. The users and their fingerprint must be read in one step.
    await here.read("users");
    const expected = server.replica.store.settings.get(aclFileRows.fingerprint)?.value ?? "";
    const present = byName(this.read());
    const wanted = byName(await home.read("users"));
    const changes = [
      ...[...present.keys()].filter((name) => !wanted.has(name)).map((name) => [name, ""]),
      ...[...wanted].filter(([name, rules]) => present.get(name) !== rules),
    ];
    // The entry is written even without changes, to invalidate a copy that an earlier leader may have in transit.
    const fingerprint = random.bytes(16).toString("hex");
    const args = ["KVORUM", "LOADUSERS", expected, fingerprint, "shard 0", "", ...changes.flat()];
    if ((await here.write(args)) !== 1)
      throw new KvorumError("BUSY", `another member of shard ${own.number} is copying the users`);
    server.access.enforce();
  }
}
