import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { copyToKeep } from "../../base/memory/allocations.ts";
import { Meter } from "../../base/meter.ts";
import { Builder } from "../../json/builder.ts";
import { countOf, endOf, payloadOf, tags, typeAt } from "../../json/node.ts";
import { parseJson } from "../../json/parse.ts";
import { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { findCommand } from "../../protocol/commands/table.ts";
import { RequestWriter } from "../../protocol/request-encoder.ts";
import { readWholeCommand } from "../../protocol/whole-command.ts";
import { startupCommands } from "../../server/access/early-clients.ts";
import { isHttpRequest, subcommandOf } from "../../server/connection/request-errors.ts";
import type { ServerContext } from "../../server/context.ts";
import { HttpError } from "../http-error.ts";
import type { Target } from "./target.ts";

/** The commands of one request. */
export interface Call {
  /** A stream is a subscription or MONITOR. */
  kind: "command" | "pipeline" | "transaction" | "stream";
  /** The number of commands. */
  count: number;
  /** The commands in RESP. Those of a transaction lack MULTI, and are followed by EXEC. */
  bytes: Buffer;
  /** Whether the commands cannot change the state of their connection, so that the next request may use it. */
  isStateless: boolean;
  /** Whether a command is PUBLISH, SPUBLISH or a script. */
  mayPublish: boolean;
  /** The known commands, if the caller of `callOf` has passed a list for them. */
  readonly commands: Command[] | undefined;
}

/** Reads the commands of a request. Throws HttpError if any of them is malformed or cannot be sent over HTTP. */
export function callOf(
  server: ServerContext,
  { path, query }: Target,
  body: Buffer,
  commands?: Command[],
): Call {
  const route = path.length === 1 ? path[0]!.toLowerCase() : "";
  const kind = route === "pipeline" ? "pipeline" : route === "multi-exec" ? "transaction" : "command";
  const call: Call = { kind, count: 0, bytes: body, isStateless: true, mayPublish: false, commands };
  try {
    if (path.length === 0) addArray(server, call, parseBody(body));
    else if (kind === "command") addPath(server, call, path, body, query);
    else addArrays(server, call, parseBody(body));
    if (kind === "transaction") writer.command(["EXEC"]);
    call.bytes = call.kind === "stream" ? copyToKeep(writer.written) : Buffer.from(writer.written);
    return call;
  } finally {
    writer.clear(false);
    nodes.reset(meter);
    meter.steps = 0;
    args.clear();
  }
}

/**
 * Whether a starting member answers all commands of a request by itself: INFO while it is loading, and also PING while it
 * has no leader. An invalid request does not count, so that its error follows the login.
 */
export function isAnsweredAtStart(server: ServerContext, target: Target, body: Buffer): boolean {
  const { isLoading, hasLeader } = server.replica.availability;
  const isAnswered = ({ fullName, flags }: Command): boolean =>
    startupCommands.has(fullName) && (flags.includes("loading") || !(isLoading || hasLeader));
  try {
    const { kind, commands } = callOf(server, target, body, []);
    return kind !== "transaction" && commands!.every(isAnswered);
  } catch (error) {
    if (error instanceof HttpError) return false;
    throw error;
  }
}

/** Parses JSON into `nodes`, and returns the offset of its root. `JSON.parse` would round numbers, and lose their text. */
function parseBody(body: Buffer): number {
  if (body.length === 0)
    throw invalid('the request has no command: send it in the path, or as JSON such as ["GET","key"]');
  try {
    const text = withoutLoneSurrogates(body);
    return parseJson(text, 0, text.length, nodes.reset(meter), "strings");
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    throw error.code === "TOO_LARGE"
      ? tooManyValues
      : invalid(`the body is not valid JSON: ${error.message}`);
  }
}

/** Replaces half of a surrogate pair, which JSON.stringify escapes, with U+FFFD. Redis clients send the same for it. */
function withoutLoneSurrogates(json: Buffer): Buffer {
  if (!json.includes("\\ud")) return json;
  const escapes = /\\\\|\\ud[89ab]..\\ud[c-f]..|(\\ud[89a-f]..)/gi;
  const text = json.toString("latin1").replace(escapes, (all, lone) => (lone ? "\\ufffd" : all));
  return Buffer.from(text, "latin1");
}

/** Adds the command in a URL to a call. Its arguments are the path segments, then the body, then the query. */
function addPath(
  server: ServerContext,
  call: Call,
  path: readonly string[],
  body: Buffer,
  query: readonly string[],
): void {
  const bytesOf = (word: string): Buffer => Buffer.from(word, "latin1");
  writer.command(path.map(bytesOf));
  check(server, call, 0);
  // The client library sends an empty array with its subscriptions.
  if (call.kind === "stream" || body.length + query.length === 0) return;
  writer.truncate(0);
  writer.command([...path.map(bytesOf), ...(body.length > 0 ? [body] : []), ...query.map(bytesOf)]);
  call.count = 0;
  check(server, call, 0);
}

function addArrays(server: ServerContext, call: Call, root: number): void {
  const { bytes } = nodes;
  if (typeAt(bytes, root) !== "array" || countOf(bytes, root, uncounted) === 0)
    throw invalid('expected a JSON array of commands, such as [["INCR","a"],["GET","b"]]');
  if (countOf(bytes, root, uncounted) > limits.restCommandsMax) throw tooManyCommands;
  for (let at = payloadOf(bytes, root), end = endOf(bytes, root); at < end; at = endOf(bytes, at))
    addArray(server, call, at);
}

function addArray(server: ServerContext, call: Call, array: number): void {
  const { bytes } = nodes;
  const count = typeAt(bytes, array) === "array" ? countOf(bytes, array, uncounted) : 0;
  if (count === 0)
    throw invalid('a command must be a JSON array that begins with its name, such as ["GET","key"]');
  if (count > server.ownLimits.argumentsMax)
    throw new HttpError(
      413,
      `TOO_LARGE command exceeds the limit of ${server.ownLimits.argumentsMax} arguments: use several commands`,
    );
  meter.steps += count * stepsPerArgument;
  if (meter.steps > limits.restParseWorkMax) throw tooManyValues;
  const start = writer.length;
  writer.begin(count);
  for (let i = 0, at = payloadOf(bytes, array); i < count; i++, at = endOf(bytes, at)) {
    const type = typeAt(bytes, at);
    if (type === "array" || type === "object")
      throw invalid(`argument ${i} of command ${call.count + 1} is an ${type}: send it as a string of JSON`);
    if (type === "null") writer.text("null");
    else if (type === "boolean") writer.text(String(bytes[at] === tags.true));
    else writer.argument(bytes.subarray(payloadOf(bytes, at), endOf(bytes, at)), i);
  }
  check(server, call, start);
}

/** Adds the command at offset `start` of `writer` to a call. The node rejects one that is unknown or malformed. */
function check({ renamedCommands }: ServerContext, call: Call, start: number): void {
  readWholeCommand(writer.written, start, args);
  if (isHttpRequest(args)) throw invalid(`unknown command '${args.text(0)}'`);
  const resolved = renamedCommands?.resolve(args) ?? { top: findCommand(args), args };
  const command = subcommandOf(resolved.top, resolved.args)?.inner;
  call.count++;
  if (command === undefined) return;
  call.mayPublish ||= (command.publishes ?? command.script) !== undefined;
  call.commands?.push(command);
  call.isStateless &&=
    command.route === "read" || command.route === "write" || command.publishes !== undefined;
  if (call.kind === "command" && isStream(command)) call.kind = "stream";
  else if (command.changesConnection && !lastsForPipeline(command, call.kind === "transaction"))
    throw invalid(
      `'${command.fullName}' ${isStream(command) ? "needs a request of its own" : "is not supported in this request: use the Redis port"}`,
    );
}

function isStream({ subscribes, fullName }: Command): boolean {
  return subscribes !== undefined || fullName === "monitor";
}

/**
 * Whether a command that changes its connection only affects the commands after it. The others change the user or the
 * protocol, or end the transaction.
 */
function lastsForPipeline({ group, insideMulti }: Command, isInTransaction: boolean): boolean {
  return insideMulti === "select" || (group === "transactions" && !isInTransaction);
}

function invalid(message: string): HttpError {
  return new HttpError(400, `ERR ${message}`);
}

const tooManyCommands = new HttpError(
  413,
  `TOO_LARGE request exceeds the limit of ${limits.restCommandsMax} commands: use several requests`,
);
const tooManyValues = new HttpError(413, "TOO_LARGE the body has too many values: use several requests");
/** The cost of encoding one argument, in the steps of src/json. */
const stepsPerArgument = 150;
/** The size of the body is limited before it is parsed. */
const unlimited = Number.POSITIVE_INFINITY;
const meter = new Meter({
  steps: limits.restParseWorkMax,
  matches: unlimited,
  documentBytes: unlimited,
  outputBytes: unlimited,
});
const uncounted = new Meter();
const nodes = new Builder();
const writer = new RequestWriter(1_024);
const args = new Arguments();
