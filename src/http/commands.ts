import type { IncomingMessage, ServerResponse } from "node:http";
import { limits } from "../base/limits.ts";
import { ByteCollector } from "../base/memory/byte-collector.ts";
import type { Stream } from "../platform/net/net.ts";
import { type Reply, ReplyError } from "../protocol/reply.ts";
import type { RequestArgument } from "../protocol/request-encoder.ts";
import { loginOf, senderOf } from "../server/access/http-login.ts";
import type { ServerContext } from "../server/context.ts";
import type {
  CheckedRequest,
  CommandsRequest,
  CommandsResponse,
  FollowLine,
  Text,
  UserInfo,
  Value,
} from "./api.ts";
import { HttpError } from "./http-error.ts";
import { InnerClient } from "./inner-client.ts";
import { bytesOf, isObject, isText, jsonOf } from "./json.ts";
import { isLocalRequest } from "./origin.ts";

/** Executes the commands in an HTTP request, whose client is passed to `onBegin`. Rejects with `HttpError`. */
export async function executeCommands(
  server: ServerContext,
  request: IncomingMessage,
  stream: Stream,
  onBegin: (client: InnerClient) => void,
): Promise<CommandsResponse> {
  const { db = 0, commands, expected = [] } = await readCommandsRequest(server, request, stream);
  const client = new InnerClient(server, stream, () => client.close(pushes), {
    spansShards: true,
    isPolling: true,
  });
  const timeoutTimer = server.clock.after(limits.httpCommandMsMax, () => client.close(timedOut));
  const onDisconnect = (): void => client.close();
  request.socket.once("close", onDisconnect);
  try {
    onBegin(client);
    await logIn(server, client, request, stream, db);
    const execute = async (some: CommandsRequest["commands"]): Promise<Value[]> =>
      some.length === 0 ? [] : (await client.call(argumentsOf(some))).map(jsonOf);
    const checked = await execute(commands.slice(0, expected.length));
    if (!checked.every((reply, i) => isSameReply(reply, expected[i]!))) return { replies: checked };
    return { replies: [...checked, ...(await execute(commands.slice(expected.length)))] };
  } finally {
    request.socket.off("close", onDisconnect);
    timeoutTimer.cancel();
    client.close();
  }
}

/**
 * Executes the commands in an HTTP request, then streams their replies and push messages as JSON lines until
 * the client disconnects.
 */
export async function follow(
  server: ServerContext,
  request: IncomingMessage,
  response: ServerResponse,
  stream: Stream,
): Promise<void> {
  const { db = 0, commands } = await readCommandsRequest(server, request, stream);
  const writeLine = (line: FollowLine): void => writeJsonLine(response, line, client);
  let bufferedPushes: (readonly Reply[])[] | undefined = [];
  const client = new InnerClient(server, stream, (message) => {
    if (bufferedPushes === undefined) writeLine({ push: message.map(jsonOf) });
    else bufferedPushes.push(message);
  });
  response.once("close", () => client.close());
  await logIn(server, client, request, stream, db);
  const replies = await client.call(argumentsOf(commands));
  for (const reply of replies) writeLine({ reply: jsonOf(reply) });
  for (const message of bufferedPushes) writeLine({ push: message.map(jsonOf) });
  bufferedPushes = undefined;
  client.whenClosed(() => response.end());
}

/**
 * Writes one line of a streamed response. If the browser reads too slowly, it closes `client` and ends the response. The
 * earlier lines are still sent, so that a watch that resumes gets past a revision that exceeds the limit by itself.
 */
export function writeJsonLine(response: ServerResponse, line: unknown, client: InnerClient): void {
  if (response.destroyed || response.writableEnded) return;
  if (!response.headersSent)
    response.writeHead(200, { "content-type": "application/x-ndjson", "cache-control": "no-store" });
  if (response.writableLength > limits.httpUnreadBytesMax) {
    response.end();
    client.close();
  } else response.write(`${JSON.stringify(line)}\n`);
}

/**
 * Authenticates `client` as the user who sent `request`, and selects `db`. Resolves with the client ID, or
 * rejects with `HttpError`.
 */
export async function logIn(
  server: ServerContext,
  client: InnerClient,
  request: IncomingMessage,
  stream: Stream,
  db: number,
): Promise<number> {
  const { access } = server;
  const login = loginOf(request);
  const isProven = login !== undefined && access.isSecured(login.user);
  const isCertified = access.userNamedBy(stream.certifiedName) !== undefined;
  if (!isProven && !isCertified && !access.needsPassword && !isLocalRequest(request, stream)) throw notLocal;
  const args = login && ["AUTH", Buffer.from(login.user, "latin1"), login.password];
  const [hello, select] = await client.call([
    ["HELLO", 3, ...(args ?? []), "SETNAME", "page"],
    ...(db === 0 ? [] : [["SELECT", db]]),
  ]);
  if (hello instanceof ReplyError) {
    if (hello.code === "NOAUTH") throw unauthenticated;
    const isWrong = hello.code === "WRONGPASS";
    throw new HttpError(isWrong ? 401 : 503, hello.message.replace(/^[A-Z]+ /, ""), isWrong);
  }
  if (select instanceof ReplyError) throw new HttpError(400, select.message);
  return Number([...(hello as ReadonlyMap<Reply, Reply>)].find(([name]) => String(name) === "id")![1]);
}

