import { limits } from "../../src/base/limits.ts";
import { LossyOutput } from "../../src/platform/lossy-output.ts";

/**
 * A child process for tests. It writes more to standard error than can be buffered, reports that on standard
 * output, and exits when its standard input ends.
 */
const output = new LossyOutput(process.stderr, (lines) => output.write(`${lines} lines are missing\n`));
const line = `${"x".repeat(99)}\n`;
for (let bytes = 0; bytes < 4 * limits.unprintedBytesMax; bytes += line.length) output.write(line);
process.stdout.write("printed\n");
process.stdin.resume();
