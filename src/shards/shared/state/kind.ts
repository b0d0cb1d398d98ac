import { createHash } from "node:crypto";
import type { Reply } from "../../../protocol/reply.ts";
import type { CallArgument } from "../../../replica/caller.ts";

/** A user, setting or library, as latin1 text. Users have no change time. */
export type Item = readonly [name: string, value: string, changedAtMs?: number];

export type KindName = "users" | "settings" | "functions";

/** One of the two shards that are being reconciled. The methods reject with KvorumError. */
export interface Side {
  /** Returns `SharedKind.read`, with every change that was acknowledged before the call. */
  read(kind: KindName, name?: string): Promise<readonly Item[]>;
  /** Executes an internal command. */
  write(args: readonly CallArgument[]): Promise<Reply>;
}

/** A kind of state that all shards share. */
export interface SharedKind {
  /** A text that is equal in two shards if they agree; undefined if this shard's engine version cannot reconcile. */
  readonly digest: string | undefined;
  /** Returns all items as this member has applied them. Large values are replaced by a hash, unless `name` selects one. */
  read(name?: string): readonly Item[];
  /** Makes this shard and shard 0 agree. Rejects with KvorumError if they still differ. */
  reconcile(here: Side, home: Side): Promise<void>;
}

export type SharedKinds = Readonly<Record<KindName, SharedKind>>;

/** The version of an item in one shard. An absent item has the value "" and the time -1. */
interface Version {
  readonly side: Side;
  readonly value: string;
  readonly atMs: number;
}

export interface Comparison {
  readonly name: string;
  readonly newer: Version;
  readonly older: Version;
}

/** Pairs the items of two shards. If their times are equal, that of shard 0 counts as newer. */
export async function compare(kind: KindName, here: Side, home: Side): Promise<Comparison[]> {
  const versionsAt = async (side: Side): Promise<Map<string, Version>> =>
    new Map((await side.read(kind)).map(([name, value, atMs = 0]) => [name, { side, value, atMs }]));
  const [ofHere, ofHome] = await Promise.all([versionsAt(here), versionsAt(home)]);
  return [...new Set([...ofHome.keys(), ...ofHere.keys()])].map((name) => {
    const own = ofHere.get(name) ?? { side: here, value: "", atMs: -1 };
    const other = ofHome.get(name) ?? { side: home, value: "", atMs: -1 };
    return own.atMs > other.atMs ? { name, newer: own, older: other } : { name, newer: other, older: own };
  });
}

export function hashOf(value: unknown): string {
  return createHash("sha256").update(JSON.stringify(value)).digest("hex");
}
