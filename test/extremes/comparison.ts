import { Prng } from "../../sim/prng.ts";
import { limits } from "../../src/base/limits.ts";
import type { Result, Task } from "./member.ts";
import { MemberProcess } from "./member-process.ts";
import type { Scenario } from "./scenario.ts";
import { slowness } from "./slowness.ts";
import { describe } from "./step.ts";

export interface ComparisonOptions {
  /** The most CPU time that a command may take without yielding. It is multiplied by `slowness`. */
  readonly blockedMsMax: number;
  /** The most that one command may add to the memory usage of the process. */
  readonly grownMiBMax: number;
  /** The Node.js binary of the member with the large stack. */
  readonly node: string;
  readonly smallStackKiB: number;
  /** Receives a line for each step. If it is set, state hashes are compared after each step instead of the last one only. */
  readonly trace?: ((line: string) => void) | undefined;
}

/** The time and memory bounds are far above the engine's own limits, so that a busy machine causes no finding. */
export const defaults: ComparisonOptions = {
  blockedMsMax: 3000,
  grownMiBMax: 1024,
  node: process.execPath,
  smallStackKiB: limits.stackBytesMin / 1024,
};

/**
 * Runs scenarios on three members with different stack sizes and compares them. The first member executes only the steps.
 * The others also execute different reads and are restored from snapshots.
 */
export class Comparison {
  /** Number of steps that all members have executed. */
  steps = 0;
  readonly #options: ComparisonOptions;
  readonly #members: readonly MemberProcess[];
  /** The CPU time limit of the current scenario. */
  #blockedMsMax = 0;

  constructor(options: ComparisonOptions = defaults) {
    this.#options = options;
    this.#members = [
      { name: "default stack", node: process.execPath, nodeOptions: [] },
      { name: "large stack", node: options.node, nodeOptions: ["--stack-size=6000"] },
      { name: "small stack", node: process.execPath, nodeOptions: [`--stack-size=${options.smallStackKiB}`] },
    ].map((member) => new MemberProcess(member));
  }

  /** Runs a scenario up to its first finding, and returns a description of that finding. */
  async run(scenario: Scenario, seed: number): Promise<string | undefined> {
    const random = new Prng(~seed);
    const mutesLast = random.chance(0.5);
    this.#blockedMsMax = this.#options.blockedMsMax * (scenario.cpuFactor ?? 1);
    let nowMs = 1_700_000_000_000;
    for (const [index, step] of scenario.steps.entries()) {
      nowMs += random.pick([0, 1, 1, 1000]);
      const wantsHash = this.#options.trace !== undefined || index === scenario.steps.length - 1;
      const task: Task = {
        step,
        nowMs,
        wantsHash,
        isFirst: index === 0,
        restores: false,
        isLocal: false,
        isMuted: false,
      };
      const outcomes = await Promise.all(
        this.#members.map((member, i) => {
          const differs = i > 0 && index > 0;
          const read = differs && random.chance(0.25) ? scenario.read(random) : undefined;
          const local = read && { ...task, step: read, isLocal: true, wantsHash: false };
          const restores = differs && random.chance(1 / scenario.steps.length);
          return this.#execute(member, local, { ...task, restores, isMuted: i === 2 && mutesLast });
        }),
      );
      this.steps++;
      const finding =
        outcomes.find((outcome) => typeof outcome === "string") ?? this.#compare(outcomes as Result[], task);
      if (finding !== undefined) return `step ${index}: ${finding}`;
      const { reply, blockedMs } = outcomes[0] as Result;
      this.#options.trace?.(
        `${index}: ${describe(step)}\n    ${Math.round(blockedMs)} ms: ${reply ?? "not compared"}`,
      );
    }
    return undefined;
  }

  stop(): void {
    for (const member of this.#members) member.stop();
  }

  /** Executes a member's own read, if it has one, and then the step. Returns the result of the step, or a finding. */
  async #execute(member: MemberProcess, local: Task | undefined, task: Task): Promise<Result | string> {
    const read = local && (await this.#execute(member, undefined, local));
    if (typeof read === "string") return read;
    const result = await member.execute(task);
    const problem = typeof result === "string" ? result : this.#exceededBound(result);
    if (problem === undefined) return result;
    return `${problem}\n  member: ${member.name}${task.restores ? ", restored from a snapshot" : ""}\n  input: ${describe(task.step)}`;
  }

  #exceededBound({ blockedMs, grownMiB }: Result): string | undefined {
    if (blockedMs > this.#blockedMsMax && blockedMs > this.#blockedMsMax * slowness())
      return `time: ${Math.round(blockedMs)} ms of CPU without yielding`;
    return grownMiB > this.#options.grownMiBMax ? `memory: grew by ${Math.round(grownMiB)} MiB` : undefined;
  }

  #compare(results: readonly Result[], { step }: Task): string | undefined {
    for (const part of ["reply", "state"] as const) {
      if (new Set(results.flatMap((result) => result[part] ?? [])).size <= 1) continue;
      const lines = results.map(
        (result, i) => `  ${this.#members[i]!.name}: ${result[part] ?? "not compared"}`,
      );
      return [`the ${part} differs`, ...lines, `  input: ${describe(step)}`].join("\n");
    }
    return undefined;
  }
}
