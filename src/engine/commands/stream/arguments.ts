import { StreamId } from "../../../base/stream-id.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import type { Execution } from "../../executor/execution.ts";
import { type References, references, type Trim } from "../../structures/streams/trim.ts";
import { readInteger } from "../shared/arguments.ts";

const invalidId = "ERR Invalid stream ID specified as stream command argument";

/**
 * Reads an argument as a stream entry ID. If it has no sequence part, the sequence is 0. Replies with an
 * error and returns false if the ID is invalid.
 */
export function readId(x: Execution, index: number, into: StreamId): boolean {
  const { bytes, start, end } = x.args;
  if (into.parse(bytes, start[index]!, end[index]!, 0)) return true;
  x.out.error(invalidId);
  return false;
}

/**
 * Parses the arguments [from, to) as entry IDs. Replies with an error and returns undefined on invalid input.
 */
export function readIds(x: Execution, from: number, to: number = x.args.count): StreamId[] | undefined {
  const ids: StreamId[] = [];
  for (let i = from; i < to; i++) {
    const id = new StreamId();
    if (!readId(x, i, id)) return undefined;
    ids.push(id);
  }
  return ids;
}

/**
 * Reads one end of a range: an id, `-` or `+` for the lowest or highest id, or `(` and an id for an exclusive
 * end. Replies with an error and returns false if it is invalid.
 */
export function readEnd(x: Execution, index: number, into: StreamId, end: "start" | "end"): boolean {
  const { bytes, start, end: ends } = x.args;
  const [from, to] = [start[index]!, ends[index]!];
  const missing = end === "start" ? 0 : -1;
  if (to - from === 1 && (bytes[from] === minus || bytes[from] === plus)) {
    into.fill(bytes[from] === minus ? 0 : -1);
    return true;
  }
  const isOpen = to - from > 1 && bytes[from] === bracket;
  if (!into.parse(bytes, isOpen ? from + 1 : from, to, missing)) {
    x.out.error(invalidId);
    return false;
  }
  if (!isOpen || (end === "start" ? into.forward() : into.back())) return true;
  x.out.error(`ERR invalid ${end} ID for the interval`);
  return false;
}

const minus = 45;
const plus = 43;
const bracket = 40;

/** The id and options of XADD. */
export interface AddOptions {
  readonly id: StreamId;
  /** Which part of the id the server generates: all of it, the sequence, or nothing. */
  open: "id" | "sequence" | "nothing";
  /** Whether NOMKSTREAM was given, so that a missing stream is not created. */
  mustExist: boolean;
  /** The index of the producer in IDMP or IDMPAUTO; 0 without these options. */
  producerAt: number;
  /** Whether the idempotent ID is derived from the fields (IDMPAUTO). Otherwise it follows the producer. */
  isIidDerived: boolean;
}

/** Whether XADD has the option IDMP or IDMPAUTO. */
export function hasIdempotencyOption(args: Arguments): boolean {
  for (let i = 2; i < args.count; i++) {
    if (isIdempotencyOption(args, i)) return true;
    if (args.is(i, "limit")) i++;
    else if (args.is(i, "maxlen") || args.is(i, "minid")) i += hasMark(args, i) ? 2 : 1;
    else if (!args.is(i, "nomkstream") && !references.some((word) => args.is(i, word))) return false;
  }
  return false;
}

function isIdempotencyOption(args: Arguments, i: number): boolean {
  return (args.is(i, "idmp") && i + 2 < args.count) || (args.is(i, "idmpauto") && i + 1 < args.count);
}

/** Whether the MAXLEN or MINID at `index` is followed by `~` or `=`. */
function hasMark(args: Arguments, index: number): boolean {
  return index + 2 < args.count && (args.is(index + 1, "~") || args.is(index + 1, "="));
}

/** Reads the options of XTRIM. Replies with an error and returns false on invalid input. */
export function readTrim(x: Execution, trim: Trim): boolean {
  return readOptions(x, trim, undefined) > 0;
}

/** Reads options and id of XADD. Returns the index after the id, or 0 after replying with an error. */
export function readAddOptions(x: Execution, trim: Trim, addition: AddOptions): number {
  addition.open = "nothing";
  addition.mustExist = false;
  addition.producerAt = 0;
  return readOptions(x, trim, addition);
}

/**
 * Reads the options of XTRIM, or with `addition` those of XADD. Returns the index after them, or 0 after
 * replying with an error.
 */
