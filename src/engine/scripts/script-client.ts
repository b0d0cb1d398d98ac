import { limits } from "../../base/limits.ts";
import { allocateBuffer } from "../../base/memory/allocations.ts";
import {
  allocateExternal,
  allocateString,
  budget,
  Exhausted,
  OutOfMemory,
  spend,
  spendReduced,
} from "../../lua/budget.ts";
import { exactTextOfNumber } from "../../lua/numbers/format.ts";
import { Table } from "../../lua/table.ts";
import type { Value } from "../../lua/value.ts";
import { Arguments } from "../../protocol/arguments.ts";
import type { Requirement } from "../../protocol/command-observer.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { isFieldExpiry } from "../../protocol/commands/families/types/hash.ts";
import { originalName } from "../../protocol/commands/renames.ts";
import { arityFits, commands, findCommand, findSubcommand } from "../../protocol/commands/table.ts";
import type { ReplyWriter } from "../../protocol/reply-writer.ts";
import { writeNumber, writeText } from "../../protocol/text-bytes.ts";
import { stepsPerArgument, stepsPerCommand, stepsPerThrow, stepsSavedByScript } from "../costs.ts";
import { callWriter } from "../executor/call-writer.ts";
import type { Execution, NestedExecutor } from "../executor/execution.ts";
import { requirementOf } from "../executor/requirement.ts";
import { partialRefusal, slotRefusal } from "../executor/slot-check.ts";
import { requestWork } from "../executor/work.ts";
import { addsData } from "../executor/write-memory.ts";
import { overMaxmemory } from "../state/scripts/growth-limit.ts";
import type { State } from "../state/state.ts";
import type { Denial } from "../state/users/permissions.ts";
import { denialMessage, denialOf, deniedObject, type User } from "../state/users/user.ts";
import { bytesAdded, bytesOfTargets } from "../types/added-bytes.ts";
import { type EngineRules, engineVersionMax } from "../version.ts";
import { answerOwn, isOwn } from "./own-commands.ts";
import { ReplyReader } from "./reply-reader.ts";

/** The client behind redis.call. A script has its own database, protocol and permissions. */
export class ScriptClient {
  state!: State;
  #executor!: NestedExecutor;
  db = 0;
  /** Whether a function library is being loaded, during which no commands may be called. */
  isLoading = false;
  /** The user whose permissions the script has; undefined if it is unrestricted. */
  user: User | undefined;
  /** Whether the script may run commands that write. */
  mayWrite = true;
  /**
   * Whether commands that allocate memory are rejected. As in Redis, the script's first write clears this, so
   * that it is not stopped halfway.
   */
  isMemoryFull = false;
  /** Whether a command that adds data aborts the script, even after its first write. */
  isMemoryExhausted = false;
  /** Whether the caller expects commands such as KEYS to cover only this shard. */
  coversOneShard = false;
  /** Whether LEASE GRANT is rejected. */
  hasTooManyLeases = false;
  /** The net growth caused by the script, if its log entry has a `GrowthLimit`. */
  addedBytes = 0;
  /** The bytes of small string writes that need not be measured, because admission has reserved them. */
  unmeasuredBytes = 0;
  /** Number of `redis.log` calls that the script has made. */
  logged = 0;
  readonly out: ReplyWriter = callWriter;
  /** The reply writer of the client that runs the script. */
  callerOut: ReplyWriter = this.out;
  readonly args: Arguments = new Arguments();
  readonly #reader = new ReplyReader();
  /**
   * Errors of called commands. They are already in the error statistics, so they are not counted again if the
   * script passes them on to its client.
   */
  readonly #countedErrors = new WeakSet<Table>();
  /**
   * The error of the script's last command that needs a later engine version. The script sees only the error, which
   * is the same on all members and in all releases. Its client also gets an explanation.
   */
  #withheld: { readonly error: string; readonly requirement: Requirement } | undefined;
  #bytes: Buffer = allocateBuffer(retainedBytesMax);
  /** Whether the script's values and writes are charged to the same memory budget. */
  #sharesMemory = false;
  /** The part of that budget that the values may use. */
  #luaBytesMax = 0;

