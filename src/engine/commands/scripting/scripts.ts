import { LuaError } from "../../../lua/error.ts";
import { stepsPerCompiledByte, stepsPerGeneratedByte } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { nameAt, nameOfScript, type Program, scriptPrograms } from "../../scripts/programs.ts";
import { rulesOf } from "../../scripts/rules.ts";
import { refusesArguments, runScript } from "../../scripts/run-script.ts";
import { oversizedSource, oversizedStoredSource } from "../../scripts/source-size.ts";
import { reject } from "../shared/errors.ts";
import { readKeyCount } from "../shared/key-count.ts";

const runsScript = { since: 7, allocates: "script", event: "none", isTransaction: true } as const;

/** EVAL, EVALSHA and the SCRIPT commands. See src/engine/scripts/README.md. */
export const scriptCommands: EngineCommands = {
  eval: { run: (x) => evaluate(x, true), ...runsScript },
  eval_ro: { run: (x) => evaluate(x, false), ...runsScript },
  evalsha: { run: (x) => evaluateKnown(x, true), ...runsScript },
  evalsha_ro: {
    run: (x) => evaluateKnown(x, false),
    since: 7,
    allocates: "none",
    event: "none",
    isTransaction: true,
  },
  "script|load": { run: load, since: 7, allocates: "request", event: "none" },
  "kvorum|scripttime": { run: setTime, since: 7, allocates: "request", event: "none" },
  "kvorum|scriptpages": { run: limitPages, since: 9, allocates: "none", event: "none" },
  "script|exists": { run: exists, since: 7, allocates: "none", event: "none" },
  "script|show": { run: show, since: 9, allocates: "none", event: "none" },
  "script|flush": { run: flush, since: 7, allocates: "none", event: "none" },
};

function evaluate(x: Execution, mayWrite: boolean): void {
  const keys = readKeyCount(x);
  if (keys < 0) return;
  const text = x.args.text(1);
  const name = nameOfScript(text);
  const { scripts, isInTransaction } = x.state;
  const program = compile(x, name, text);
  if (program === undefined) return;
  // Store the script only if the call goes through the log (and so runs as a transaction), since a read must
  // not change replicated state. A script that runs as a read is already stored, unless it was just flushed.
  if (isInTransaction) {
    if (!scripts.has(name)) x.work += stepsPerCompiledByte * text.length;
    scripts.add(name, text, false);
  }
  run(x, name, program, keys, mayWrite);
}

function evaluateKnown(x: Execution, mayWrite: boolean): void {
  const keys = readKeyCount(x);
  if (keys < 0) return;
  const name = nameAt(x.args, 1);
  const { scripts, isInTransaction } = x.state;
  const refusal = scripts.has(name)
    ? oversizedStoredSource(x, name)
    : "NOSCRIPT No matching script. Please use EVAL.";
  if (refusal !== "") {
    x.out.error(refusal);
    return;
  }
  const rules = rulesOf(x.state);
  const program =
    scriptPrograms.find(name, rules) ??
    scriptPrograms.make(name, scripts.textOf(name)!, rules, x.state.limits.compiledBytesMax);
  chargeCompilation(x, name, program);
  if (isInTransaction) scripts.use(name);
  run(x, name, program, keys, mayWrite);
}

function run(x: Execution, name: string, program: Program, keyCount: number, mayWrite: boolean): void {
  const { args } = x;
  if (!mayWrite && program.hasFlags && !program.flags.has("no-writes")) {
    x.out.error("ERR Can not execute a script with write flag using *_ro command.");
    return;
  }
  if (refusesArguments(x)) return;
  const keys: string[] = [];
  const argv: string[] = [];
  for (let i = 3; i < args.count; i++) (i < 3 + keyCount ? keys : argv).push(args.text(i));
  const isReadOnly = !mayWrite || program.flags.has("no-writes");
  // Lua needs each command's reply synchronously, so even a read-only script cannot run commands in time
  // slices.
  x.maySlice = false;
  const allowsFullMemory = program.hasFlags ? program.flags.has("allow-oom") : undefined;
  runScript(x, { name, keys, argv, mayWrite: !isReadOnly, allowsFullMemory, body: program.run });
}

