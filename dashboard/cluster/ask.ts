import type {
  CommandsRequest,
  CommandsResponse,
  FollowLine,
  Refusal,
  Text,
  Value,
} from "../../src/http/api.ts";
import { login } from "./login.ts";

const noResponse = -1;

/** An API request that was rejected or did not reach a member. */
export class Failure extends Error {
  readonly needsLogin: boolean;
  /** The HTTP status code, `noResponse`, or 0 if the failure is not that of an HTTP request. */
  readonly status: number;

  constructor(message: string, needsLogin = false, status = 0) {
    super(message);
    this.status = status;
    this.needsLogin = needsLogin;
  }

  get isUnreachable(): boolean {
    return this.status === noResponse;
  }
}

/** A write was rejected because the key has changed since it was read. It cannot succeed until the key is read again. */
export class Conflict extends Failure {
  constructor() {
    super("Another client has changed this key, so nothing was saved. Reload it and try again.");
  }
}

/**
 * Sends an API request to a member. `base` is "" for the member that served the dashboard, otherwise a URL
 * such as "http://127.0.0.1:8380/".
 */
export async function ask(base: string, path: string, options: RequestInit = {}): Promise<Response> {
  const { credentials } = login;
  const headers = { ...(credentials && { authorization: `Basic ${credentials}` }), ...options.headers };
  let response: Response;
  try {
    response = await fetch(`${base}api/${path}`, { cache: "no-store", ...options, headers });
  } catch (error) {
    const isLate = error instanceof DOMException && error.name === "TimeoutError";
    throw new Failure(isLate ? "the request timed out" : "this member cannot be reached", false, noResponse);
  }
  if (response.ok) return response;
  const refusal = (await response.json().catch(() => undefined)) as Refusal | undefined;
  throw new Failure(
    refusal?.error ?? `the response had HTTP status ${response.status}`,
    refusal?.needsLogin,
    response.status,
  );
}

/** Verifies the user name and password with a member, then stores them. Rejects with `Failure`. */
export async function logIn(base: string, user: string, password: string): Promise<void> {
  const credentials = btoa(
    String.fromCharCode(...new TextEncoder().encode(`${user || "default"}:${password}`)),
  );
  const request = post(commandsOf(0, [["PING"]]));
  try {
    await ask(base, "commands", {
      ...request,
      headers: { ...request.headers, authorization: `Basic ${credentials}` },
    });
  } catch (error) {
    throw error instanceof Failure && error.status === 401
      ? new Failure("Invalid user name or password.")
      : error;
  }
  login.keep(credentials);
}

export type Argument = Text | number;

/** Executes commands and returns their replies. Error replies are returned as values, not thrown. */
export async function callAll(
  base: string,
  db: number,
  commands: readonly (readonly Argument[])[],
): Promise<readonly Value[]> {
  const response = await ask(base, "commands", post(commandsOf(db, commands)));
  return ((await response.json()) as CommandsResponse).replies;
}

/** Executes one command. Rejects with `Failure` if the reply is an error. */
export async function call(base: string, db: number, ...words: readonly Argument[]): Promise<Value> {
  const [reply = null] = await callAll(base, db, [words]);
  if (isError(reply)) throw failureOf(reply);
  return reply;
}

/** Converts an error reply. It omits the digest and line of a script, which users of the dashboard have not written. */
export function failureOf({ error }: { readonly error: string }): Failure {
  const message = error.replace(/ script: \w+, on @user_script:\d+\.$/, "");
  return new Failure(message.replace(/^ERR ACL failure in script:/, "NOPERM"));
}

/**
 * Executes a command that pushes messages, and passes each reply and message to the callback until `signal`
 * aborts.
 */
export function follow(
  base: string,
  db: number,
  words: readonly Argument[],
  signal: AbortSignal,
  onLine: (line: FollowLine) => void,
): Promise<void> {
  return readLines(base, "follow", commandsOf(db, [words]), signal, onLine);
}

/** Posts `body`, and passes each JSON line of the response to the callback until it ends or `signal` aborts. */
export async function readLines<Line>(
  base: string,
  path: string,
  body: unknown,
  signal: AbortSignal,
  onLine: (line: Line) => void,
): Promise<void> {
  const response = await ask(base, path, { ...post(body), signal });
  let rest = "";
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    const lines = part.value.split("\n");
    lines[0] = rest + lines[0];
    rest = lines.pop()!;
    for (const line of lines) onLine(JSON.parse(line) as Line);
  }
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
