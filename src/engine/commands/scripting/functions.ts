import { KvorumError } from "../../../base/errors.ts";
import type { Glob } from "../../../base/glob.ts";
import { limits } from "../../../base/limits.ts";
import { budget, Exhausted, OutOfMemory } from "../../../lua/budget.ts";
import { LuaError } from "../../../lua/error.ts";
import { finish, start } from "../../../lua/start.ts";
import { wrongFooter } from "../../../rdb/dump.ts";
import { decodeFunctions, encodeFunctions } from "../../../rdb/functions.ts";
import {
  stepsPerCompiledByte,
  stepsPerGeneratedByte,
  stepsPerLookup,
  stepsPerMs,
  stepsPerPackedByte,
  stepsPerPatternStep,
  stepsPerThrow,
} from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { readLibraryName } from "../../scripts/library-head.ts";
import { cacheProgram, LibraryProgram, programOfLibrary } from "../../scripts/library-program.ts";
import { client } from "../../scripts/redis-library.ts";
import { rulesOf, scriptMemoryOf } from "../../scripts/rules.ts";
import { messageOf, refusesArguments, runScript } from "../../scripts/run-script.ts";
import { oversizedSource, oversizedStoredSource } from "../../scripts/source-size.ts";
import {
  type FunctionInfo,
  type Library,
  metadataBytesOf,
  tooManyLibraries,
} from "../../state/scripts/functions.ts";
import { addWork } from "../../structures/added-work.ts";
import { isTooRecent, recentPayloadAt } from "../dump/recent-payloads.ts";
import { readPattern } from "../keys/key-walk.ts";
import { readKeyCount } from "../shared/key-count.ts";
import { chargeCompilation } from "./scripts.ts";

/** FCALL and the FUNCTION commands. See src/engine/scripts/README.md. */
export const functionCommands: EngineCommands = {
  fcall: { run: (x) => call(x, true), since: 7, allocates: "script", event: "none", isTransaction: true },
  fcall_ro: { run: (x) => call(x, false), since: 7, allocates: "none", event: "none", isTransaction: true },
  "function|load": { run: load, since: 7, allocates: "request", event: "none" },
  "function|delete": { run: remove, since: 7, allocates: "none", event: "none" },
  "function|flush": { run: flush, since: 7, allocates: "none", event: "none" },
  "function|restore": {
    run: restore,
    since: 7,
    newArguments: recentPayloadAt(2),
    allocates: "request",
    event: "none",
  },
  "function|list": { run: list, since: 7, allocates: "none", event: "none" },
  "function|dump": { run: dump, since: 7, allocates: "none", event: "none" },
  "function|stats": { run: stats, since: 7, allocates: "none", event: "none" },
  "kvorum|library": { run: copyLibrary, since: 9, allocates: "request", event: "none" },
};

function call(x: Execution, mayWrite: boolean): void {
  const { args, state } = x;
  const known = state.functions.find(args.text(1));
  if (known === undefined) {
    x.out.error("ERR Function not found");
    return;
  }
  const count = readKeyCount(x, "ERR Bad number of keys provided");
  if (count < 0) return;
  const isReadOnly = known.info.flags.includes("no-writes");
  if (!mayWrite && !isReadOnly) {
    x.out.error("ERR Can not execute a script with write flag using *_ro command.");
    return;
  }
  // The call was routed as a read, but a log entry has since replaced the function with one that writes.
  // Writing outside the Raft log would change only this cluster member.
  if (!isReadOnly && !state.isInTransaction) {
    x.out.error("TRYAGAIN the function was just replaced by one that writes, and was not run: call it again");
    return;
  }
  const refusal = oversizedStoredSource(x, known.library);
  if (refusal !== "") {
    x.out.error(refusal);
    return;
  }
  if (refusesArguments(x)) return;
  const keys: string[] = [];
  const argv: string[] = [];
  for (let i = 3; i < args.count; i++) (i < 3 + count ? keys : argv).push(args.text(i));
  const name = known.info.name;
  const program = programOfLibrary(
    state.functions,
    known.library,
    rulesOf(state),
    state.limits.compiledBytesMax,
  );
  chargeCompilation(x, `#${known.library.name}`, program);
  // Lua needs each command's reply synchronously, so even a read-only function cannot run commands in time
  // slices.
  x.maySlice = false;
  const allowsFullMemory = known.info.flags.includes("allow-oom");
  runScript(x, {
    name,
    keys,
    argv,
    mayWrite: !isReadOnly,
    allowsFullMemory,
    body: () => program.call(name.toLowerCase()),
  });
}

// ---- Loading libraries