/**
 * Adds the estimated CPU cost of compiling a script or a library, so that a transaction's time limit caps how
 * many it can compile.
 */
export function chargeCompilation(
  x: Execution,
  name: string,
  { bytes, codeLength }: Pick<Program, "bytes" | "codeLength">,
): void {
  const { state } = x;
  if (state.isInTransaction && rulesOf(state).hasCalibratedCosts)
    x.work += state.budget.stepsToCompile(name, bytes, codeLength);
}

/**
 * Compiles a script, or finds it in the cache. Replies with an error and returns undefined if it is invalid.
 */
function compile(x: Execution, name: string, text: string): Program | undefined {
  const refusal = oversizedSource(x, "script", text);
  if (refusal !== "") return reject(x, refusal);
  const rules = rulesOf(x.state);
  let codeLength = 0;
  try {
    const program =
      scriptPrograms.find(name, rules) ??
      scriptPrograms.make(name, text, rules, x.state.limits.compiledBytesMax, (length) => {
        codeLength = length;
      });
    chargeCompilation(x, name, program);
    return program;
  } catch (error) {
    if (!(error instanceof LuaError)) throw error;
    // An invalid script is not cached, so count the CPU cost of each attempt.
    if (rules.hasCalibratedCosts)
      x.work += (stepsPerCompiledByte / 2) * text.length + stepsPerGeneratedByte * codeLength;
    const isShebang = !String(error.value).startsWith("user_script:");
    return reject(x, `ERR ${isShebang ? "" : "Error compiling script (new function): "}${error.value}`);
  }
}

function load(x: Execution): void {
  const text = x.args.text(2);
  const name = nameOfScript(text);
  const { scripts } = x.state;
  if (compile(x, name, text) === undefined) return;
  const isPermanent = scripts.canLoad(text.length);
  if (!isPermanent && !x.state.rules.isolatedLimits) {
    x.out.error(
      `TOO_LARGE the loaded scripts have ${x.state.limits.scriptsBytesMax} bytes: use SCRIPT FLUSH, and pass what changes as arguments`,
    );
    return;
  }
  scripts.add(name, text, isPermanent);
  x.out.bulkText(name);
}

/**
 * KVORUM SCRIPTTIME ms: sets the time limit of scripts and transactions. A cluster member writes it to the
 * Raft log for CONFIG SET busy-reply-threshold.
 */
function setTime({ args, state, out }: Execution): void {
  state.scriptTime.setLimit(Number(args.text(2)));
  out.ok();
}

/** KVORUM SCRIPTPAGES pages: limits the memory pages that the following scripts of this log entry may allocate. */
function limitPages({ args, state, out }: Execution): void {
  state.budget.limitScriptPages(Number(args.integer(2) ?? 0));
  out.ok();
}

function exists(x: Execution): void {
  const { args, out, state } = x;
  out.array(args.count - 2);
  for (let i = 2; i < args.count; i++) out.integer(state.scripts.has(nameAt(args, i)) ? 1 : 0);
}

function show(x: Execution): void {
  const { scripts } = x.state;
  const name = nameAt(x.args, 2);
  if (!scripts.has(name)) {
    x.out.error("NOSCRIPT No matching script.");
    return;
  }
  const text = scripts.textOf(name)!;
  x.work += text.length;
  x.out.bulkText(text);
}

function flush(x: Execution): void {
  const { args, out, state } = x;
  if (args.count > 3 || (args.count === 3 && !args.is(2, "sync") && !args.is(2, "async"))) {
    out.error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
    return;
  }
  state.scripts.flush();
  out.ok();
}