  /** Prepares the client for the next script. */
  begin({ state, executor, db }: Execution, mayWrite: boolean): void {
    this.state = state;
    this.#executor = executor;
    this.db = db;
    this.mayWrite = mayWrite;
    this.isLoading = false;
    this.logged = 0;
    this.addedBytes = 0;
    this.out.protocol = 2;
    this.out.limitBytes = state.limits.outputBytesMax;
    this.#sharesMemory = state.budget.limitsMemory && state.isInTransaction && state.rules.freeMemoryBudgets;
    if (!this.#sharesMemory) return;
    this.#luaBytesMax = budget.initialBytesMax;
    this.#limitLuaMemory();
  }

  /** Prepares the client for a library of functions that is being loaded. */
  beginLoading(x: Execution): void {
    this.begin(x, false);
    this.isLoading = true;
  }

  /** Executes one command. An error is returned as a table with the field `err`. */
  call(values: readonly Value[]): Value {
    const refusal = this.#encode(values);
    if (refusal !== "") return this.#refuse(refusal, values);
    const { out } = this;
    const command = this.#find();
    const error = this.#refusalOf(command);
    if (error !== "") {
      this.callerOut.observer?.onScriptRejection(command, error);
      this.#noteFailure(error);
      return this.#counted(this.#refuse(error, values));
    }
    const { errors, hits, misses } = out;
    if (this.#sharesMemory) this.#executeSharingMemory(command!);
    else this.#execute(command!);
    if (out.overflowed)
      throw new OutOfMemory(`${Math.floor(out.limitBytes / 2 ** 20)} MiB of memory for one reply`);
    const failure = out.errors === errors ? undefined : out.buffer.toString("latin1", 1, out.length - 2);
    this.callerOut.observer?.onScriptCommand(command!, this.args, this.db, failure);
    this.callerOut.observer?.onScriptReads(this.db, out.hits - hits, out.misses - misses);
    if (failure !== undefined) this.#noteFailure(failure);
    spendReduced(out.length >>> 2, out.length);
    // The encoded reply and its Lua value exist at the same time.
    allocateExternal(out.length);
    allocateString(out.length);
    allocateExternal(-out.length);
    const value = this.#reader.read(out);
    if (out.buffer.length > retainedBytesMax) out.flush(() => true);
    else out.truncate(0);
    return failure !== undefined && value instanceof Table ? this.#counted(value) : value;
  }

  /** Writes `text` as the reply for an error value that the script has raised or returned. */
  writeError(out: ReplyWriter, error: Value, text: string): void {
    if (error instanceof Table && this.#countedErrors.has(error)) out.countedError(text);
    else out.error(text);
    if (this.#withheld !== undefined && text.includes(this.#withheld.error))
      out.attributeError(this.#withheld.requirement);
  }

  /** Updates `#withheld` after the command in `args` has failed. */
  #noteFailure(error: string): void {
    const { args, state } = this;
    if (state.version === engineVersionMax) return;
    if (error === this.#withheld?.error) this.#withheld = undefined;
    const command = findAnyCommand(args);
    if (command === undefined || !arityFits(command, args.count) || isForbiddenById[command.id]) return;
    const requirement = requirementOf(command, args, this.#executor.table.commandsById[command.id]);
    if (requirement.since > state.version) this.#withheld = { error, requirement };
  }

  #counted(error: Table): Table {
    this.#countedErrors.add(error);
    return error;
  }

  #refuse(message: string, values: readonly Value[]): Table {
    spend(stepsOfArguments(values));
    return errorOf(message);
  }

  /** Whether the script's user may execute a command. Returns an error message if the command is invalid. */
  mayCall(values: readonly Value[]): boolean | string {
    spend(stepsOfArguments(values));
    const refusal = this.#encode(values);
    if (refusal !== "") return refusal;
    const command = this.#find();
    if (command === undefined) {
      this.#noteFailure(invalidCommandToCheck);
      return invalidCommandToCheck;
    }
    return this.#denialOf(command) === undefined;
  }

  #denialOf(command: Command): Denial | undefined {
    const { user, args, state } = this;
    if (user === undefined) return undefined;
    // The check of an index compares all its prefixes, or fails to parse them.
    if (command.group === "search") spend(stepsPerThrow + limits.searchPrefixesMax * stepsPerArgument);
    return denialOf(user, command, args, this.db, state.version, state.indexes);
  }

  /**
   * The command or subcommand in `args`. A command that needs a later engine version is treated as unknown.
   * Members on earlier releases do not know it, and all must return the same error, because a script can store
   * it.
   */
  #find(): Command | undefined {
    const command = findAnyCommand(this.args);
    return command !== undefined && this.#executor.isDefined(command) ? command : undefined;
  }

  /** Executes a command with the memory that the Lua values leave, and then limits those to the rest. */
  #executeSharingMemory(command: Command): void {
    const luaBytes = budget.bytes + this.#luaBytesMax - budget.bytesMax;
    this.state.budget.bytesLeft -= luaBytes;
    this.#execute(command);
    this.state.budget.bytesLeft += luaBytes;
    this.#limitLuaMemory();
  }

  /** Whether the writes of the transaction have lowered the limit on Lua values. */
  get isLimitedByWrites(): boolean {
    return this.#sharesMemory && this.#luaBytesMax < budget.initialBytesMax;
  }

  #limitLuaMemory(): void {
    const excess = Math.max(0, this.#luaBytesMax - this.state.budget.bytesLeft);
    this.#luaBytesMax -= excess;
    budget.bytesMax -= excess;
  }

  #execute(command: Command): void {
    if (isOwn(command, this.state.version)) {
      answerOwn(this, command);
      return;
    }
    if (this.isMemoryExhausted && addsData(command)) {
      this.state.budget.error = overMaxmemory;
      throw new Exhausted();
    }
    if (command.isWrite) this.isMemoryFull = false;
    const { state, args, db, out } = this;
    const { errors } = out;
    const isMeasured = state.growthLimit.isOn && command.isWrite && !this.#isCoveredByRequest(command);
    const before = isMeasured ? bytesOfTargets(state.keyspaces[db]!, command, args) : 0;
    budget.steps -= this.#executor.executeInside(command, args, db, out, budget.steps);
    if (budget.steps < 0) throw new Exhausted();
    if (isMeasured && out.errors === errors)
      this.addedBytes += bytesAdded(state.keyspaces[db]!, command, args, before);
    if (!command.isWrite && budget.rules.hasCalibratedCosts) budget.steps += stepsSavedByScript;
  }

