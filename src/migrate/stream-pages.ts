import { KvorumError } from "../base/errors.ts";
import type { Int64 } from "../base/int64.ts";
import { StreamId } from "../base/stream-id.ts";
import { systemClock } from "../platform/clock.ts";
import { type Reply, ReplyError } from "../protocol/reply.ts";
import type { ConsumerValue, GroupValue, PendingValue, StreamSink, StreamState } from "../rdb/value.ts";
import type { SendCommand } from "./cluster-keys.ts";
import { PageSize, type ReplyFields, replyFieldsOf, valid } from "./pages.ts";

/**
 * Reads a stream in pages: first the consumer groups, then the entries up to the last ID at that time. With
 * this order, active consumers may see some entries redelivered in the copy, but never miss one.
 */
export async function readStreamInPages(
  ask: SendCommand,
  key: Buffer,
  sink: StreamSink,
  onPage: () => Promise<void>,
): Promise<void> {
  const state = await readStreamState(ask, key);
  const { lastId, added } = state;
  let length = 0;
  for await (const page of pagesUpTo(lastId, (from, count) =>
    ask(["XRANGE", key, from, String(lastId), "COUNT", count]),
  )) {
    for (const [id, texts] of page) sink.entry({ id: idOf(id), texts: texts as Buffer[] });
    length += page.length;
    await onPage();
  }
  // If the stream is deleted, paging simply ends. Detect that with XINFO, which then returns an error or
  // describes a new stream.
  const after = replyFieldsOf(await ask(["XINFO", "STREAM", key]));
  if (Number(after["entries-added"]) < added)
    throw new KvorumError(
      "ERR",
      "the stream was deleted and recreated while it was read: run the command again",
    );
  sink.end({ ...state, added: added < 0 ? length : added });
}

/** Reads a stream's consumer groups, and then its IDs. `added` is -1 if the server does not report it. */
export async function readStreamState(ask: SendCommand, key: Buffer): Promise<StreamState> {
  const groups: GroupValue[] = [];
  for (const info of listOf(await ask(["XINFO", "GROUPS", key]))) {
    let isGone = false;
    const askGroup: SendCommand = async (words) => {
      const reply = await ask(words);
      isGone ||= reply instanceof ReplyError && reply.code === "NOGROUP";
      return isGone ? [] : reply;
    };
    const group = await readGroup(askGroup, key, replyFieldsOf(info));
    if (!isGone) groups.push(group);
  }
  const info = replyFieldsOf(await ask(["XINFO", "STREAM", key]));
  const lastId = idOf(info["last-generated-id"]);
  // Redis before 7.0 reports neither `entries-added` nor `max-deleted-entry-id`.
  const added = (info["entries-added"] ?? -1) as number | bigint;
  const state = { lastId, deletedId: idOf(info["max-deleted-entry-id"]), added, groups };
  if (info["idmp-duration"] === undefined) return state;
  const idempotency = {
    seconds: Number(info["idmp-duration"]),
    idsMax: Number(info["idmp-maxsize"]),
    added: Number(info["iids-added"]),
    duplicates: Number(info["iids-duplicates"]),
    ids: [],
  };
  return { ...state, idempotency, lacksIdempotentIds: Number(info["iids-tracked"]) > 0 };
}

/**
 * Returns the DUMP payload of a large stream that has idempotent IDs, which cannot be read in pages. Returns undefined
 * for any other value, and if the stream is too large for that.
 */
export async function dumpIfIdempotent(ask: SendCommand, key: Buffer): Promise<Buffer | undefined> {
  if (String(await ask(["TYPE", key])) !== "stream" || (await infoField(ask, key, "iids-tracked")) === 0)
    return undefined;
  const dump = Number(await ask(["MEMORY", "USAGE", key])) <= dumpedBytesMax && (await ask(["DUMP", key]));
  return Buffer.isBuffer(dump) ? dump : undefined;
}

/** DUMP of a stream of this size pauses the source for about a second. */
const dumpedBytesMax = 268_435_456; // 256 MiB

/** Returns a number of XINFO STREAM, or 0 if the server does not report it. */
export async function infoField(ask: SendCommand, key: Buffer, name: string): Promise<number> {
  const reply = await ask(["XINFO", "STREAM", key]);
  return reply instanceof ReplyError ? 0 : Number(replyFieldsOf(reply)[name] ?? 0);
}

async function readGroup(ask: SendCommand, key: Buffer, info: ReplyFields): Promise<GroupValue> {
  const name = info.name as Buffer;
  const lastId = idOf(info["last-delivered-id"]);
  const consumers = new Map<string, ConsumerValue>();
  const add = (consumer: Buffer, idleMs: number, inactiveMs: number): ConsumerValue => {
    const nowMs = systemClock.wallMs();
    const value = {
      name: consumer,
      seenAt: nowMs - idleMs,
      activeAt: inactiveMs < 0 ? -1 : nowMs - inactiveMs,
      pending: [],
    };
    consumers.set(consumer.toString("latin1"), value);
    return value;
  };
  for (const each of listOf(await ask(["XINFO", "CONSUMERS", key, name]))) {
    const { name: consumer, idle, inactive = idle } = replyFieldsOf(each);
    add(consumer as Buffer, Number(idle), Number(inactive));
  }
  const released: PendingValue[] = [];
  // Fix the upper bound first, or active consumers could keep adding pages forever.
  const greatest = idOf(listOf(await ask(["XPENDING", key, name]))[2]);
  for await (const page of pagesUpTo(greatest, (from, count) =>
    ask(["XPENDING", key, name, from, String(greatest), count]),
  )) {
    const nowMs = systemClock.wallMs();
    for (const [id, owner, idleMs, deliveries] of page as readonly [Buffer, Buffer, number, Int64][]) {
      // An entry that XNACK has released has no owner, and the idle time -1.
      if (idleMs < 0) {
        released.push({ id: idOf(id), deliveredAt: 0, deliveries });
        continue;
      }
      const consumer = consumers.get(owner.toString("latin1")) ?? add(owner, 0, 0);
      consumer.pending.push({ id: idOf(id), deliveredAt: nowMs - idleMs, deliveries });
    }
  }
  return {
    name,
    lastId,
    read: (info["entries-read"] ?? -1) as number | bigint,
    consumers: [...consumers.values()],
    released,
  };
}

/** Pages through rows that start with a stream ID, in ID order up to `lastId`. */
async function* pagesUpTo(
  lastId: StreamId,
  read: (from: string, count: number) => Promise<Reply>,
): AsyncGenerator<readonly (readonly Reply[])[], void, undefined> {
  const size = new PageSize();
  for (let from = new StreamId(); from.compare(lastId) <= 0;) {
    const page = (await size.read((count) => read(String(from), count))) as readonly (readonly Reply[])[];
    if (page.length === 0) return;
    yield page;
    from = idOf(page.at(-1)![0]);
    if (!from.forward()) return;
    size.learn(page.length, page.flat(2).filter(Buffer.isBuffer));
  }
}

function listOf(reply: Reply): readonly Reply[] {
  return valid(reply) as readonly Reply[];
}

/** Parses a stream ID. A missing ID is treated as 0-0. */
function idOf(text: Reply | undefined): StreamId {
  const id = new StreamId();
  if (Buffer.isBuffer(text)) id.parse(text, 0, text.length, 0);
  return id;
}
