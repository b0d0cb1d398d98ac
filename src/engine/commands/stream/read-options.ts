import type { Execution } from "../../executor/execution.ts";
import { readInteger } from "../shared/arguments.ts";
import { reject, rejectSyntax } from "../shared/errors.ts";

/** The options of XREAD and XREADGROUP. */
export interface ReadOptions {
  /** COUNT: the maximum number of entries per stream, or 0 for no limit. */
  most: number;
  /** How long to block in ms if there are no entries: 0 is forever, -1 is not at all. */
  blockMs: number;
  /**
   * The argument index of the first stream key. `keys` is the number of keys, which are followed by as many
   * IDs.
   */
  firstKey: number;
  keys: number;
  /** The argument index of the group name, or 0 without GROUP. The consumer name follows it. */
  group: number;
  /** Whether NOACK was given, so that delivered entries count as acknowledged immediately. */
  isAcknowledged: boolean;
  /** CLAIM: the idle time in ms after which pending entries are claimed, or -1 without that option. */
  minIdle: number;
}

/** Reads the arguments before the ids. Replies with an error and returns undefined if they are invalid. */
export function readReadOptions(x: Execution): Readonly<ReadOptions> | undefined {
  const { args } = x;
  const isOfGroup = x.command.name === "xreadgroup";
  const options: ReadOptions = {
    most: 0,
    blockMs: -1,
    firstKey: 0,
    keys: 0,
    group: 0,
    isAcknowledged: false,
    minIdle: -1,
  };
  for (let i = 1; i < args.count && options.firstKey === 0; i++) {
    const left = args.count - i - 1;
    if (left > 0 && args.is(i, "block")) {
      const blockMs = readTimeout(x, ++i);
      if (blockMs === undefined) return undefined;
      options.blockMs = blockMs;
    } else if (left > 0 && args.is(i, "count")) {
      const most = readInteger(x, ++i);
      if (most === undefined) return undefined;
      options.most = Math.max(0, Number(most));
    } else if (left > 0 && args.is(i, "streams")) {
      if (left % 2 === 1) return reject(x, unbalanced(x, isOfGroup));
      options.firstKey = i + 1;
      options.keys = left / 2;
    } else if (left > 1 && args.is(i, "group")) {
      if (!isOfGroup) return reject(x, onlyOfGroups("GROUP"));
      options.group = i + 1;
      i += 2;
    } else if (args.is(i, "noack")) {
      if (!isOfGroup) return reject(x, onlyOfGroups("NOACK"));
      options.isAcknowledged = true;
    } else if (left > 0 && args.is(i, "claim") && x.state.rules.redis8Arguments) {
      if (!isOfGroup) return reject(x, onlyOfGroups("CLAIM"));
      const minIdle = args.integer(++i);
      if (minIdle === undefined) return reject(x, "ERR min-idle-time is not an integer or out of range");
      if (minIdle < 0) return reject(x, "ERR min-idle-time must be a positive integer");
      options.minIdle = Number(minIdle);
    } else return rejectSyntax(x);
  }
  if (options.firstKey === 0) return rejectSyntax(x);
  if (isOfGroup && options.group === 0) return reject(x, "ERR Missing GROUP option for XREADGROUP");
  return options;
}

/** Reads the BLOCK timeout in ms. Replies with an error and returns undefined on invalid input. */
function readTimeout(x: Execution, index: number): number | undefined {
  const blockMs = x.args.integer(index);
  if (blockMs === undefined) return reject(x, "ERR timeout is not an integer or out of range");
  if (blockMs < 0) return reject(x, "ERR timeout is negative");
  // The resulting deadline must fit in 64 bits too.
  if (blockMs > 2 ** 63 - 2 ** 42) return reject(x, "ERR timeout is out of range");
  return Number(blockMs);
}

function unbalanced({ command, state }: Execution, isOfGroup: boolean): string {
  const ofRead = state.rules.redis8Replies ? "an ID, '+', or '$'" : "an ID or '$'";
  const expected = isOfGroup ? "an ID or '>'" : ofRead;
  return `ERR Unbalanced '${command.name}' list of streams: for each stream key ${expected} must be specified.`;
}

function onlyOfGroups(option: string): string {
  return `ERR The ${option} option is only supported by XREADGROUP. You called XREAD instead.`;
}
