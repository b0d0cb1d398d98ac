/**
 * A history records the requests of clients and the replies that they received, in the form that the checkers
 * in sim/checkers read. history-file.ts defines the file format, and sim/history/README.md has an example
 * of each type.
 *
 * Values are byte strings with one character (up to U+00FF) per byte. Replies are those of Redis. A command
 * with several keys (MGET, MSET, multi-key DEL) or two effects on one key (GETSET, GETDEL, GETEX) is recorded
 * as an `exec` of its parts.
 */
export type KeyAction =
  | { readonly type: "get"; readonly key: string }
  /** SET. With `ttl`, in ms, the key gets a TTL; without it, any existing TTL is removed. */
  | { readonly type: "set"; readonly key: string; readonly argument: string; readonly ttl?: number }
  /** SET key new IFEQ expected, or SET key new NX if expected is null. Replies "OK" or null. */
  | { readonly type: "cas"; readonly key: string; readonly argument: readonly [string | null, string] }
  /** INCRBY. Replies with the sum, or with an error if the value is not a number. */
  | { readonly type: "incr"; readonly key: string; readonly argument: number }
  /** APPEND. Replies with the new length. */
  | { readonly type: "append"; readonly key: string; readonly argument: string }
  /** DEL. Replies 1 or 0. */
  | { readonly type: "del"; readonly key: string }
  /** PEXPIRE with a TTL in ms. Replies 1 or 0. */
  | { readonly type: "expire"; readonly key: string; readonly argument: number }
  /** PERSIST. Replies 1 or 0. */
  | { readonly type: "persist"; readonly key: string };

export type PartAction =
  | KeyAction
  /** RENAME to the key in `argument`. Replies "OK", or with an error if the source does not exist. */
  | { readonly type: "rename"; readonly key: string; readonly argument: string }
  /** FLUSHALL. */
  | { readonly type: "flush" };

export type Action =
  | PartAction
  /** MULTI … EXEC. Replies with the list of replies, or null if a watched key had changed. */
  | { readonly type: "exec"; readonly argument: readonly PartAction[] };

/**
 * An error here is one caused by the stored data. A command that was rejected without being applied has the
 * outcome "failed".
 */
export type PartReply = string | number | null | { readonly error: string };
export type Reply = PartReply | readonly PartReply[];

/**
 * "unknown" means that the operation may have been applied, possibly later. "failed" means that it was never
 * applied.
 */
export type Outcome = "known" | "unknown" | "failed";

export type ReadMode = "linearizable" | "quorum" | "stale";

export interface Operation {
  /** The name of a connection or of another independent client. */
  readonly process: string;
  /** The operation's index in the order in which its process sent operations. */
  readonly position: number;
  readonly action: Action;
  readonly outcome: Outcome;
  /** Null unless the outcome is known. */
  readonly reply: Reply;
  /** The start time in whole µs, on a clock that all processes share. */
  readonly start: number;
  /** When the reply arrived or, if none did, when the client stopped waiting. */
  readonly end: number;
  /**
   * The revision that the operation created or, if it changed nothing, the revision that it observed, if
   * reported.
   */
  readonly revision?: number;
  /** The read mode. Writes are always linearizable. */
  readonly mode: ReadMode;
  /** For a stale read, the maximum lag in µs that the reader accepts. */
  readonly maxLag?: number;
  /** The node that received the request. */
  readonly node?: string;
  /** For a retryable write, its session. Attempts with the same session and sequence number are one write. */
  readonly session?: string;
  readonly sequence?: number;
  /** The lowest sequence number that the session may still retry. */
  readonly low?: number;
  /**
   * The leader's estimate of cluster time in ms at the start and at the end. Defaults to `start` and `end`.
   */
  readonly clock?: readonly [number, number];
}

/** One part of an operation and its reply, which is undefined if the outcome is unknown. */
export interface Part {
  readonly action: PartAction;
  readonly reply: PartReply | undefined;
}

/** Splits an operation into its parts. An EXEC that was aborted by a watched key has none. */
export function partsOf({ action, outcome, reply }: Operation): Part[] {
  const isKnown = outcome === "known";
  if (action.type !== "exec") return [{ action, reply: isKnown ? (reply as PartReply) : undefined }];
  if (isKnown && reply === null) return [];
  return action.argument.map((part, i) => ({
    action: part,
    reply: isKnown ? (reply as readonly PartReply[])[i]! : undefined,
  }));
}

/** Returns the keys that an operation names. */
export function keysOf({ action }: Operation): Set<string> {
  const keys = new Set<string>();
  for (const part of action.type === "exec" ? action.argument : [action]) {
    if (part.type === "flush") continue;
    keys.add(part.key);
    if (part.type === "rename") keys.add(part.argument);
  }
  return keys;
}

/** Whether an operation could change anything. */
export function isWrite(operation: Operation): boolean {
  const { action } = operation;
  return action.type === "exec" ? action.argument.some((part) => part.type !== "get") : action.type !== "get";
}

/**
 * Whether the replies show that an operation changed something, or undefined if that is unknown. FLUSHALL
 * never shows it.
 */
export function hasChanged(operation: Operation): boolean | undefined {
  if (operation.outcome === "failed" || !isWrite(operation)) return false;
  const parts = partsOf(operation);
  if (operation.outcome === "known") {
    if (parts.some(showsChange)) return true;
    if (parts.every(({ action }) => action.type !== "flush")) return false;
  }
  return operation.revision === undefined ? undefined : true;
}

/** Whether a reply shows a change. FLUSHALL gives the same reply on an empty store, so it never does. */
export function showsChange({ action, reply }: Part): boolean {
  switch (action.type) {
    case "get":
    case "flush":
      return false;
    case "del":
    case "expire":
    case "persist":
      return reply === 1;
    case "cas":
      return reply === "OK";
    default:
      return reply === null || typeof reply !== "object";
  }
}

/** Groups the operations by process, keeping their order in the history. */
export function byProcess(history: readonly Operation[]): Map<string, Operation[]> {
  const processes = new Map<string, Operation[]>();
  for (const operation of history) {
    const own = processes.get(operation.process);
    if (own === undefined) processes.set(operation.process, [operation]);
    else own.push(operation);
  }
  return processes;
}