/** A library that has been compiled and has registered its functions, but is not stored yet. */
interface Loaded {
  readonly name: string;
  readonly functions: readonly FunctionInfo[];
  readonly code: string;
  readonly program: LibraryProgram;
}

function load(x: Execution): void {
  const { args, state, out } = x;
  let replaces = false;
  for (let i = 2; i < args.count - 1; i++) {
    if (!args.is(i, "replace")) {
      out.error(`ERR Unknown option given: ${args.text(i)}`);
      return;
    }
    replaces = true;
  }
  const loaded = prepare(x, args.text(args.count - 1));
  if (typeof loaded === "string") {
    out.error(loaded);
    return;
  }
  const old = state.functions.libraries.get(loaded.name);
  if (old !== undefined && !replaces && !repeatsCopy(x, loaded.name, loaded.code)) {
    out.error(`ERR Library '${loaded.name}' already exists`);
    return;
  }
  const refusal = state.functions.refusalOf(loaded.functions, loaded.code.length, old);
  if (refusal !== "") {
    out.error(refusal);
    return;
  }
  const otherBytes = state.functions.metadataBytes - metadataBytesOf(old?.functions ?? []);
  if (isTooMuchMetadata(x, otherBytes + metadataBytesOf(loaded.functions))) {
    out.error(tooMuchMetadata(x));
    return;
  }
  cacheProgram(
    state.functions.add(loaded.name, loaded.functions, loaded.code),
    loaded.program,
    x.state.limits.compiledBytesMax,
  );
  recordChanges(x, [loaded.name]);
  out.bulkText(loaded.name);
}

/** Compiles a library and lets it register its functions. Returns an error message if that fails. */
function prepare(x: Execution, code: string): Loaded | string {
  const refusal = oversizedSource(x, "library", code);
  if (refusal !== "") return refusal;
  const head = readLibraryName(code);
  if ("error" in head) return `ERR ${head.error}`;
  x.work += stepsPerCompiledByte * code.length;
  const rules = rulesOf(x.state);
  let program: LibraryProgram;
  try {
    program = new LibraryProgram(code, rules, (length) => {
      if (rules.hasCalibratedCosts) x.work += stepsPerGeneratedByte * length;
    });
  } catch (error) {
    if (error instanceof LuaError) return `ERR Error compiling function: ${String(error.value)}`;
    throw error;
  }
  const steps = Math.min(x.workLeft, x.state.limits.libraryLoadWorkMax);
  start({ rules, keys: [], argv: [], steps, memoryBytes: scriptMemoryOf(x.state), seed: 0 });
  client.beginLoading(x);
  try {
    const functions = [...program.load().values()].map(({ name, description, flags }) => {
      return { name, ...(description !== undefined && { description }), flags };
    });
    if (
      metadataBytesOf(functions) >
      (rules.limitsSizes ? limits.functionMetadataBytesMax : legacyMetadataBytesMax)
    )
      return `TOO_LARGE the names and descriptions of a library's functions may have ${limits.functionMetadataBytesMax} bytes`;
    return functions.length === 0
      ? "ERR No functions registered"
      : { name: head.name, functions, code, program };
  } catch (error) {
    if (error instanceof OutOfMemory)
      return `TOO_LARGE the library uses more than ${error.message} while it is loaded`;
    if (error instanceof Exhausted) return "ERR Error registering functions: FUNCTION LOAD timeout";
    if (error instanceof LuaError) return `ERR Error registering functions: ${messageOf(error)}`;
    throw error;
  } finally {
    if (rules.hasCalibratedCosts) x.work += steps - Math.max(budget.steps || 0, 0);
    finish();
  }
}

/**
 * Maximum bytes of a library's function names, descriptions and flags in log entries of release 0.1.0. That
 * release had no limit, but could not have written more into a snapshot.
 */
const legacyMetadataBytesMax = 69_206_016; // 66 MiB

/** Whether `bytes` bytes of function names, descriptions and flags exceed the limit for all libraries. */
function isTooMuchMetadata(x: Execution, bytes: number): boolean {
  return x.state.rules.boundedLibraries && bytes > x.state.limits.scriptsBytesMax;
}

function tooMuchMetadata(x: Execution): string {
  return `TOO_LARGE the names and descriptions of all functions may have ${x.state.limits.scriptsBytesMax} bytes`;
}

function remove(x: Execution): void {
  const name = x.args.text(2);
  if (x.state.functions.delete(name) || repeatsCopy(x, name, "")) {
    recordChanges(x, [name]);
    x.out.ok();
  } else x.out.error("ERR Library not found");
}

