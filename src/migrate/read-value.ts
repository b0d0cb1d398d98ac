import { KvorumError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import { type Reply, ReplyError } from "../protocol/reply.ts";
import { filterType } from "../rdb/bloom/filter.ts";
import { decodeDump, dialectOfDump } from "../rdb/dump.ts";
import { documentType } from "../rdb/module.ts";
import { type ValueSink, valueTypes } from "../rdb/value.ts";
import { isUnsupported, type SendCommand } from "./cluster-keys.ts";
import { documentIn, giveDocument, isDocument, readDocument } from "./documents.ts";
import { readFilterInChunks } from "./filters.ts";
import { isTooLarge, PageSize, valid } from "./pages.ts";
import { readStreamInPages } from "./stream-pages.ts";

/** The placeholder used instead of a DUMP payload for a value that must be read in pages. */
export const tooLarge: ReplyError = new ReplyError("TOO_LARGE");

/**
 * Decodes a DUMP payload into `sink`. If the value is too large for DUMP or the payload has an unknown
 * version, reads the value in pages instead. A JSON document without a readable payload is read with JSON.GET.
 */
export async function readValue(
  dump: Reply,
  ask: SendCommand,
  key: Buffer,
  sink: ValueSink,
  onPage: () => Promise<void> = async () => {},
): Promise<void> {
  if (isModuleDump(dump) || (dump instanceof ReplyError && !isTooLarge(dump))) {
    const text = Buffer.isBuffer(dump) ? documentIn(dump) : undefined;
    if (text !== undefined) return giveDocument(text, sink);
    if (await isDocument(ask, key)) return readDocument(ask, key, sink);
  }
  if (Buffer.isBuffer(dump) && isKnown(dump)) decodeDump(dump, 0, dump.length, sink);
  else if (Buffer.isBuffer(dump) || isTooLarge(dump)) await readInParts(ask, key, sink, onPage);
  else if (dump instanceof ReplyError) throw new KvorumError("ERR", dump.message);
}

/** Whether a DUMP reply holds the value of a module, such as a JSON document. */
export function isModuleDump(dump: Reply): boolean {
  return Buffer.isBuffer(dump) && dump[0] === valueTypes.module;
}

/**
 * Whether kvorum can decode a DUMP payload. Newer Redis releases and compatible servers may use later RDB
 * versions.
 */
function isKnown(dump: Buffer): boolean {
  return dialectOfDump(dump, dump.length) !== undefined;
}

async function readInParts(
  ask: SendCommand,
  key: Buffer,
  sink: ValueSink,
  onPage: () => Promise<void>,
): Promise<void> {
  const type = String(valid(await ask(["TYPE", key])));
  if (type === "string") await readString(ask, key, sink);
  else if (type === "list") await readList(ask, key, sink, onPage);
  else if (type === "set" || type === "hash" || type === "zset")
    await readByCursor(type, ask, key, sink, onPage);
  else if (type === "stream" && sink.stream !== undefined)
    await readStreamInPages(ask, key, sink.stream(), onPage);
  else if (type === documentType) await readDocument(ask, key, sink);
  else if (type === filterType) await readFilterInChunks(ask, key, sink);
  else if (type !== "none") sink.unknown(`a value of the type ${type}`);
}

async function readString(ask: SendCommand, key: Buffer, sink: ValueSink): Promise<void> {
  const { stringBytesMax } = limits;
  const length = Number(await ask(["STRLEN", key]));
  if (length > stringBytesMax) return sink.unknown(`a string of more than ${stringBytesMax} bytes`);
  const whole = length > limits.valueBytesMax ? tooLarge : await ask(["GET", key]);
  const text = isTooLarge(whole) ? await readRanges(ask, key, length) : valid(whole);
  if (!Buffer.isBuffer(text)) return;
  sink.begin("string", 1, false);
  sink.item(text, 0, text.length);
  sink.end();
}

/** Reads a string in pages. Returns null if it is deleted before the first one. */
async function readRanges(ask: SendCommand, key: Buffer, length: number): Promise<Buffer | null> {
  const text = Buffer.alloc(length);
  let at = 0;
  while (at < length) {
    const page = valid(await ask(["GETRANGE", key, at, at + rangeBytes - 1])) as Buffer;
    if (page.length === 0) break;
    at += page.copy(text, at);
  }
  return at === 0 ? null : text.subarray(0, at);
}

const rangeBytes = 1_048_576; // 1 MiB

/**
 * Reads a list in pages by index. Elements may be skipped or repeated if a client shifts them between two
 * pages.
 */
async function readList(
  ask: SendCommand,
  key: Buffer,
  sink: ValueSink,
  onPage: () => Promise<void>,
): Promise<void> {
  sink.begin("list", -1, false);
  const size = new PageSize();
  for (let from = 0; ;) {
    const texts = textsOf(await size.read((elements) => ask(["LRANGE", key, from, from + elements - 1])));
    if (texts.length === 0) break;
    from += texts.length;
    size.learn(texts.length, texts);
    for (const text of texts) sink.item(text, 0, text.length);
    await onPage();
  }
  sink.end();
}

async function readByCursor(
  type: "set" | "hash" | "zset",
  ask: SendCommand,
  key: Buffer,
  sink: ValueSink,
  onPage: () => Promise<void>,
): Promise<void> {
  sink.begin(type, -1, type === "hash");
  const size = new PageSize();
  let cursor = "0";
  do {
    const [next, page] = (await size.read((elements) =>
      ask([scans[type], key, cursor, "COUNT", elements]),
    )) as [Buffer, Reply];
    const texts = textsOf(page);
    if (texts.length > 0) size.learn(texts.length, texts);
    if (type === "set") for (const text of texts) sink.item(text, 0, text.length);
    else if (type === "zset")
      for (let i = 0; i < texts.length; i += 2)
        sink.member(texts[i]!, 0, texts[i]!.length, scoreOf(texts[i + 1]!));
    else if (texts.length > 0) await giveFields(ask, key, texts, sink);
    await onPage();
    cursor = String(next);
  } while (cursor !== "0");
  sink.end();
}

const scans = { set: "SSCAN", hash: "HSCAN", zset: "ZSCAN" } as const;

/**
 * Passes hash fields and values to the sink, with their expiry times if the server supports them (Redis 7.4
 * and later).
 */
async function giveFields(
  ask: SendCommand,
  key: Buffer,
  texts: readonly Buffer[],
  sink: ValueSink,
): Promise<void> {
  const fields = texts.filter((_, i) => i % 2 === 0);
  const deadlines = await ask(["HPEXPIRETIME", key, "FIELDS", fields.length, ...fields]);
  if (deadlines instanceof ReplyError && !isUnsupported(deadlines))
    throw new KvorumError("ERR", `the TTLs of hash fields cannot be read: ${deadlines.message}`);
  for (const [i, field] of fields.entries()) {
    const value = texts[i * 2 + 1]!;
    const deadline = Array.isArray(deadlines) ? Number(deadlines[i]) : 0;
    // The field has expired or was deleted since HSCAN returned it.
    if (deadline === -2) continue;
    sink.field(field, 0, field.length);
    sink.value(value, 0, value.length, Math.max(0, deadline));
  }
}

/** Flattens an array reply into Buffers. RESP3 may nest pairs and return scores as numbers. */
function textsOf(reply: Reply): Buffer[] {
  if (!Array.isArray(valid(reply))) return [];
  return (reply as readonly Reply[])
    .flat()
    .map((item) => (Buffer.isBuffer(item) ? item : Buffer.from(String(item))));
}

function scoreOf(text: Buffer): number {
  const score = String(text).toLowerCase();
  return /^[+-]?inf/.test(score) ? (score.startsWith("-") ? -Infinity : Infinity) : Number(score);
}
