import { readdirSync } from "node:fs";
import net from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import { getHeapCodeStatistics, setFlagsFromString, writeHeapSnapshot } from "node:v8";
import { runInNewContext } from "node:vm";
import { limits } from "../../src/base/limits.ts";
import { totalMappedBytes } from "../../src/platform/mapped-memory.ts";
import type { Phase, Probe, Usage } from "./site.ts";

/** `kvorum` with lowered limits. It reports its memory whenever the test writes to the probe's socket. */
const probe: Probe = JSON.parse(process.env.ENDURANCE_PROBE!);
Object.assign(limits, probe.limits);
const { dropSparePages, unusedPageBytes } = await import("./data-pages.ts");
setFlagsFromString("--expose-gc");
const collect: () => void = runInNewContext("gc");
// At a script's first stack trace, V8 allocates the table of its lines. A write to a closed socket would so add over 700 KiB at a random time.
Error.stackTraceLimit = 0;

const { allocUnsafe, from } = Buffer;

/**
 * Makes every pooled buffer the only live one in its block of Node.js' pool, as it is on a node that fills a table over days
 * amid other traffic. That is slow, so it is enabled only until a case first reaches its limit.
 */
function scatterPool(isOn: boolean): void {
  const scattered =
    (allocate: (...args: never[]) => Buffer) =>
    (...args: never[]) => {
      allocUnsafe(Buffer.poolSize / 2 - 8);
      return allocate(...args);
    };
  Object.assign(
    Buffer,
    isOn ? { allocUnsafe: scattered(allocUnsafe), from: scattered(from) } : { allocUnsafe, from },
  );
}

async function usage(): Promise<Usage> {
  dropSparePages();
  // The memory of a buffer is released only after the collection that finds it unused.
  for (let i = 0; i < 2; i++) {
    collect();
    await nextTurn();
  }
  const { heapUsed, external } = process.memoryUsage();
  const code = getHeapCodeStatistics();
  return {
    heapBytes: heapUsed - code.code_and_metadata_size - code.bytecode_and_metadata_size,
    externalBytes: external + totalMappedBytes() - unusedPageBytes(),
    files: readdirSync("/proc/self/fd").length,
  };
}

const socket = net.connect(probe.path).unref();
socket.on("data", async (text) => {
  const phase = String(text) as Phase;
  scatterPool(phase === "fresh");
  if (probe.snapshots) writeHeapSnapshot(`${probe.snapshots}/${process.pid}-${phase}.heapsnapshot`);
  socket.write(JSON.stringify({ pid: process.pid, ...(await usage()) }));
});
// Some modules read limits while they load.
await import("../../src/cli/main.ts");