function flush(x: Execution): void {
  const { args, state, out } = x;
  if (args.count > 3) {
    out.error(
      `ERR unknown subcommand or wrong number of arguments for '${args.text(1)}'. Try FUNCTION HELP.`,
    );
    return;
  }
  if (args.count === 3 && !args.is(2, "sync") && !args.is(2, "async")) {
    out.error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
    return;
  }
  const names = state.functions.sorted.map(({ name }) => name);
  state.functions.flush();
  recordChanges(x, names);
  out.ok();
}

// ---- Keeping shards equal

/** In a sharded cluster, records that libraries have just been loaded or deleted. */
function recordChanges(x: Execution, names: readonly string[]): void {
  const { functions, rules, shard, now, wallAheadMs } = x.state;
  if (!rules.sharedLibraries || !shard.isActive) return;
  const { changes, libraries } = functions;
  for (const name of names)
    changes.set(name, {
      atMs: Math.max(Math.floor(now + wallAheadMs), changes.get(name).atMs + 1),
      isCopy: false,
    });
  addWork(x, names.length * stepsPerLookup);
  if (names.some((name) => !libraries.has(name))) addWork(x, changes.trim(libraries) * stepsPerLookup);
}

/**
 * Whether a client's change was already copied from another shard. A cluster client sends it to every shard, and
 * expects it to succeed at each. `code` is "" for a deletion.
 */
function repeatsCopy({ state: { functions, shard } }: Execution, name: string, code: string): boolean {
  if (!shard.isActive || !functions.changes.get(name).isCopy) return false;
  const library = functions.libraries.get(name);
  return code === (library === undefined ? "" : functions.codeOf(library));
}

/**
 * KVORUM LIBRARY name expected time code: loads a library, or deletes it if `code` is empty, and replies 1. Replies 0
 * and changes nothing unless its last change had the time `expected`, which is -1 for an unknown library.
 */
function copyLibrary(x: Execution): void {
  const { args, state, out } = x;
  const { functions } = state;
  const [name, code] = [args.text(2), args.text(5)];
  const lastMs = functions.changes.get(name).atMs || (functions.libraries.has(name) ? 0 : -1);
  if (lastMs !== Number(args.integer(3))) {
    out.integer(0);
    return;
  }
  const error = code === "" ? "" : add(x, [code], "replace");
  if (error !== "") {
    out.error(error);
    return;
  }
  if (code === "" && functions.delete(name)) recordChanges(x, [name]);
  functions.changes.set(name, { atMs: Number(args.integer(4) ?? 0), isCopy: true });
  out.integer(1);
}

// ---- Listing, dumping and restoring libraries

function list(x: Execution): void {
  const { args, state, out } = x;
  let glob: Glob | undefined;
  let hasCode = false;
  for (let i = 2; i < args.count; i++) {
    if (args.is(i, "withcode") && !hasCode) hasCode = true;
    else if (args.is(i, "libraryname") && glob === undefined) {
      if (++i === args.count) {
        out.error("ERR library name argument was not given");
        return;
      }
      glob = readPattern(x, i);
      if (glob === undefined) return;
    } else {
      out.error(`ERR Unknown argument ${args.text(i)}`);
      return;
    }
  }
  const wanted = state.functions.sorted.filter(({ name }) => glob === undefined || matches(glob, name));
  out.array(wanted.length);
  for (const library of wanted) writeLibrary(x, library, hasCode);
  const { libraries, functionCount, bytes } = state.functions;
  const matching = (glob?.steps ?? 0) * stepsPerPatternStep;
  addWork(x, (libraries.size + functionCount) * stepsPerLookup + matching + (hasCode ? bytes : 0));
}

function matches(glob: Glob, name: string): boolean {
  const bytes = Buffer.from(name, "latin1");
  return glob.matches(bytes, 0, bytes.length);
}

function writeLibrary({ state, out }: Execution, library: Library, hasCode: boolean): void {
  out.map(hasCode ? 4 : 3);
  for (const word of ["library_name", library.name, "engine", "LUA", "functions"]) out.bulkText(word);
  out.array(library.functions.length);
  for (const { name, description, flags } of library.functions) {
    out.map(3);
    for (const word of ["name", name, "description"]) out.bulkText(word);
    if (description === undefined) out.null();
    else out.bulkText(description);
    out.bulkText("flags");
    out.set(flags.length);
    for (const flag of flags) out.simple(flag);
  }
  if (!hasCode) return;
  out.bulkText("library_code");
  out.bulkText(state.functions.codeOf(library));
}

