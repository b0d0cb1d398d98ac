import { limits } from "../../src/base/limits.ts";
import { LossyOutput } from "../../src/platform/lossy-output.ts";

/** Prints more to standard error than fits anywhere, says so on standard output, and ends when it is told to. */
const output = new LossyOutput(process.stderr, (lines) => output.write(`${lines} lines are missing\n`));
const line = `${"x".repeat(99)}\n`;
for (let bytes = 0; bytes < 4 * limits.unprintedBytesMax; bytes += line.length) output.write(line);
process.stdout.write("printed\n");
process.stdin.resume();
