/**
 * All error codes. A code is the first word of a RESP error, and the `code` property of errors thrown by the
 * client. Messages may change, but codes must not. `applied` says whether a write that failed with the error
 * took effect.
 */
const errorCodes: Readonly<Record<ErrorCode, { readonly applied: Applied; readonly meaning: string }>> = {
  ERR: { applied: "no", meaning: "the command is invalid" },
  WRONGTYPE: { applied: "no", meaning: "the key holds another kind of value" },
  NOT_LEADER: { applied: "no", meaning: "ask the named node" },
  MOVED: { applied: "no", meaning: "ask the named node" },
  TRYAGAIN: { applied: "no", meaning: "the command cannot be executed yet, as during a split; try again" },
  CROSSSLOT: { applied: "no", meaning: "the keys of the command are in different shards or slots" },
  CLUSTERDOWN: { applied: "no", meaning: "no leader was found before the timeout" },
  NOREPLICAS: { applied: "no", meaning: "fewer than W members can be reached" },
  UNKNOWN_OUTCOME: { applied: "maybe", meaning: "logged, but not known to be committed in time" },
  UNDER_REPLICATED: { applied: "yes", meaning: "applied, but fewer than W voters have it in time" },
  OUTDATED_SEQUENCE: {
    applied: "maybe",
    meaning: "the session has moved past this sequence number, so the write will not be applied now",
  },
  REPLY_NOT_KEPT: {
    applied: "yes",
    meaning: "a numbered write was applied; its reply was too long to be kept",
  },
  NOSESSION: { applied: "maybe", meaning: "the session of a numbered write is unknown or expired" },
  BUSY: { applied: "no", meaning: "over a limit of memory, queue or connections; try again later" },
  OOM: { applied: "no", meaning: "maxmemory is reached: growth is refused, reads and deletes work" },
  TOO_LARGE: { applied: "no", meaning: "a key, value, line or transaction is over its limit" },
  NOAUTH: { applied: "no", meaning: "authenticate first" },
  WRONGPASS: { applied: "no", meaning: "unknown user or wrong password" },
  NOPERM: { applied: "no", meaning: "this user may not do that" },
  NOPROTO: { applied: "no", meaning: "HELLO asked for a protocol that is not supported" },
  LOADING: { applied: "no", meaning: "still recovering" },
  MISCONF: { applied: "no", meaning: "the disk of this node is full or failed: it accepts no writes" },
  EXECABORT: { applied: "no", meaning: "a command of the transaction was refused when it was queued" },
};

export type Applied = "no" | "maybe" | "yes";
export type ErrorCode =
  | "ERR"
  | "WRONGTYPE"
  | "NOT_LEADER"
  | "MOVED"
  | "TRYAGAIN"
  | "CROSSSLOT"
  | "CLUSTERDOWN"
  | "NOREPLICAS"
  | "UNKNOWN_OUTCOME"
  | "UNDER_REPLICATED"
  | "OUTDATED_SEQUENCE"
  | "REPLY_NOT_KEPT"
  | "NOSESSION"
  | "BUSY"
  | "OOM"
  | "TOO_LARGE"
  | "NOAUTH"
  | "WRONGPASS"
  | "NOPERM"
  | "NOPROTO"
  | "LOADING"
  | "MISCONF"
  | "EXECABORT";

/** Whether a write that failed with this code was applied; undefined for a code that kvorum does not know. */
export function appliedBy(code: string): Applied | undefined {
  return Object.hasOwn(errorCodes, code) ? errorCodes[code as ErrorCode].applied : undefined;
}

/** The cause of an error, for callers that must distinguish errors with the same code. It is not sent to clients. */
export type ErrorKind =
  /** A newer release wrote the data. It is not damaged, and must be neither skipped nor replaced. */
  | "newerRelease"
  /** A snapshot, backup or archive file has failed verification. */
  | "damaged"
  /** No process listens at the other member's address. */
  | "connectionRefused";

/**
 * An expected operational error, such as bad input or a lost connection. It is reported, and the process
 * continues.
 */
export class KvorumError extends Error {
  override readonly name = "KvorumError";
  readonly code: ErrorCode;
  readonly kind: ErrorKind | undefined;

  constructor(
    code: ErrorCode,
    message: string,
    options?: ErrorOptions & { readonly kind?: ErrorKind | undefined },
  ) {
    super(message, options);
    this.code = code;
    this.kind = options?.kind;
  }

  get applied(): Applied {
    return errorCodes[this.code].applied;
  }
}

export function kindOf(error: unknown): ErrorKind | undefined {
  return error instanceof KvorumError ? error.kind : undefined;
}

/** Returns the error for data that this release cannot read. `what` names the data and its version. */
export function newerReleaseError(what: string, advice: string = "start that one"): KvorumError {
  return new KvorumError("ERR", `a newer kvorum wrote ${what}: ${advice}`, { kind: "newerRelease" });
}

const transientCodes: readonly ErrorCode[] = [
  "BUSY",
  "CLUSTERDOWN",
  "LOADING",
  "NOT_LEADER",
  "UNKNOWN_OUTCOME",
];

/** Whether an administrative request may succeed later. `applied` says whether the failed one may have had an effect. */
export function isTransient(error: unknown): error is KvorumError {
  return error instanceof KvorumError && transientCodes.includes(error.code);
}

/** An invalid command line. The program exits with code 2. */
export class UsageError extends Error {
  override readonly name = "UsageError";
}

interface BuiltInErrors {
  readonly AggregateError: AggregateError;
  readonly RangeError: RangeError;
}

/**
 * Replaces `instanceof` for errors that Node.js throws. Jest runs code in a `vm` context, whose error classes are
 * not those of Node.js.
 */
export function isBuiltInError<Name extends keyof BuiltInErrors>(
  error: unknown,
  name: Name,
): error is BuiltInErrors[Name] {
  return (error as Error | null | undefined)?.name === name;
}
