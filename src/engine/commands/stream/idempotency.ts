import { StreamId } from "../../../base/stream-id.ts";
import {
  contentIid,
  type IdempotencyState,
  type IdempotentId,
  idempotencyRanges,
} from "../../../rdb/idempotency.ts";
import {
  stepsPerChange,
  stepsPerContentField,
  stepsPerHashedByte,
  stepsPerIdempotentId,
} from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import { setEvent } from "../../executor/events.ts";
import type { Execution } from "../../executor/execution.ts";
import { EntryWalk } from "../../structures/streams/entry-walk.ts";
import {
  addId,
  countIds,
  findEntryId,
  oldestAt,
  readIdempotency,
  removeAllIds,
  removeExpiredId,
  writeIdempotency,
} from "../../structures/streams/idempotent-ids.ts";
import { Stream } from "../../structures/streams/stream.ts";
import { readInteger } from "../shared/arguments.ts";
import { noSuchKey, reject, syntaxError } from "../shared/errors.ts";
import { openToWrite } from "../shared/lookup.ts";
import { type AddOptions, readId } from "./arguments.ts";
import { replyId } from "./reply.ts";

/** The commands that manage the idempotent IDs of XADD IDMP. */
export const idempotencyCommands: EngineCommands = {
  xcfgset: { run: xcfgset, since: 11, allocates: "elements", event: ["silent", "xcfgset"] },
  xidmprecord: { run: xidmprecord, since: 11, allocates: "elements", event: ["silent", "xidmprecord"] },
};

const opened = new Stream();
const walk = new EntryWalk();

/** A producer's name for an entry. */
type Name = Pick<IdempotentId, "producer" | "iid">;

/** Returns the producer and the idempotent ID of an XADD whose fields start at argument `first`. */
export function nameOfEntry(x: Execution, { producerAt, isIidDerived }: AddOptions, first: number): Name {
  const producer = argumentAt(x, producerAt);
  if (!isIidDerived) return { producer, iid: argumentAt(x, producerAt + 1) };
  const texts = Array.from({ length: x.args.count - first }, (_, i) => argumentAt(x, first + i));
  x.work += (texts.length / 2) * stepsPerContentField + (x.args.to - x.args.from) * stepsPerHashedByte;
  return { producer, iid: contentIid(texts) };
}

/** If an entry was already added under this name, counts the duplicate, replies with its ID and returns true. */
export function repliesToDuplicate(x: Execution, stream: Stream, name: Name): boolean {
  const state = readIdempotency(stream);
  const entryId = state && findLive(x, stream, state, name);
  if (state === undefined || entryId === undefined) return false;
  // No entry is added, so subscribers get no event.
  setEvent(x, "xidmprecord");
  stream.touch();
  writeIdempotency(stream, { ...state, duplicates: state.duplicates + 1 });
  stream.save(false);
  x.work += stepsPerIdempotentId / 2;
  replyId(x.out, entryId);
  return true;
}

/** Records the name of an entry, and counts it. */
export function recordName(x: Execution, stream: Stream, name: Name, entryId: StreamId): void {
  const state = stateOf(x, stream);
  stream.touch();
  writeIdempotency(stream, { ...state, added: state.added + 1 });
  restoreId(x, stream, { ...name, entryId }, state);
  stream.save(false);
}

/** Adds an ID to a stream that has been touched and has `state`. */
export function restoreId(x: Execution, stream: Stream, id: IdempotentId, state: IdempotencyState): void {
  addId(stream, id, state.idsMax);
  countId(x, id.producer.length + id.iid.length);
}

/**
 * Frees a few expired IDs of a stream that has been touched. A command frees more than it can add, so the memory of
 * producers that have stopped is returned.
 */
export function freeExpiredIds(x: Execution, stream: Stream): void {
  const state = readIdempotency(stream);
  if (state === undefined) return;
  const oldest = oldestOf(x, state);
  for (let left = freedPerCommand; left > 0; left--) {
    const bytes = removeExpiredId(stream, oldest);
    if (bytes === 0) break;
    countId(x, bytes);
  }
  stream.save(false);
}

const freedPerCommand = 4;

/** Returns the fields of XINFO STREAM. Older clients reject unknown ones, so a stream that has not used the feature has none. */
export function idempotencyFields(x: Execution, stream: Stream): readonly (readonly [string, number])[] {
  const state = readIdempotency(stream);
  if (state === undefined) return [];
  const { ids, producers } = countIds(stream, oldestOf(x, state));
  return [
    ["idmp-duration", state.seconds],
    ["idmp-maxsize", state.idsMax],
    ["pids-tracked", producers],
    ["iids-tracked", ids],
    ["iids-added", state.added],
    ["iids-duplicates", state.duplicates],
  ];
}

