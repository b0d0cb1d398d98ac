// A thread that performs the run in `workerData`, and posts the names of the limits that production code has read.
import { parentPort, workerData } from "node:worker_threads";
import { limits } from "../../src/base/limits.ts";
import { runOf } from "./run-of.ts";

const read = new Set<string>();
const values: Record<string, number> = { ...limits };
for (const name of Object.keys(values))
  Object.defineProperty(limits, name, {
    get() {
      // The simulator copies all limits, which does not count.
      if (!read.has(name) && /dist[\\/]src[\\/]/.test(new Error().stack!.split("\n")[2]!)) read.add(name);
      return values[name];
    },
    set(value: number) {
      values[name] = value;
    },
  });
await runOf(1, workerData).run();
parentPort!.postMessage([...read]);
