import { cpuMicros } from "../measure/cpu.ts";
import type { Server } from "../peers/server.ts";
import { Pipeline } from "./pipeline.ts";

export type Command = readonly string[];

export const connections = 50;
export const pipelineLength = 16;

/** Sends commands over several connections, and then `last`. Returns the server's CPU time. */
export async function timeCommands(
  server: Server,
  commands: readonly Command[],
  clients: number = connections,
  last: Command = ["PING"],
): Promise<{ readonly cpuMicrosPerOp: number }> {
  const pipelines = await Promise.all(Array.from({ length: clients }, () => Pipeline.open(server.port)));
  const before = cpuMicros(server.pids);
  let next = 0;
  await Promise.all(
    pipelines.map(async (pipeline) => {
      while (next < commands.length) {
        next += pipelineLength;
        await pipeline.call(commands.slice(next - pipelineLength, next));
      }
    }),
  );
  await pipelines[0]!.call([last]);
  const cpuMicrosPerOp = (cpuMicros(server.pids) - before) / commands.length;
  for (const pipeline of pipelines) pipeline[Symbol.dispose]();
  return { cpuMicrosPerOp };
}
