import { allocate, budget, Exhausted, OutOfMemory, outsideBudget } from "../../lua/budget.ts";
import { LuaError } from "../../lua/error.ts";
import { one } from "../../lua/kinds.ts";
import { textOf } from "../../lua/library/base.ts";
import { fieldOf } from "../../lua/run/access.ts";
import { run as luaRun } from "../../lua/run/current.ts";
import { finish, start } from "../../lua/start.ts";
import { Table } from "../../lua/table.ts";
import type { Values } from "../../lua/value.ts";
import { refusesMemory } from "../executor/command-work.ts";
import type { Execution } from "../executor/execution.ts";
import { requestGrowth } from "../executor/write-memory.ts";
import { overDatabaseLimit } from "../state/scripts/database-growth.ts";
import { overGrowthLimit, overMaxmemory } from "../state/scripts/growth-limit.ts";
import { signatureOf } from "../state/scripts/script-growth.ts";
import { client } from "./redis-library.ts";
import { writeValue } from "./reply.ts";
import { rulesOf, scriptMemoryOf } from "./rules.ts";

/** Estimated memory of one argument as a Lua value, excluding its text. */
const bytesPerArgument = 48;

/** The parameters of one script execution. */
export interface Run {
  /** The script's name in error messages: its hash, or the name of the function. */
  readonly name: string;
  readonly keys: string[];
  readonly argv: string[];
  readonly mayWrite: boolean;
  /**
   * Whether the script declares allow-oom. Undefined if it declares no flags; each of its commands is then
   * checked separately.
   */
  readonly allowsFullMemory: boolean | undefined;
  readonly body: () => Values;
}

/**
 * Runs a script and writes its reply. A script that exceeds its limit on memory or on steps (deterministic
 * units of CPU cost) is aborted. Its work then counts as infinite, so the enclosing transaction is rolled
 * back.
 */
export function runScript(x: Execution, { name, keys, argv, mayWrite, allowsFullMemory, body }: Run): void {
  const { state, out, now } = x;
  const isRead = !state.isInTransaction;
  const isLimited = state.growthLimit.isOn && !isRead;
  const isFull = client.isMemoryFull || (isLimited && state.growthLimit.isFull);
  if (isFull && mayWrite && allowsFullMemory === false) {
    out.error(overMaxmemory);
    return;
  }
  const { databases } = state.growthLimit;
  if (mayWrite && !isRead && allowsFullMemory === false && databases.refusesScript(x.db)) {
    out.error(overDatabaseLimit(x.db));
    return;
  }
  // The flag allow-oom counts as a first write, after which a script may add data to a full database.
  if (!isRead && allowsFullMemory === true) databases.add(x.db, 0);
  client.isMemoryFull = isFull && allowsFullMemory !== true;
  if (isLimited) client.unmeasuredBytes = requestGrowth(x.args);
  const before = out.length;
  const isMeasured = !isRead && !client.isMemoryFull && state.scriptGrowth.shouldMeasure();
  const signature = isMeasured ? signatureOf(x.keyspace, x.command, x.args, 0) : 0;
  const bytesBefore = isMeasured ? state.recordBytes : 0;
  if (isRead) state.budget.begin(now, true);
  const steps = state.budget.stepsOfScript(name, isRead ? state.budget.stepsLeft(true) : x.workLeft);
  start({
    rules: rulesOf(state),
    keys,
    argv,
    steps,
    memoryBytes: scriptMemoryOf(state),
    seed: state.nextScriptSeed(),
  });
  const { randomState } = luaRun;
  client.begin(x, mayWrite);
  client.callerOut = out;
  state.shard.usage.beginScript(x.command, x.args, x.db, keys.length);
  try {
    // KEYS and ARGV count too, since a request can be larger than the memory of a script.
    allocate(x.args.to - x.args.from + bytesPerArgument * x.args.count);
    writeValue(out, one(body()), client.out.protocol);
    x.work += steps - budget.steps;
  } catch (error) {
    out.truncate(before);
    if (error instanceof Exhausted) {
      // Other aborts are charged their whole time limit after the rollback.
      if (!isRead && state.budget.error === overMaxmemory) x.executor.costlySteps += steps - budget.steps;
      x.work = Number.POSITIVE_INFINITY;
      if (error instanceof OutOfMemory && client.isLimitedByWrites) state.budget.abortForMemory();
      state.budget.abortScript(name, steps, error instanceof OutOfMemory ? error.message : undefined);
      if (isRead) state.budget.recordAbort(out);
      out.error(state.budget.error);
    } else if (error instanceof LuaError) {
      x.work += steps - budget.steps;
      const text = `${messageOf(error)} script: ${name}, on ${error.source}:${error.line}.`;
      client.writeError(out, error.value, text);
    } else throw error;
  } finally {
    // If the script used random numbers, advance the revision, so that the next script gets a new seed.
    if (luaRun.randomState !== randomState && state.isInTransaction) x.changed = true;
    if (isMeasured) state.scriptGrowth.record(signature, state.recordBytes - bytesBefore);
    state.shard.usage.end();
    client.end();
    finish();
  }
  // Growth in proportion to the request was accounted for when the script was admitted.
  if (
    isLimited &&
    Math.abs(client.addedBytes) > requestGrowth(x.args) &&
    !state.growthLimit.add(client.addedBytes)
  )
    state.budget.error ||= overGrowthLimit;
}

/** The message of a Lua error, starting with its error code. */
export function messageOf({ value }: LuaError): string {
  const message = value instanceof Table ? fieldOf(value, "err") : undefined;
  if (typeof message === "string") return message;
  return `ERR ${value instanceof Table ? "unknown error" : outsideBudget(() => textOf(value))}`;
}

/** Replies with an error and returns true if KEYS and ARGV would not fit beside the copies of the request. */
export function refusesArguments(x: Execution): boolean {
  return refusesMemory(x, 3 * (x.args.to - x.args.from) + bytesPerArgument * x.args.count);
}
