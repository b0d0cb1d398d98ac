import { assert } from "../../src/base/assert.ts";
import { stepsPerMs } from "../../src/engine/costs.ts";
import { encodeTransaction } from "../../src/engine/executor/transaction.ts";
import type { Arguments } from "../../src/protocol/arguments.ts";
import { execute } from "../../test/support/engine/costly-transactions.ts";
import { newestClient } from "../../test/support/engine/harness.ts";
import { workedMs } from "../../test/support/engine/work.ts";
import { compileTemplate, dataSets, type Repeated } from "../load/costed-commands.ts";
import { type ScriptWorkload, sourceOf } from "../load/costed-scripts.ts";

/** The counted and the real duration of one transaction. */
export interface Timing {
  readonly countedMs: number;
  readonly realMs: number;
}

/** Each workload runs once to compile its code, and then this many times. */
const runs = 3;

/** The database with the originals of the data sets that are one key. Copying one is faster than building it. */
const originalsDb = 1;

/** Times workloads on an engine in this process. */
export class WorkTimer {
  readonly #engine = newestClient().engine;
  /** The data sets in database 0, none of which has been modified. */
  readonly #loaded = new Set<string>();
  /** The transactions that create each data set in database 0. */
  readonly #loaders = new Map<string, readonly Arguments[]>();

  constructor() {
    this.#engine.advance(Date.now(), 0);
  }

  /** Times transactions of one repeated command, on the data sets that it names. */
  timeCommands(workload: Repeated): Timing[] {
    for (const name of workload[0].split(/[ :[]/)) this.#load(name);
    const { revision } = this.#engine;
    const timings = afterWarmUp((run) => this.#execute(batchOf(workload, run)));
    if (this.#engine.revision !== revision) this.#clear();
    return timings;
  }

  timeScript(workload: ScriptWorkload): Timing[] {
    return afterWarmUp(() => {
      this.#clear();
      return this.#execute(transactionOf([["EVAL", sourceOf(workload), "0"]]));
    });
  }

  #clear(): void {
    this.#execute(transactionOf([["FLUSHDB"]]));
    this.#loaded.clear();
  }

  #load(name: string): void {
    if (dataSets[name] === undefined || this.#loaded.has(name)) return;
    if (!this.#loaders.has(name)) this.#loaders.set(name, this.#newLoader(name, dataSets[name]));
    for (const item of this.#loaders.get(name)!) this.#execute(item);
    this.#loaded.add(name);
  }

  #newLoader(name: string, commands: readonly Repeated[]): Arguments[] {
    const isOneKey = commands[0]![0].split(" ")[1] === name;
    if (!isOneKey) return commands.map((each) => batchOf(each, 0));
    for (const each of commands) this.#execute(batchOf(each, 0, originalsDb));
    return [transactionOf([["COPY", name, name, "DB", "0"]], originalsDb)];
  }

  #execute(item: Arguments): Timing {
    const engine = this.#engine;
    const [cpuBefore, clockBefore] = [workedMs(), performance.now()];
    const reply = execute(engine, item);
    // CPU time includes V8's background threads, and elapsed time includes other processes.
    const realMs = Math.min(workedMs() - cpuBefore, performance.now() - clockBefore);
    assert(/^\*\d+\r\n[^-]/.test(reply), `a workload failed: ${reply}`);
    return { countedMs: engine.scriptTime.limitMs - engine.budget.stepsLeft(false) / stepsPerMs, realMs };
  }
}

function afterWarmUp(measure: (run: number) => Timing): Timing[] {
  return Array.from({ length: 1 + runs }, (_, run) => measure(run)).slice(1);
}

/** Returns a transaction of a repeated command. Each batch continues the numbers of the previous one. */
function batchOf([template, count]: Repeated, batch: number, db = 0): Arguments {
  const wordsOf = compileTemplate(template);
  return transactionOf(
    Array.from({ length: count }, (_, i) => wordsOf(batch * count + i)),
    db,
  );
}

function transactionOf(commands: readonly (readonly string[])[], db = 0): Arguments {
  const queued = commands.map((words) => {
    const bulks = words.map((word) => `$${word.length}\r\n${word}\r\n`);
    return { db, bytes: Buffer.from(`*${words.length}\r\n${bulks.join("")}`, "latin1") };
  });
  return encodeTransaction([], queued);
}