  /** Puts the arguments of a command into `args`. Returns an error message, or "" if they are valid. */
  #encode(values: readonly Value[]): string {
    const { args } = this;
    if (this.isLoading) return "ERR redis.call/pcall can only be called inside a script invocation";
    if (values.length === 0) return "ERR Please specify at least one argument for this redis lib call";
    args.reserve(values.length);
    const name = this.#originalName(values[0]);
    let at = 0;
    for (let i = 0; i < values.length; i++) {
      const word = i === 0 ? name : values[i];
      args.start[i] = at;
      if (typeof word === "number" && isShortInteger(word) && at + digitsMax <= this.#bytes.length) {
        at = writeNumber(this.#bytes, at, word);
        args.end[i] = at;
        continue;
      }
      let text: string;
      if (typeof word === "string") text = word;
      else if (typeof word === "number") text = exactTextOfNumber(word);
      else return "ERR Lua redis lib command arguments must be strings or integers";
      if (text.length > limits.valueBytesMax && budget.rules.limitsSizes) return valueTooLong;
      if (at + text.length > limits.commandBytesMax) return commandTooLong;
      if (at + text.length > this.#bytes.length) this.#grow(at, text.length);
      at += writeText(this.#bytes, at, text);
      args.end[i] = at;
    }
    args.bytes = this.#bytes;
    args.count = values.length;
    args.from = 0;
    args.to = at;
    return "";
  }

  /** Applies `rename-command` to the first argument of a call. */
  #originalName(name: Value): Value {
    const { renames } = this.state.settings;
    return renames === undefined || typeof name !== "string" ? name : originalName(renames, name);
  }

  #grow(used: number, more: number): void {
    // Each byte costs one step (unit of CPU cost) whether the command is executed or rejected. If the script
    // cannot afford that, abort it before allocating.
    if (used + more > budget.steps) throw new Exhausted();
    const bytesMax = this.state.limits.workingBytesMax / 2;
    if (used + more > bytesMax)
      throw new OutOfMemory(`${Math.floor(bytesMax / 2 ** 20)} MiB of memory for one command`);
    spend(more);
    const grown = allocateBuffer(Math.min(2 * (used + more), Math.floor(bytesMax), limits.commandBytesMax));
    this.#bytes.copy(grown, 0, 0, used);
    this.#bytes = grown;
  }

