import { Executor } from "../../src/engine/executor/executor.ts";
import type { ShardNode } from "../shards/node.ts";

/** Makes every EVAL block its process for some simulated time. All other code takes none. */
export class SlowScripts implements Disposable {
  /** The time that each node has spent on scripts. */
  readonly spentMs: Map<ShardNode, number> = new Map();
  readonly #execute = Executor.prototype.execute;

  /** Only one of `nodes` may be starting at a time, because a node has no member while it replays its log. */
  constructor(nodes: readonly ShardNode[], scriptMs: number) {
    const execute = this.#execute;
    const { spentMs } = this;
    Executor.prototype.execute = function (command, ...rest) {
      if (command.name === "eval") {
        const node =
          nodes.find(({ member }) => member && Reflect.get(member.deadlines, "executor") === this) ??
          nodes.find(({ member, machine }) => machine.isUp && member === undefined)!;
        const process = node.machine.process!;
        spentMs.set(node, (spentMs.get(node) ?? 0) + scriptMs);
        process.pause();
        process.scheduler.after(node.machine.time.spend(scriptMs), () => process.resume());
      }
      return execute.call(this, command, ...rest);
    };
  }

  [Symbol.dispose](): void {
    Executor.prototype.execute = this.#execute;
  }
}