function stats({ state, out }: Execution): void {
  out.map(2);
  out.bulkText("running_script");
  // No script can be running, since scripts finish before any other command executes.
  out.null();
  out.bulkText("engines");
  out.map(1);
  out.bulkText("LUA");
  out.map(2);
  out.bulkText("libraries_count");
  out.integer(state.functions.libraries.size);
  out.bulkText("functions_count");
  out.integer(state.functions.functionCount);
}

function dump(x: Execution): void {
  const { state, out } = x;
  addWork(x, state.functions.bytes * stepsPerPackedByte);
  const { functions } = state;
  const payload = encodeFunctions(
    functions.sorted.map((library) => Buffer.from(functions.codeOf(library), "latin1")),
  );
  out.bulk(payload, 0, payload.length);
}

/** FUNCTION RESTORE: atomically loads all libraries of a FUNCTION DUMP payload. */
function restore(x: Execution): void {
  const { args, out } = x;
  const policy = args.count > 3 ? args.text(3).toLowerCase() : "append";
  if (args.count > 4) {
    out.error(
      `ERR unknown subcommand or wrong number of arguments for '${args.text(1)}'. Try FUNCTION HELP.`,
    );
    return;
  }
  if (!["flush", "append", "replace"].includes(policy)) {
    out.error("ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
    return;
  }
  let codes: Buffer[];
  try {
    if (isTooRecent(x, 2)) throw wrongFooter();
    const bytesMax = x.state.rules.boundedLibraries ? x.state.limits.scriptsBytesMax : undefined;
    codes = decodeFunctions(args.bytes, args.start[2]!, args.end[2]!, bytesMax);
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    addWork(x, args.lengthOf(2) * stepsPerCompiledByte);
    x.extraWork += stepsPerThrow;
    out.error(`${error.code} ${error.message}`);
    return;
  }
  for (const { length } of codes) addWork(x, length * stepsPerPackedByte + stepsPerLookup);
  const error = add(
    x,
    codes.map((code) => code.toString("latin1")),
    policy,
  );
  if (error === "") out.ok();
  else out.error(error);
}

function add(x: Execution, codes: readonly string[], policy: string): string {
  const { functions } = x.state;
  const { transactionWorkMax } = x.state.limits;
  // The compiled code of all libraries may not fit on the heap, so each is compiled again on its first call.
  const added: Omit<Loaded, "program">[] = [];
  let metadataBytes = 0;
  for (const code of codes) {
    if (x.work > Math.min(x.workLeft, transactionWorkMax))
      return `TOO_LARGE the libraries take longer than ${transactionWorkMax / stepsPerMs} ms to load: restore fewer at a time`;
    const loaded = prepare(x, code);
    if (typeof loaded === "string") return loaded;
    metadataBytes += metadataBytesOf(loaded.functions);
    if (isTooMuchMetadata(x, metadataBytes)) return tooMuchMetadata(x);
    added.push({ name: loaded.name, functions: loaded.functions, code });
  }
  const kept = policy === "flush" ? [] : functions.sorted;
  const replaced = new Map(added.map(({ name, code }) => [name, code]));
  const clash =
    policy === "append" &&
    kept.find(({ name }) => replaced.has(name) && !repeatsCopy(x, name, replaced.get(name)!));
  if (clash) return `ERR Library ${clash.name} already exists`;
  const remaining = kept.filter(({ name }) => !replaced.has(name));
  const names = new Set(remaining.flatMap((library) => namesOf(library)));
  for (const library of added) {
    const taken = namesOf(library).find((name) => names.has(name));
    if (taken !== undefined) return `ERR Function ${taken} already exists`;
    for (const name of namesOf(library)) names.add(name);
  }
  const bytes = added.reduce((sum, { code }) => sum + code.length, 0);
  // Before engine version 8 (the version of the rules for applying log entries), the libraries that are
  // replaced also count towards the limit.
  const keptBytes = (x.state.rules.boundedLibraries ? remaining : kept).reduce(
    (sum, library) => sum + library.bytes,
    0,
  );
  if (bytes + keptBytes > x.state.limits.scriptsBytesMax) return tooManyLibraries(x.state.limits);
  for (const library of remaining) metadataBytes += metadataBytesOf(library.functions);
  if (isTooMuchMetadata(x, metadataBytes)) return tooMuchMetadata(x);
  const flushed = policy === "flush" ? functions.sorted.map(({ name }) => name) : [];
  if (policy === "flush") functions.flush();
  for (const { name, functions: info, code } of added) functions.add(name, info, code);
  recordChanges(x, [...flushed, ...replaced.keys()]);
  return "";
}

function namesOf({ functions }: { readonly functions: readonly FunctionInfo[] }): string[] {
  return functions.map(({ name }) => name.toLowerCase());
}
