import type { CommandsResponse, FollowLine, Refusal, Text, Value } from "../../src/http/api.ts";
import { login } from "./login.ts";

/** An API request that was rejected or did not reach a member. */
export class Failure extends Error {
  readonly needsLogin: boolean;
  /** The HTTP status code, or 0 if there was no response. */
  readonly status: number;

  constructor(message: string, needsLogin = false, status = 0) {
    super(message);
    this.status = status;
    this.needsLogin = needsLogin;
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
    throw new Failure(isLate ? "the request timed out" : "this member cannot be reached");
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
  const request = post(0, [["PING"]]);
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
  const response = await ask(base, "commands", post(db, commands));
  return ((await response.json()) as CommandsResponse).replies;
}

/** Executes one command. Rejects with `Failure` if the reply is an error. */
export async function call(base: string, db: number, ...words: readonly Argument[]): Promise<Value> {
  const [reply = null] = await callAll(base, db, [words]);
  if (isError(reply)) throw new Failure(reply.error);
  return reply;
}

/**
 * Executes a command that pushes messages, and passes each reply and message to the callback until `signal`
 * aborts.
 */
export async function follow(
  base: string,
  db: number,
  words: readonly Argument[],
  signal: AbortSignal,
  onLine: (line: FollowLine) => void,
): Promise<void> {
  const response = await ask(base, "follow", { ...post(db, [words]), signal });
  let rest = "";
  const text = response.body!.pipeThrough(new TextDecoderStream());
  const reader = text.getReader();
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    const lines = (rest + part.value).split("\n");
    rest = lines.pop()!;
    for (const line of lines) onLine(JSON.parse(line) as FollowLine);
  }
}

export function isError(value: Value): value is { readonly error: string } {
  return typeof value === "object" && value !== null && "error" in value;
}

function post(db: number, commands: readonly (readonly Argument[])[]): RequestInit {
  const words = commands.map((command) =>
    command.map((word) => (typeof word === "number" ? `${word}` : word)),
  );
  const body = JSON.stringify({ db, commands: words });
  return { method: "POST", headers: { "content-type": "application/json" }, body };
}