const options = [
  { word: "idmp-duration", field: "seconds", unit: "seconds" },
  { word: "idmp-maxsize", field: "idsMax", unit: "entries" },
] as const;

function xcfgset(x: Execution): void {
  const given = openExisting(x) ? readSettings(x) : undefined;
  if (given === undefined) return;
  const before = stateOf(x, opened);
  const state = { ...before, ...given };
  opened.touch();
  writeIdempotency(opened, state);
  if (state.seconds !== before.seconds || state.idsMax !== before.idsMax) removeAllIds(opened);
  opened.save(false);
  x.work += stepsPerIdempotentId;
  x.out.ok();
}

type Settings = Partial<Record<(typeof options)[number]["field"], number>>;

/** Reads the options of XCFGSET. Replies with an error and returns undefined on invalid input. */
function readSettings(x: Execution): Settings | undefined {
  const { args } = x;
  const given: Settings = {};
  for (let i = 2; i < args.count; i += 2) {
    const option = options.find(({ word }) => args.is(i, word));
    if (option === undefined || i + 1 === args.count) return reject(x, syntaxError);
    const [name, { min, max }] = [option.word.toUpperCase(), idempotencyRanges[option.field]];
    if (option.field in given) return reject(x, `ERR ${name} specified multiple times`);
    const value = readInteger(x, i + 1);
    if (value === undefined) return undefined;
    if (value < min || value > max)
      return reject(x, `ERR ${name} must be between ${min} and ${max} ${option.unit}`);
    given[option.field] = Number(value);
  }
  return args.count > 2 ? given : reject(x, "ERR At least one parameter must be specified");
}

/** XIDMPRECORD key pid iid stream-id: Redis writes it when it rewrites its AOF. */
function xidmprecord(x: Execution): void {
  const entryId = new StreamId();
  const name = { producer: argumentAt(x, 2), iid: argumentAt(x, 3) };
  if (!readId(x, 4, entryId)) return;
  if (name.producer.length === 0) x.out.error("ERR producer ID must be non-empty");
  else if (name.iid.length === 0) x.out.error("ERR idempotent ID must be non-empty");
  else if (openExisting(x)) recordExisting(x, name, entryId);
}

function recordExisting(x: Execution, name: Name, entryId: StreamId): void {
  const known = findLive(x, opened, stateOf(x, opened), name);
  if (!walk.find(opened, entryId)) x.out.error("ERR No such message in stream");
  else if (known !== undefined && known.compare(entryId) !== 0)
    x.out.error("ERR IID already exists for this producer with a different stream ID");
  else {
    if (known === undefined) recordName(x, opened, name, entryId);
    x.out.ok();
  }
}

/** Opens the stream at the first key. Replies with an error and returns false if there is none. */
function openExisting(x: Execution): boolean {
  if (!openToWrite(x, opened)) return false;
  if (!opened.exists) x.out.error(noSuchKey);
  return opened.exists;
}

/** Returns the state of a stream, or the cluster's defaults if it has none yet. */
function stateOf(x: Execution, stream: Stream): IdempotencyState {
  const { streamIdmpSeconds: seconds, streamIdmpIds: idsMax } = x.state.settings.encodingSizes;
  return readIdempotency(stream) ?? { seconds, idsMax, added: 0, duplicates: 0 };
}

function findLive(x: Execution, stream: Stream, state: IdempotencyState, name: Name): StreamId | undefined {
  x.work += stepsPerChange + 2 * (name.producer.length + name.iid.length);
  const entryId = findEntryId(stream, name.producer, name.iid);
  return entryId !== undefined && entryId.compare(oldestOf(x, state)) >= 0 ? entryId : undefined;
}

function oldestOf(x: Execution, state: IdempotencyState): StreamId {
  return oldestAt(state, x.now + x.state.wallAheadMs);
}

/** Counts the work of adding or removing an ID. Its bytes are copied into the key of every search. */
function countId(x: Execution, bytes: number): void {
  x.work += stepsPerIdempotentId + 16 * bytes;
}

function argumentAt({ args }: Execution, index: number): Buffer {
  return args.bytes.subarray(args.start[index]!, args.end[index]!);
}
