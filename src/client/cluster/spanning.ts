import {
  type KeyedReply,
  mergeByKeys,
  mergeReplies,
  type ReplyForm,
} from "../../protocol/commands/merge-replies.ts";
import {
  argumentsAfterKeys,
  maySpread,
  type Sharding,
  shardScopeOf,
} from "../../protocol/commands/sharding.ts";
import { slotCount } from "../../protocol/key-slot.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { list, whole } from "../api/commands.ts";
import { KvClientError } from "../errors.ts";
import { definitionOf, lower } from "../operations/definitions.ts";
import type { Operation } from "../operations/operation.ts";
import type { ClientNode } from "./node.ts";
import type { ClientShard, ClientShards } from "./shards.ts";
import { homeSlot, slotOfKey } from "./slots.ts";

/** The reply to a part of a command, and the node that sent it. */
export interface PartReply {
  readonly reply: Reply;
  readonly node: ClientNode;
}

/** Executes one command in as many parts as necessary, and resolves with their combined reply. */
export type Span = (call: SpanningCall) => Promise<Reply>;

interface SpanningCall {
  readonly command: Pick<Operation, "words" | "kind" | "bulkForm">;
  readonly shards: ClientShards;
  /** Executes a part in the shard that owns `slot`. */
  readonly run: (words: readonly RequestArgument[], slot: number) => Promise<PartReply>;
  /** Updates the map with what `node`, which has answered for `slot`, knows now. */
  readonly verify: (node: ClientNode, slot: number) => Promise<void>;
  readonly random: () => number;
}

/** Returns how to execute a command that has no keys and concerns all shards; undefined for other commands. */
export function spanOfKeyless(words: readonly RequestArgument[], database: number): Span | undefined {
  const definition = definitionOf(words);
  if (definition === undefined || shardScopeOf(definition, database) !== "shards") return undefined;
  return definition.sharding.special === "cursor" ? scan : broadcast;
}

/**
 * Executes a command that concerns all shards for a user who may not read the map. Rejects if the node covers only
 * its own shard. That is checked again afterwards, because the client may have missed a split.
 */
export async function withoutMap({ command, shards, run, verify }: SpanningCall): Promise<Reply> {
  const name = lower(command.words[0]);
  const check = (): void => {
    if (shards.coverage === "partial" || (shards.redirects && shards.isSharded))
      throw new KvClientError(
        "NOPERM",
        `NOPERM '${name}' needs the map of shards: upgrade all members, or grant this user +kvorum|status`,
      );
  };
  check();
  const { reply, node } = await run(command.words, homeSlot);
  if (shardingOf(command).special !== "cursor" || String(list(reply)[0]) === "0")
    await verify(node, homeSlot);
  check();
  return reply;
}

/** Whether a command has several keys, and can be executed separately for each of them. */
export function isDivisible(words: readonly RequestArgument[]): boolean {
  const definition = words.length > 2 ? definitionOf(words) : undefined;
  return (
    definition !== undefined && maySpread(definition) && words.length - argumentsAfterKeys(definition) > 2
  );
}

function shardingOf({ words }: SpanningCall["command"]): Sharding {
  return definitionOf(words)!.sharding;
}

const decodedReplies: ReplyForm<Reply> = {
  isNull: (reply) => reply === null,
  isArray: Array.isArray,
  numberOf: whole,
  elementsOf: list,
  integer: (value) => value,
  array: (elements) => elements,
  concatenate: (arrays) => arrays.flatMap(list),
};

/** Executes MGET, DEL or a similar command with one part for each shard that has some of its keys. */
export async function byKeys(call: SpanningCall): Promise<Reply> {
  const [name, ...keys] = call.command.words;
  const tail = keys.splice(keys.length - argumentsAfterKeys(definitionOf(call.command.words)!));
  const replies: KeyedReply<Reply>[] = [];
  const slots = keys.map(slotOfKey);
  const runGroup = async (positions: readonly number[]): Promise<void> => {
    try {
      const words = [name!, ...positions.map((at) => keys[at]!), ...tail];
      const { reply } = await call.run(words, slots[positions[0]!]!);
      replies.push({ indexes: positions, reply });
    } catch (error) {
      if (!isCrossSlot(error)) throw error;
      await runGroups(await regrouped(positions, error));
    }
  };
  /** Divides keys that a split has separated since the client last fetched the map. */
  const regrouped = async (positions: readonly number[], error: KvClientError): Promise<number[][]> => {
    await call.shards.ownerOf(slots[positions[0]!]!).cluster.refresh();
    const groups = grouped(positions, (at) => groupOf(slots[at]!));
    const finest = groups.length > 1 ? groups : grouped(positions, (at) => slots[at]!);
    if (finest.length === 1) throw error;
    return finest;
  };
  // With `redirect moved`, the keys of a command must have the same slot, as in Redis Cluster.
  const groupOf = (slot: number): number =>
    call.shards.redirects && call.shards.isSharded ? slot : call.shards.ownerOf(slot).first;
  const runGroups = (groups: readonly number[][]): Promise<unknown> => settled(groups, runGroup);
  await runGroups(grouped([...keys.keys()], (at) => groupOf(slots[at]!)));
  return mergeByKeys(decodedReplies, shardingOf(call.command), replies);
}

