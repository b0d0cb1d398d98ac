import { type Applied, appliedBy, type ErrorCode } from "../base/errors.ts";
import { ReplyError } from "../protocol/reply.ts";

/** The reasons why a call can fail without a reply. Error replies from the server are not among them. */
export const connectionErrorCodes = {
  UNREACHABLE: "no connection could be opened",
  REFUSED: "the server refused the connection",
  TIMEOUT: "the server did not reply before the timeout",
  CLOSED: "the connection is closed",
  BROKEN: "the server sent an invalid reply",
  BUSY: "too many calls are pending on this connection",
} as const;

export type ConnectionErrorCode = keyof typeof connectionErrorCodes;

export class ConnectionError extends Error {
  override readonly name = "ConnectionError";
  readonly code: ConnectionErrorCode;
  /** Whether the call, if it was a write, was applied: "no", "maybe" or "yes". */
  readonly applied: Applied;

  constructor(code: ConnectionErrorCode, message: string, applied: Applied = "no", options?: ErrorOptions) {
    super(message, options);
    this.code = code;
    this.applied = applied;
  }
}

/**
 * The `code` of a `KvClientError`: a server error code, a connection error code, or ABORTED if the caller's
 * signal aborted the operation. Servers other than kvorum may return other codes.
 */
export type KvClientErrorCode = ErrorCode | ConnectionErrorCode | "ABORTED" | (string & {});

/**
 * The error with which a `KvClient` operation fails. Check `code` rather than the message, which may change.
 * `applied` says whether a write was applied: "no", "maybe" or "yes".
 */
export class KvClientError extends Error {
  override readonly name = "KvClientError";
  readonly code: KvClientErrorCode;
  readonly applied: Applied;
  /** The command that failed, such as "GET", or "MULTI" for a whole transaction. Absent if no command is concerned. */
  declare readonly command?: string;
  /** The command's first key or channel, including the prefix of a view. It is a string unless it is not valid UTF-8. */
  declare readonly key?: string | Uint8Array;

  constructor(
    code: KvClientErrorCode,
    message: string,
    applied: Applied = "no",
    options?: ErrorOptions & { readonly command?: string; readonly key?: string | Uint8Array | undefined },
  ) {
    super(message, options);
    this.code = code;
    this.applied = applied;
    if (options?.command !== undefined) this.command = options.command;
    if (options?.key !== undefined) this.key = options.key;
  }
}

/**
 * Converts an error reply to a `KvClientError`. `isInDoubt` means that an earlier attempt at the write may
 * have been applied.
 */
export function answeredError(reply: ReplyError, isInDoubt: boolean): KvClientError {
  const { code, message } = reply;
  const applied = appliedBy(code) ?? "no";
  const isProven = !isInDoubt || applied === "yes" || definite.test(message);
  const text = withDatabaseHint(message, databaseOption);
  const options = text === message ? {} : { cause: reply };
  const error = new KvClientError(code, text, isProven ? applied : "maybe", options);
  if (!isProven) refusedRetries.add(error);
  return error;
}

/**
 * Whether an error rejects the retry of a write whose earlier attempt may have been applied. `applied` does not tell
 * this for a script, since it is "maybe" after most errors of the first attempt too.
 */
export function isRefusedRetry(error: KvClientError): boolean {
  return refusedRetries.has(error);
}

const refusedRetries = new WeakSet<KvClientError>();

/** If the server has denied access to a database, says how to select another, in place of any earlier hint. */
export function withDatabaseHint(message: string, how: string): string {
  const denial = "NOPERM No permissions to access database";
  if (!message.startsWith(denial)) return message;
  return `${denial}: if the user is confined to another database, select it with ${how}`;
}

const databaseOption = "the option database, or at the end of the URL";

/**
 * Converts the error reply to a script that can write. A failed script keeps its earlier writes, and it can
 * return any error, so only a few errors prove that nothing was applied.
 */