/** Describes the user who sent a request. Rejects with `HttpError` if it is unauthenticated. */
export async function describeSender(
  server: ServerContext,
  request: IncomingMessage,
  stream: Stream,
): Promise<UserInfo> {
  const name = await senderOf(server, request, stream);
  if (name === undefined) throw unauthenticated;
  const allowed = server.access.users.get(name)?.databases;
  const existing = Array(server.engineSettings.databases).keys();
  return allowed === undefined ? {} : { databases: existing.filter((db) => allowed.has(db)).toArray() };
}

async function readCommandsRequest(
  server: ServerContext,
  request: IncomingMessage,
  stream: Stream,
): Promise<CommandsRequest & Partial<CheckedRequest>> {
  const body = await readJson(server, request, stream);
  if (!isCommandsRequest(body)) throw noCommands;
  const { access } = server;
  if (access.needsPassword || isLocalRequest(request, stream)) return body;
  // A remote client must not reach by a command a user whom `logIn` would deny it.
  if (body.commands.flatMap(usersSelectedBy).some((user) => !access.isSecured(user))) throw notLocal;
  return body;
}

/** Returns the users to which a command can switch the connection. */
function usersSelectedBy(words: readonly Text[]): string[] {
  const wordAt = (index: number): string => bytesOf(words[index] ?? "").toString("latin1");
  switch (wordAt(0).toLowerCase()) {
    case "reset":
      return ["default"];
    case "auth":
      return [words.length > 2 ? wordAt(1) : "default"];
    case "hello":
      return words.flatMap((_, index) => (wordAt(index).toLowerCase() === "auth" ? [wordAt(index + 1)] : []));
    default:
      return [];
  }
}

/** Reads the request body. Requiring a JSON content type forces a CORS preflight for cross-origin requests. */
export async function readJson(
  server: ServerContext,
  request: IncomingMessage,
  stream: Stream,
): Promise<unknown> {
  if (!/^application\/json\b/i.test(request.headers["content-type"] ?? "")) throw noJson;
  await server.access.early.untilUsersKnown();
  const isShort = Number(request.headers["content-length"]) <= limits.unauthenticatedRequestBytesMax;
  if (!isShort && (await senderOf(server, request, stream)) === undefined) throw unauthenticated;
  const body = new ByteCollector();
  for await (const part of request as AsyncIterable<Buffer>) {
    if (body.length + part.length > limits.httpBodyBytesMax) throw tooLong;
    body.add(part);
  }
  try {
    return JSON.parse(body.take().toString());
  } catch {
    throw noJson;
  }
}

function isCommandsRequest(value: unknown): value is CommandsRequest {
  if (!isObject(value)) return false;
  const { db, commands, expected = [] } = value;
  return (
    Array.isArray(expected) &&
    expected.every((reply) => isText(reply) || typeof reply === "number") &&
    (db === undefined || Number.isSafeInteger(db)) &&
    Array.isArray(commands) &&
    commands.length > 0 &&
    commands.length <= limits.httpCommandsMax &&
    commands.every((words) => Array.isArray(words) && words.length > 0 && words.every(isText))
  );
}

function isSameReply(reply: Value, expected: Text | number): boolean {
  return isText(reply) && isText(expected) ? bytesOf(reply).equals(bytesOf(expected)) : reply === expected;
}

function argumentsOf(commands: readonly (readonly Text[])[]): RequestArgument[][] {
  return commands.map((words) => words.map(bytesOf));
}

const unauthenticated = new HttpError(401, "log in to see and change keys", true);
const notLocal = new HttpError(
  403,
  "no password is set, so only a browser on the node's own machine may see and change keys: set requirepass, or log in as a user with a password",
  true,
);
const noJson = new HttpError(415, "expected JSON, with content-type: application/json");
const noCommands = new HttpError(
  400,
  `expected {"db": NUMBER, "commands": [[WORD, …], …]} with at most ${limits.httpCommandsMax} commands`,
);
const tooLong = new HttpError(413, `a request has at most ${limits.httpBodyBytesMax} bytes`);
const timedOut = new HttpError(504, "the answer took too long; a write may still have been applied");
const pushes = new HttpError(400, "this command streams messages: use POST /api/follow");