/** Whether a command was rejected because its keys are in several shards, and no attempt can have been applied. */
function isCrossSlot(error: unknown): error is KvClientError {
  return error instanceof KvClientError && error.code === "CROSSSLOT" && error.applied === "no";
}

function grouped(positions: readonly number[], groupOf: (at: number) => number): number[][] {
  const groups = new Map<number, number[]>();
  for (const at of positions) {
    const group = groups.get(groupOf(at));
    if (group === undefined) groups.set(groupOf(at), [at]);
    else group.push(at);
  }
  return [...groups.values()];
}

/**
 * Executes a command in every shard. The map is verified afterwards, so a split adds the new shard. A read
 * is repeated in its parent, whose reply may have included the moved keys. A command on keys is also repeated in
 * the target of a merge, where it may have missed some.
 */
async function broadcast(call: SpanningCall): Promise<Reply> {
  const { command, shards } = call;
  const usesKeys = definitionOf(command.words)!.group !== "scripting";
  const done = new Map<ClientShard, { readonly reply: Reply; readonly end: number }>();
  const isPending = (shard: ClientShard): boolean => {
    const [covered, end] = [done.get(shard)?.end, endOf(shards, shard.first)];
    return covered === undefined || (command.kind === "read" ? covered !== end : usesKeys && covered < end);
  };
  for (let rest = shards.all; rest.length > 0; rest = shards.all.filter(isPending))
    await settled(rest, async (shard) => {
      const end = endOf(shards, shard.first);
      const { reply, node } = await call.run(command.words, shard.first);
      await call.verify(node, shard.first);
      done.set(shard, { reply, end });
    });
  const replies = shards.all.map((shard) => done.get(shard)!.reply);
  return mergeReplies(decodedReplies, shardingOf(command), replies, () =>
    Math.floor(call.random() * 2 ** 32),
  );
}

/** Returns the slot after the last one of the shard that owns `slot`. */
function endOf(shards: ClientShards, slot: number): number {
  return shards.after(shards.ownerOf(slot))?.first ?? slotCount;
}

/** A node's SCAN cursors are below this. The client adds the shard's first slot as a multiple of it. */
const cursorsPerShard = 2 ** 32;

/**
 * Executes one step of a SCAN that visits the shards in slot order. A split moves keys to a later shard, of which
 * the scan learns when it leaves the parent. A merge moves them to an earlier one, which is then scanned again.
 */
async function scan({ command, shards, run, verify }: SpanningCall): Promise<Reply> {
  const [name, given, ...options] = command.words;
  const cursor = Number(lower(given));
  if (!Number.isSafeInteger(cursor) || cursor < 0) return (await run(command.words, 0)).reply;
  const step = async (slot: number, from: number): Promise<Reply> => {
    const end = endOf(shards, slot);
    const { reply, node } = await run([name!, from, ...options], slot);
    const [own, keys] = list(reply);
    const isFinished = String(own) === "0";
    if (isFinished) await verify(node, slot);
    const { first } = shards.ownerOf(slot);
    if (first !== slot || endOf(shards, slot) > end) return step(first, 0);
    const next =
      (isFinished ? endOf(shards, slot) % slotCount : slot) * cursorsPerShard + Number(String(own));
    return [command.bulkForm === "bytes" ? Buffer.from(String(next)) : String(next), keys!];
  };
  return step(Math.floor(cursor / cursorsPerShard), cursor % cursorsPerShard);
}

/** The number of parts of one command in flight. It stays well below `limits.clientOperationsMax`. */
const partsAtOnce = 1_000;

/** Runs `part` for each item. If one fails, rejects after the others in flight have finished. */
async function settled<T>(items: readonly T[], part: (item: T) => Promise<void>): Promise<void> {
  for (let from = 0; from < items.length; from += partsAtOnce) {
    const results = await Promise.allSettled(items.slice(from, from + partsAtOnce).map(part));
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }
}
