import { appliedBy } from "../../src/base/errors.ts";
import type {
  CommandsRequest,
  CommandsResponse,
  FollowLine,
  Refusal,
  Text,
  Value,
} from "../../src/http/api.ts";
import { shown } from "../parts/text.ts";
import { linkTo } from "./links.ts";
import { login } from "./login.ts";

const noResponse = -1;
/** The limit for a request and its response. It is three times the time after which a member gives up on a command. */
const timeoutMs = 30_000;
/** A login moves on to the next member after this time. */
const loginTimeoutMs = 5_000;
/** Matches the error replies of a member or cluster that is unavailable for the moment. */
const temporaryErrors = /^(?:CLUSTERDOWN|NOREPLICAS|LOADING|BUSY|TRYAGAIN|NOT_LEADER) /;

/** An API request that was rejected or did not reach a member, or an error reply. */
export class Failure extends Error {
  /** The HTTP status code, `noResponse`, or 0 if the failure is not that of an HTTP request. */
  readonly status: number;
  readonly refusal: Refusal | undefined;

  constructor(message: string, status = 0, refusal?: Refusal) {
    super(message);
    this.status = status;
    this.refusal = refusal;
  }

  get needsLogin(): boolean {
    return this.refusal?.needsLogin === true;
  }

  get isUnreachable(): boolean {
    return this.status === noResponse;
  }

  /** Whether a later attempt can succeed, possibly at another member. */
  get isTemporary(): boolean {
    return this.isInDoubt || temporaryErrors.test(this.message);
  }

  /** Whether the commands may have been executed nevertheless. */
  get isInDoubt(): boolean {
    const applied = appliedBy(this.message.split(" ", 1)[0]!) ?? "no";
    return this.isUnreachable || this.status >= 500 || applied !== "no";
  }
}

/**
 * Sends an API request to the member at `base`, and passes the response to `read`. Rejects with `Failure` if the
 * member refuses it, or if the connection breaks or the signal aborts before `read` has finished.
 */
async function exchange<T>(
  base: string,
  path: string,
  options: RequestInit & { readonly signal: AbortSignal },
  read: (response: Response) => Promise<T>,
): Promise<T> {
  const { credentials } = login;
  const link = linkTo(base);
  const headers = { ...(credentials && { authorization: `Basic ${credentials}` }), ...options.headers };
  try {
    const response = await fetch(`${base}api/${path}`, { cache: "no-store", ...options, headers });
    if (response.ok) return await read(response);
    const { status } = response;
    const refusal = (await response.json().catch(() => undefined)) as Refusal | undefined;
    const reason = refusal?.error ?? `the response had HTTP status ${status}`;
    throw new Failure(status >= 500 ? `${link.name} is unavailable: ${reason}.` : reason, status, refusal);
  } catch (error) {
    if (error instanceof Failure) throw error;
    throw new Failure(
      `${link.name} ${options.signal.aborted ? "is not responding" : "cannot be reached"}.`,
      noResponse,
    );
  }
}

/** Sends an API request, and resolves with its JSON response. A `signal` replaces the default timeout. */
export function ask<T>(base: string, path: string, options: RequestInit = {}): Promise<T> {
  const signal = linkTo(base).or(options.signal ?? AbortSignal.timeout(timeoutMs));
  return exchange(base, path, { ...options, signal }, (response) => response.json() as Promise<T>);
}

/** Verifies the user name and password with the first member that responds, then stores them. Rejects with `Failure`. */
export async function logIn(bases: readonly string[], user: string, password: string): Promise<void> {
  const credentials = btoa(
    String.fromCharCode(...new TextEncoder().encode(`${user || "default"}:${password}`)),
  );
  const request = post(commandsOf(0, [["PING"]]));
  const headers = { ...request.headers, authorization: `Basic ${credentials}` };
  for (const base of bases) {
    const signal = base === bases.at(-1) ? null : AbortSignal.timeout(loginTimeoutMs);
    const failure = await ask(base, "commands", { ...request, headers, signal }).then(
      () => undefined,
      (error: Failure) => error,
    );
    if (failure === undefined) return login.keep(credentials);
    if (failure.status === 401) throw new Failure("Invalid user name or password.");
    if (!failure.isTemporary || base === bases.at(-1)) throw failure;
  }
}

export type Argument = Text | number;

/** Executes commands and returns their replies. Error replies are returned as values, not thrown. */
export async function callAll(
  base: string,
  db: number,
  commands: readonly (readonly Argument[])[],
): Promise<readonly Value[]> {
  return (await ask<CommandsResponse>(base, "commands", post(commandsOf(db, commands)))).replies;
}

/** Executes one command. Rejects with `Failure` if the reply is an error. */
export async function call(base: string, db: number, ...words: readonly Argument[]): Promise<Value> {
  const [reply = null] = await callAll(base, db, [words]);
  if (isError(reply)) throw failureOf(reply, words);
  return reply;
}

/**
 * Converts the error reply to `command`. It omits the digest and line of a script, which users of the dashboard have not
 * written, and says what the user lacks if a key is denied.
 */
export function failureOf({ error }: { readonly error: string }, command?: readonly Argument[]): Failure {
  const message = error
    .replace(/ script: \w+, on @user_script:\d+\.$/, "")
    .replace(/^ERR ACL failure in script:/, "NOPERM");
  if (command === undefined || message !== "NOPERM No permissions to access a key")
    return new Failure(message);
  const [name, , keyCount, ...rest] = command.map(shown);
  const keys = /^EVAL/.test(name!) ? rest.slice(0, Number(keyCount)).join(", ") : "this key";
  return new Failure(`${message}: the user needs a key pattern that allows ${name} on ${keys}`);
}

/**
 * Executes a command that pushes messages, and passes each reply and message to the callback until `signal`
 * aborts or the member stops responding.
 */
export function follow(
  base: string,
  db: number,
  words: readonly Argument[],
  signal: AbortSignal,
  onLine: (line: FollowLine) => void,
): Promise<void> {
  return readLines(base, "follow", commandsOf(db, [words]), linkTo(base).or(signal), onLine);
}

/** Posts `body`, and passes each JSON line of the response to the callback until it ends or `signal` aborts. */
export async function readLines<Line>(
  base: string,
  path: string,
  body: unknown,
  signal: AbortSignal,
  onLine: (line: Line) => void,
): Promise<void> {
  await exchange(base, path, { ...post(body), signal }, async (response) => {
    let rest = "";
    const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
    for (let part = await reader.read(); !part.done; part = await reader.read()) {
      const lines = part.value.split("\n");
      lines[0] = rest + lines[0];
      rest = lines.pop()!;
      for (const line of lines) onLine(JSON.parse(line) as Line);
    }
  });
}

export function isError(value: Value): value is { readonly error: string } {
  return typeof value === "object" && value !== null && "error" in value;
}

/** Whether a command was not executed, because the user lacks permission or `rename-command` disables it. */
export function isForbidden({ error }: { readonly error: string }): boolean {
  return /^(NOPERM|ERR unknown command) /.test(error);
}

/** Whether a request failed because it or its replies exceeded the size limit. */
export function isTooLarge(error: unknown): boolean {
  return error instanceof Failure && error.status === 413;
}

export function post(body: unknown): RequestInit {
  return { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(body) };
}

function commandsOf(db: number, commands: readonly (readonly Argument[])[]): CommandsRequest {
  const textOf = (word: Argument): Text => (typeof word === "number" ? `${word}` : word);
  return { db, commands: commands.map((command) => command.map(textOf)) };
}
