import { once } from "node:events";
import { createInterface } from "node:readline";
import { type Cores, loadCore, spawnPinned } from "../programs.ts";

/** How many characters from the end of a failed program's stderr are shown. */
const complaintCharacters = 2_000;

/** Runs a load generator, by default on the load core, and returns its output. */
export async function run(command: readonly string[], cores: Cores = loadCore): Promise<string> {
  const lines: string[] = [];
  await runLines(command, (line) => lines.push(line), cores);
  return lines.join("\n");
}

/** Runs a load generator and calls `onLine` for each line of its output as it arrives. */
export async function runLines(
  command: readonly string[],
  onLine: (line: string) => void,
  cores: Cores = loadCore,
): Promise<void> {
  const child = spawnPinned(cores, command, ["ignore", "pipe", "pipe"]);
  let complaint = "";
  child.stderr!.on("data", (chunk: Buffer) => {
    complaint = `${complaint}${chunk}`.slice(-complaintCharacters);
  });
  createInterface(child.stdout!).on("line", onLine);
  const [exitCode, signal] = await once(child, "close");
  if (exitCode !== 0) throw new Error(`${command[0]} ended with ${exitCode ?? signal}\n${complaint}`);
}
