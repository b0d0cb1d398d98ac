import { Sha1, sha1Bytes } from "../../base/hash/sha1.ts";
import { limits } from "../../base/limits.ts";
import { allocateString, budget, spend } from "../../lua/budget.ts";
import { fail, LuaError } from "../../lua/error.ts";
import { none } from "../../lua/kinds.ts";
import { textAt } from "../../lua/library/arguments.ts";
import {
  currentRules,
  legacyRules,
  quadraticAppendRules,
  type Rules,
  sampledHashRules,
} from "../../lua/rules.ts";
import { fieldOf } from "../../lua/run/access.ts";
import { Table } from "../../lua/table.ts";
import type { LuaFunction, Value } from "../../lua/value.ts";
import { stepsPerLogLine } from "../costs.ts";
import { legacyRedisVersion, redisVersion } from "../version.ts";
import { errorOf, ScriptClient } from "./script-client.ts";

/** The client through which the running script calls commands. */
export const client: ScriptClient = new ScriptClient();

const sha1 = new Sha1();
const digest: Buffer = Buffer.alloc(sha1Bytes);

/** Returns the hex SHA-1 digest of a string, which is how Redis identifies scripts. */
export function sha1Of(text: string): string {
  const bytes = Buffer.from(text, "latin1");
  sha1.digest(bytes, 0, bytes.length, digest);
  return digest.toString("hex");
}

function call(...args: Value[]): Value {
  const reply = client.call(args);
  if (reply instanceof Table && typeof fieldOf(reply, "err") === "string") throw new LuaError(reply, 0);
  return reply;
}

/** Raises an error of the `redis` table. Like that of a command, it has an error code. */
function failApi(message: string, legacyMessage: string = message): never {
  if (budget.rules.hasRedis8Texts) throw new LuaError(errorOf(`ERR ${message}`), 0);
  fail(legacyMessage, 0);
}

function reply(name: "ok" | "err"): LuaFunction {
  return (...args) => {
    const [text] = args;
    spend(500 + (typeof text === "string" ? text.length >>> 3 : 0));
    if (args.length !== 1 || typeof text !== "string")
      return Table.of({ err: "ERR wrong number or type of arguments", ignore_error_stats_update: true });
    if (name === "ok") return Table.of({ ok: text });
    allocateString(text.length);
    // An error starts with a code. A single word is not a code, so it gets ERR.
    const message = text.startsWith("-") ? text.slice(1) : text;
    return Table.of({
      err: message.includes(" ") ? message : `ERR ${message}`,
      ignore_error_stats_update: true,
    });
  };
}

/** Maximum length of a logged script message in bytes, as in Redis. */
const lineBytesMax = 1_024;
const tooManyLines = `the rest is left out: one run may log ${limits.scriptLogLinesMax} lines`;

function log(...args: Value[]): Value[] {
  if (args.length < 2) failApi("redis.log() requires two arguments or more.");
  const [level] = args;
  if (typeof level !== "number") failApi("First argument must be a number (log level).");
  if (level < 0 || level > 3) failApi("Invalid log level.", "Invalid debug level.");
  const words = args.slice(1).filter((word) => typeof word === "string" || typeof word === "number");
  spend(stepsPerLogLine + words.reduce((sum: number, word) => sum + 50 + String(word).length, 0));
  const { state } = client;
  const line = ++client.logged;
  if (state.changes.isRepeated || line > limits.scriptLogLinesMax + 1) return none;
  state.onScriptLog(level, line > limits.scriptLogLinesMax ? tooManyLines : lineOf(words));
  return none;
}

/**
 * Joins the words of a log line, up to its maximum length. Each word is truncated first, since together they
 * could exceed V8's maximum string length.
 */
function lineOf(words: readonly (string | number)[]): string {
  const line = words.map((word) => String(word).slice(0, lineBytesMax)).join(" ");
  return line.slice(0, lineBytesMax);
}

function checkCommand(...args: Value[]): boolean {
  const answer = client.mayCall(args);
  if (typeof answer === "string") throw new LuaError(errorOf(answer), 0);
  return answer;
}

function sha1hex(...args: Value[]): string {
  if (args.length !== 1) failApi("wrong number of arguments");
  const text = textAt(args, 0, "sha1hex");
  spend(2_000 + 10 * text.length);
  allocateString(2 * sha1Bytes);
  return sha1Of(text);
}

function setProtocol(...args: Value[]): Value[] {
  if (args.length !== 1) failApi("redis.setresp() requires one argument.");
  if (args[0] !== 2 && args[0] !== 3) failApi("RESP version must be 2 or 3.");
  client.out.protocol = args[0];
  return none;
}

function setReplication(...args: Value[]): Value[] {
  if (args.length !== 1)
    failApi("redis.set_repl() requires one argument.", "redis.set_repl() requires two arguments.");
  const [flags] = args;
  if (typeof flags !== "number" || flags < 0 || flags > 3)
    failApi("Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
  // All members execute the script itself, so the flags have no effect.
  return none;
}

const logLevels = { LOG_DEBUG: 0, LOG_VERBOSE: 1, LOG_NOTICE: 2, LOG_WARNING: 3 };

/** Members of the Lua `redis` table. */
type Api = Readonly<Record<string, Value>>;

/** Calls `make` with the Lua rules of each release. Returns a function that selects the result for given rules. */
export function byRules<T>(make: (rules: Rules) => T): (rules: Rules) => T {
  const results = new Map(
    [legacyRules, sampledHashRules, quadraticAppendRules, currentRules].map((rules) => [rules, make(rules)]),
  );
  return (rules) => results.get(rules)!;
}

/** Returns the global variables that refer to the Lua `redis` table. */
export function apiGlobals({ hasExtendedApi }: Rules, redis: Table): Readonly<Record<string, Table>> {
  return hasExtendedApi ? { redis, server: redis } : { redis };
}

function versionApi({ reportsRedis8 }: Rules): Api {
  const version = reportsRedis8 ? redisVersion : legacyRedisVersion;
  return {
    REDIS_VERSION: version,
    REDIS_VERSION_NUM: version.split(".").reduce((number, part) => number * 256 + Number(part), 0),
  };
}

/** Members of the Lua `redis` table that both library functions and scripts can use. */
export const functionApi = (rules: Rules): Api => ({
  call,
  pcall: (...args) => client.call(args),
  log,
  setresp: setProtocol,
  sha1hex,
  error_reply: reply("err"),
  status_reply: reply("ok"),
  set_repl: setReplication,
  REPL_NONE: 0,
  REPL_AOF: 1,
  REPL_SLAVE: 2,
  REPL_REPLICA: 2,
  REPL_ALL: 3,
  ...logLevels,
  acl_check_cmd: checkCommand,
  ...versionApi(rules),
});

/** Members of the Lua `redis` table for scripts: `functionApi` and a few more. */
export const scriptApi = (rules: Rules): Api => ({
  ...functionApi(rules),
  replicate_commands: () => true,
  // No debugger is attached.
  breakpoint: () => false,
  debug: () => none,
});

/** Members of the Lua `redis` table that are available while a function library loads. */
export const loadApi = (rules: Rules): Api => ({ log, ...logLevels, ...versionApi(rules) });