function readOptions(x: Execution, trim: Trim, addition: AddOptions | undefined): number {
  const { args } = x;
  trim.by = "nothing";
  trim.isApproximate = false;
  trim.limit = 0;
  trim.references = "keepref";
  let hasLimit = false;
  let hasReferences = false;
  let i = 2;
  for (; i < args.count; i++) {
    const hasNext = i + 1 < args.count;
    if (addition !== undefined && args.is(i, "*")) {
      addition.open = "id";
      break;
    }
    const found: References | undefined = hasReferences
      ? undefined
      : references.find((word) => args.is(i, word));
    if (found !== undefined) {
      trim.references = found;
      hasReferences = true;
    } else if (hasNext && (args.is(i, "maxlen") || args.is(i, "minid"))) {
      i = readBound(x, i, trim);
      if (i === 0) return 0;
    } else if (hasNext && args.is(i, "limit")) {
      const limit = readInteger(x, ++i);
      if (limit === undefined) return 0;
      if (limit < 0) return refuse(x, "The LIMIT argument must be >= 0.");
      trim.limit = Number(limit);
      hasLimit = true;
    } else if (addition === undefined) return refuse(x, "syntax error");
    else if (args.is(i, "nomkstream")) addition.mustExist = true;
    else {
      const end = readProducerOrId(x, i, addition);
      if (end === 0) return 0;
      if (end === i) break;
      i = end;
    }
  }
  return checkTrim(x, trim, hasLimit, addition !== undefined) ? i + 1 : 0;
}

/**
 * Reads IDMP or IDMPAUTO, or else the ID of the new entry. Returns the index of the last argument that it has read, or 0
 * after replying with an error.
 */
function readProducerOrId(x: Execution, index: number, addition: AddOptions): number {
  const { args } = x;
  if (!x.state.rules.idempotentEntries || !isIdempotencyOption(args, index)) {
    if (!readNewId(x, index, addition)) return 0;
    if (addition.producerAt === 0) return index;
    return refuse(x, "syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs");
  }
  if (addition.producerAt !== 0) return refuse(x, "syntax error, IDMP/IDMPAUTO specified multiple times");
  const isDerived = args.is(index, "idmpauto");
  if (args.lengthOf(index + 1) === 0)
    return refuse(x, `syntax error, ${isDerived ? "IDMPAUTO" : "IDMP"} requires a non-empty producer ID`);
  if (!isDerived && args.lengthOf(index + 2) === 0)
    return refuse(x, "syntax error, IDMP requires a non-empty idempotent ID");
  addition.producerAt = index + 1;
  addition.isIidDerived = isDerived;
  return index + (isDerived ? 1 : 2);
}

/**
 * Parses `<MAXLEN | MINID> [= | ~] threshold`. Returns the index of the threshold, or 0 after replying with
 * an error.
 */
function readBound(x: Execution, index: number, trim: Trim): number {
  const { args } = x;
  if (trim.by !== "nothing")
    return refuse(x, "syntax error, MAXLEN and MINID options at the same time are not compatible");
  const isMark = hasMark(args, index);
  const at = index + (isMark ? 2 : 1);
  trim.isApproximate = isMark && args.is(index + 1, "~");
  if (args.is(index, "minid")) {
    trim.by = "id";
    return readId(x, at, trim.id) ? at : 0;
  }
  trim.by = "length";
  const length = readInteger(x, at);
  if (length === undefined) return 0;
  if (length < 0) return refuse(x, "The MAXLEN argument must be >= 0.");
  trim.length = Number(length);
  return at;
}

/** Reads the id of a new entry, which may be `ms-*`. */
function readNewId(x: Execution, index: number, addition: AddOptions): boolean {
  const { bytes, start, end } = x.args;
  const [from, to] = [start[index]!, end[index]!];
  const isOpen = bytes[to - 1] === star && bytes[to - 2] === minus && to - from > 2;
  if (!isOpen) return readId(x, index, addition.id);
  addition.open = "sequence";
  // The part before `-*` must be a plain timestamp, without another dash.
  if (bytes.indexOf(minus, from) === to - 2 && addition.id.parse(bytes, from, to - 2, 0)) return true;
  x.out.error(invalidId);
  return false;
}

const star = 42;

/** Checks options that depend on each other. Replies with an error and returns false on invalid input. */
function checkTrim(x: Execution, trim: Trim, hasLimit: boolean, isAddition: boolean): boolean {
  if (trim.by === "nothing") {
    if (trim.limit !== 0)
      refuse(x, "syntax error, LIMIT cannot be used without specifying a trimming strategy");
    else if (!isAddition) refuse(x, "syntax error, XTRIM must be called with a trimming strategy");
    else if (hasLimit) refuse(x, limitWithoutTilde);
    else return true;
    return false;
  }
  if (hasLimit && !trim.isApproximate) {
    refuse(x, limitWithoutTilde);
    return false;
  }
  if (!hasLimit && trim.isApproximate)
    trim.limit = defaultTrimBlocks * x.state.settings.encodingSizes.streamNodeEntries;
  return true;
}

const limitWithoutTilde = "syntax error, LIMIT cannot be used without the special ~ option";
/** The default LIMIT of approximate trimming (`~`), in full blocks. */
const defaultTrimBlocks = 100;

function refuse({ out }: Execution, problem: string): 0 {
  out.error(`ERR ${problem}`);
  return 0;
}