export function scriptError(reply: ReplyError, isInDoubt: boolean): KvClientError {
  const error = answeredError(reply, isInDoubt);
  return error.applied !== "no" || scriptChangedNothing.test(reply.message)
    ? error
    : new KvClientError(error.code, error.message, "maybe", error.cause ? { cause: error.cause } : {});
}

const scriptChangedNothing =
  /^ERR Error compiling script|^TOO_LARGE .* has changed nothing|^CROSSSLOT Keys in request|^NOPERM (?:User \S+ has no permissions to run the '(?:eval|evalsha|fcall)' command|No permissions to access a key)$/;

/**
 * Converts a rejected connection to a `KvClientError`. `isInDoubt` means that an earlier attempt at the write
 * may have been applied.
 */
export function refusedError(error: ConnectionError, isInDoubt: boolean): KvClientError {
  const { message } = error;
  const { code } = new ReplyError(message);
  const applied = isInDoubt ? "maybe" : (appliedBy(code) ?? "no");
  const refusal = new KvClientError(code, withDatabaseHint(message, databaseOption), applied, {
    cause: error,
  });
  if (isInDoubt) refusedRetries.add(refusal);
  return refusal;
}

/**
 * Matches errors that a write returns when it is executed and changes nothing. A retried write is executed at
 * most once, so such an error proves that no attempt applied it. Any other ERR may be specific to one node,
 * for example one that does not support the command yet.
 */
const definite =
  /^WRONGTYPE |^ERR (?:(?:hash )?value is not an? |resulting score is not |(?:increment or )?decrement would overflow|increment would produce |string exceeds |no such key)/;

/** Returns `error` with the given `applied` value, copying it if necessary. */
export function withApplied(error: ConnectionError, applied: Applied): ConnectionError {
  if (error.applied === applied) return error;
  return new ConnectionError(error.code, error.message, applied, { cause: error });
}

/** Returns the error for a failed connection attempt to `where`, or for a lost connection if `wasOpen`. */
export function socketFailure(
  where: string,
  error: NodeJS.ErrnoException,
  wasOpen: boolean,
): ConnectionError {
  const code = error.code ?? "";
  if (wasOpen) {
    return new ConnectionError(
      "CLOSED",
      `the connection to ${where} was lost (${code || error.message})`,
      "no",
      {
        cause: error,
      },
    );
  }
  const reason = reasons[code] ?? `cannot connect to ${where}: ${error.message || code}`;
  return new ConnectionError("UNREACHABLE", reason.replace("WHERE", where), "no", { cause: error });
}

const reasons: Readonly<Record<string, string>> = {
  ECONNREFUSED: "nothing listens on WHERE",
  ENOENT: "there is no socket at WHERE",
  ENOTFOUND: "the host name of WHERE was not found: check the address",
  EAI_AGAIN: "the DNS lookup for WHERE failed temporarily: try again",
  EHOSTUNREACH: "there is no route to the host of WHERE",
  ENETUNREACH: "there is no route to the network of WHERE",
  ETIMEDOUT: "the connection to WHERE timed out: check the address and the firewall",
  ECONNRESET: "WHERE closed the connection immediately: check the port and the TLS options",
};

/**
 * Whether a server rejected a connection for a reason that a retry cannot fix, such as a wrong password.
 */
export function isPermanentRefusal({ code, message }: ConnectionError): boolean {
  return (
    code === "REFUSED" &&
    !/^(?:LOADING|BUSY|CLUSTERDOWN|MASTERDOWN|TRYAGAIN|ERR max number of clients)/.test(message)
  );
}

/** Whether an error is transient: a retry on another member, or later on the same one, may succeed. */
export function isTransientError(error: unknown): boolean {
  return transientCodes.has((error as KvClientError).code);
}

/**
 * REFUSED is transient in a `KvClientError`, because `refusedError` gives a permanent refusal the code of the
 * server's reply.
 */
const transientCodes: ReadonlySet<string> = new Set(
  "UNREACHABLE CLOSED TIMEOUT BROKEN BUSY REFUSED CLUSTERDOWN LOADING MASTERDOWN TRYAGAIN MOVED".split(" "),
);