  #isCoveredByRequest({ id }: Command): boolean {
    if (this.addedBytes !== 0 || this.#executor.table.commandsById[id]?.allocates !== "request") return false;
    this.unmeasuredBytes -= 2 * (this.args.to - this.args.from);
    return this.unmeasuredBytes >= 0;
  }

  /** Resets the client after a script, and releases buffers that grew for a large command. */
  end(): void {
    if (this.#bytes.length > retainedBytesMax) this.#bytes = allocateBuffer(retainedBytesMax);
    this.isMemoryFull = false;
    this.#withheld = undefined;
    this.callerOut = this.out;
    this.args.clear();
    this.args.release();
    if (this.out.length > 0 || this.out.overflowed) this.out.flush(() => true);
    this.out.overflowed = false;
  }

  /** Returns why a script may not run this command, or "" if it may. The checks are in Redis' order. */
  #refusalOf(command: Command | undefined): string {
    const { args, state } = this;
    if (command === undefined) return "ERR Unknown Redis command called from script";
    const legacy = state.version === engineVersionMax ? undefined : legacyArities.get(command.fullName);
    if (!arityFits(legacy === undefined || state.rules[legacy.until] ? command : legacy, args.count))
      return "ERR Wrong number of args calling Redis command from script";
    if (isForbiddenById[command.id] || !(isOwn(command, state.version) || this.#executor.has(command)))
      return "ERR This Redis command is not allowed from script";
    const denial = this.#denialOf(command);
    if (denial !== undefined) {
      const { reason } = denial;
      const object = deniedObject(denial, command, args);
      state.users.onDenied({ reason, context: "lua", object, user: this.user!.name, out: this.callerOut });
      if (!state.rules.redis8Replies && reason !== "database") return legacyDenials[reason];
      return `ERR ACL failure in script: ${denialMessage(denial, this.user!.name, command)}`;
    }
    // A read-only script runs on only one member, so it may not publish. Redis forbids that too.
    if ((command.isWrite || command.publishes !== undefined) && !this.mayWrite)
      return "ERR Write commands are not allowed from read-only scripts.";
    if (this.isMemoryFull && (command.denyOom || (!state.rules.redis8Replies && isFieldExpiry(command))))
      return overMaxmemory;
    if (this.hasTooManyLeases && command.grantsLease) return tooManyLeases;
    return (state.shard.isActive && this.#refusalOfSlots(command)) || this.#refusalOfSize(command);
  }

  /** Rejects keys of other shards. A client would follow MOVED or TRYAGAIN, and run the whole script again. */
  #refusalOfSlots(command: Command): string {
    const refusal = slotRefusal(this.state, command, this.args, this.db);
    if (refusal === "") return partialRefusal(this.state, command, this.args, this.db, this.coversOneShard);
    return refusal.startsWith("ERR ") ? refusal : nonLocalKey;
  }

  /**
   * Enforces the same size limits as for regular clients. Returns an error message, or "" if they are met.
   */
  #refusalOfSize(command: Command): string {
    const { args } = this;
    if (args.to <= limits.keyBytesMax && args.count <= limits.quickArgumentsMax) return "";
    const { argumentsMax, commandWorkMax } = this.state.limits;
    if (args.count > argumentsMax || requestWork(command, args) > commandWorkMax)
      return `TOO_LARGE '${command.fullName}' with ${args.count} arguments would take too long: split it`;
    for (let i = command.firstKey; i > 0 && i <= lastKeyOf(command, args); i += command.keyStep)
      if (args.lengthOf(i) > limits.keyBytesMax)
        return `TOO_LARGE a key may have ${limits.keyBytesMax} bytes`;
    return "";
  }
}

/**
 * The error for an oversized argument. A script can get such a long string only from a reply, such as that of
 * DUMP.
 */
const valueTooLong = `TOO_LARGE an argument may have ${limits.valueBytesMax} bytes`;
const commandTooLong = `TOO_LARGE a command may have ${limits.commandBytesMax} bytes`;

const invalidCommandToCheck = "ERR Invalid command passed to redis.acl_check_cmd()";

/** Returns the command or subcommand in `args`, whichever engine version it needs. */
function findAnyCommand(args: Arguments): Command | undefined {
  const top = findCommand(args);
  return top !== undefined && top.children.length > 0 && args.count > 1 ? findSubcommand(top, args) : top;
}

/** Whether a number is a positive integer that `writeNumber` can write without creating a string. */
function isShortInteger(value: number): boolean {
  return value > 0 && value < 1e15 && Number.isInteger(value);
}

/** The capacity in bytes that `writeNumber` requires. */
const digitsMax = 20;

/** Whether scripts may not call a command. Blocking commands are allowed, and reply immediately. */
const isForbiddenById: readonly boolean[] = commands.map(
  ({ flags }) => flags.includes("noscript") && !flags.includes("blocking"),
);

/** Returns the steps to charge for a command that is encoded but not executed. */
function stepsOfArguments(values: readonly Value[]): number {
  let steps = stepsPerCommand;
  for (const word of values) steps += stepsPerArgument + (typeof word === "string" ? word.length : 0);
  return steps;
}

function lastKeyOf({ lastKey }: Command, { count }: Arguments): number {
  return lastKey < 0 ? count + lastKey : lastKey;
}

/**
 * The arities that have changed, with the rule that changed them. A script can store the error that it gets, so old log
 * entries must replay with the old arities.
 */
const legacyArities: ReadonlyMap<string, Pick<Command, "arity"> & { readonly until: keyof EngineRules }> =
  new Map([
    ["backup|begin", { arity: 2, until: "redis8Arguments" }],
    ["kvorum|join", { arity: -5, until: "redis8Arguments" }],
    ["json.merge", { arity: 4, until: "documentOptions" }],
    ["kvorum|track", { arity: 4, until: "fallbackReturns" }],
  ]);

/** The errors of Redis 7.0 for a denied command. */
const legacyDenials: Readonly<Record<Exclude<Denial["reason"], "database">, string>> = {
  command: "ERR The user executing the script can't run this command or subcommand",
  key: "ERR The user executing the script can't access at least one of the keys mentioned in the command arguments",
  channel: "ERR The user executing the script can't publish to the channel mentioned in the command",
};

const nonLocalKey = "ERR Script attempted to access a non local key in a cluster node";

export function errorOf(message: string): Table {
  return Table.of({ err: message, ignore_error_stats_update: true });
}

/** Maximum size in bytes of a command or reply buffer that is retained for reuse. */
const retainedBytesMax = 65_536;

export const tooManyLeases =
  "OOM too many leases: they may use a quarter of 'maxmemory'. Revoke some, or raise it";
