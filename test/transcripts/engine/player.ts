import assert, { AssertionError } from "node:assert/strict";
import { createHash } from "node:crypto";
import { batchHeaderBytes, writeBatchTime } from "../../../src/engine/executor/batch.ts";
import { encodeArguments } from "../../../src/engine/executor/transaction.ts";
import { entryKinds } from "../../../src/log/entry.ts";
import { systemClock } from "../../../src/platform/clock.ts";
import type { EngineClient } from "../../support/engine/harness.ts";
import { type Build, currentBuild } from "./build.ts";
import { escapeByte, parseCommands } from "./syntax.ts";

/** The result of an action with a command that the engine version lacks. Such an action is not executed. */
export const unsupported = "unsupported";

/** The time between two actions. */
const intervalMs = 3;
/** The first engine version in which the steps of standalone commands decide where a log entry is interrupted. */
const costlyStepsSince = 9;
/** Calls the command in ARGV. `os.clock` is derived from the steps of the script. */
const callingScript = "local reply = redis.pcall(unpack(ARGV)) return {os.clock() * 1e9, reply}";

/** Executes the actions of one scenario on a new engine. README.md describes them. */
export class Player {
  readonly #build: Build;
  #client: EngineClient;

  constructor(version: number, build: Build = currentBuild) {
    this.#build = build;
    this.#client = new build.EngineClient();
    this.#client.engine.raiseVersion(version);
  }

  /** Executes an action, and returns its result as one line. */
  play(action: string): string {
    if (action === "state") return this.#build.stateHash(this.#client.engine);
    if (action === "reload") return this.#reload();
    const [mode = "", number] = action.split(" ", 2);
    if (mode === "select" || mode === "wait") {
      if (mode === "select") this.#client.db = Number(number);
      else this.#client.now += Number(number);
      return "OK";
    }
    const commands = parseCommands(action.slice(mode.length + 1));
    if (mode === "entry") return this.#applyEntry(commands);
    const sent = mode === "script" ? commands.map(inScript) : commands;
    if (![...commands, ...sent].every((words) => this.#supports(words))) return unsupported;
    this.#client.now += intervalMs;
    assert.match(mode, /^(alone|multi|script)$/);
    return mode === "alone" ? this.#execute(sent) : this.#transact(sent);
  }

  #reload(): string {
    const { engine, now, db } = this.#client;
    this.#client = Object.assign(new this.#build.EngineClient(this.#build.loadedCopy!(engine)), { now, db });
    return this.play("state");
  }

  #supports(words: Buffer[]): boolean {
    try {
      return this.#build.supports(this.#client, this.#build.commandOf(words));
    } catch (error) {
      // The command is unknown, or has the wrong number of arguments.
      if (error instanceof AssertionError) return false;
      throw error;
    }
  }

  #execute(commands: readonly Buffer[][]): string {
    const { version, executor } = this.#client.engine;
    const costlySteps = (): number => (version >= costlyStepsSince ? executor.costlySteps : Number.NaN);
    const before = costlySteps();
    const replies = commands.map((words) => this.#client.run(...words));
    return formatResult(costlySteps() - before, replies);
  }

  #transact(commands: readonly Buffer[][]): string {
    const budget = this.#build.transact(this.#client, []).stepsLeft;
    const { replies, stepsLeft } = this.#build.transact(this.#client, commands);
    return formatResult(budget - stepsLeft, replies);
  }

  #applyEntry(commands: readonly Buffer[][]): string {
    const client = this.#client;
    const items = commands.flatMap((words) => {
      const { bytes, from, to } = encodeArguments(words);
      return [Buffer.of(client.db), bytes.subarray(from, to)];
    });
    const payload = Buffer.concat([Buffer.alloc(batchHeaderBytes), ...items]);
    client.now += intervalMs;
    writeBatchTime(payload, client.now);
    const applier = new this.#build.Applier(client.engine, systemClock);
    applier.applyEntry({ kind: entryKinds.commands, index: 1, term: 1, payload });
    return this.play("state");
  }
}

function inScript(words: readonly Buffer[]): Buffer[] {
  return [...["EVAL", callingScript, "0"].map((word) => Buffer.from(word)), ...words];
}

/** Formats steps, which are NaN if they are not counted, and replies. Long replies are truncated and get a hash. */
function formatResult(steps: number, replies: readonly string[]): string {
  const text = replies.join(" ; ");
  const shown =
    text.length <= 40
      ? text
      : `${text.slice(0, 28)}... ${createHash("sha256").update(text).digest("hex").slice(0, 8)}`;
  return `${Number.isNaN(steps) ? "-" : steps} ${shown.replace(/[^ -~]|[>\\]/g, escapeByte)}`;
}
