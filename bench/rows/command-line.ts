import { execFileSync } from "node:child_process";
import { endedChildrenMicros } from "../measure/cpu.ts";
import { pick } from "../pairs.ts";
import { ask } from "../peers/ask.ts";
import { kvorumProgram } from "../peers/kvorum.ts";
import { shown } from "../programs.ts";
import type { Figure, Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";

export const commandLine: Row = {
  name: "command-line",
  work: "CPU time of one process of the command line, from its start to its exit; one node in memory",
  peer: "an empty Node.js process",
  supportsBaseline: false,
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  await using server = await bench.startKvorum();
  await ask(server.port, "SET", "key", "value");
  const env = { ...process.env, KVORUM_PORT: String(server.port) };
  // The kernel counts CPU time in ticks of 10 ms, so a run has many processes.
  const count = bench.isQuick ? 3 : 20;
  const run = (args: readonly string[]) => async (): Promise<number> => {
    bench.started(shown([process.execPath, ...args]));
    const startMicros = endedChildrenMicros();
    for (let i = 0; i < count; i++) execFileSync(process.execPath, args, { env });
    return (endedChildrenMicros() - startMicros) / 1_000 / count;
  };
  const figures: Figure[] = [];
  for (const args of [["get", "key"], ["status"], ["--version"]]) {
    const label = `kvorum ${args[0]}`;
    if (!bench.wants(label)) continue;
    const runs = await bench.inPairs(label, run([kvorumProgram, ...args]), run(["-e", "0"]));
    figures.push({ name: `${label} CPU`, unit: "ms", better: "lower", ...pick(runs, (ms) => ms) });
  }
  return {
    figures,
    charts: [],
    remarks: [
      "The program has its V8 code cache, as in the container image. The npm package omits that cache.",
    ],
  };
}
