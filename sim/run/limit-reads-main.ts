// Performs a run of the size in the JSON argument, and prints the names of the limits that production code has read.
import { limits } from "../../src/base/limits.ts";
import { scenario } from "../mutants/scenarios/baseline.ts";
import { features } from "./feature-clients.ts";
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
await runOf(1, scenario(JSON.parse(process.argv[2]!), { features })).run();
// A node that is killed while it starts leaves a real timer that would keep the process alive.
process.stdout.write([...read].join(" "), () => process.exit());
