import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { test } from "node:test";
import { memoryOf, parseStatus } from "./memory.ts";

const linux = { skip: process.platform === "linux" ? false : "needs /proc" };

test("resident memory and its peak are read in bytes", () => {
  const status = "Name:\tnode\nVmPeak:\t  999 kB\nVmHWM:\t   2048 kB\nVmRSS:\t   1024 kB\nRssAnon:\t 5 kB\n";
  assert.deepEqual(parseStatus(status), { residentBytes: 1_048_576, peakBytes: 2_097_152 });
  assert.throws(() => parseStatus("Name:\tkthreadd\n"), /no VmRSS/);
});

test("memory that is touched becomes resident", linux, async (t) => {
  // In this process, the garbage of other tests could be freed between the measurements.
  const program = "process.stdin.on('data', (size) => console.log((kept = Buffer.alloc(+size, 1)).length))";
  const child = spawn(process.execPath, ["-e", program]);
  t.after(() => child.kill());
  const allocate = async (bytes: number) => {
    child.stdin.write(String(bytes));
    await once(child.stdout, "data");
    return memoryOf(child.pid!);
  };
  const bytes = 64 * 1024 * 1024;
  const before = (await allocate(0)).residentBytes;
  const { residentBytes, peakBytes } = await allocate(bytes);
  assert.ok(residentBytes - before > 0.9 * bytes, String(residentBytes - before));
  assert.ok(peakBytes >= residentBytes);
});
