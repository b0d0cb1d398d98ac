import { once } from "node:events";
import { connect } from "node:net";
import { parseArgs } from "node:util";
import { keySlot } from "../../../src/protocol/key-slot.ts";
import { preciseCpuMicros } from "../../measure/cpu.ts";
import type { ShardRange } from "../../peers/sharded.ts";
import { keyOf, valueBytes } from "../set-batch.ts";
import type { ShardLoad, ShardMeasured } from "../shard-load.ts";

/**
 * Sends SET commands to each shard over one connection, and prints a `ShardMeasured`. The commands are encoded
 * in advance and the replies are counted by their length, so that the servers get nearly all of the CPU time.
 */
const { values } = parseArgs({ options: { plan: { type: "string" } } });
const { ranges, pids, batch, everyMs, seconds } = JSON.parse(values.plan!) as ShardLoad & {
  readonly ranges: readonly ShardRange[];
  readonly pids: readonly number[];
};

/** Each shard gets this many keys, so that the number of shards does not change the size of its table. */
const keysPerShard = 10_000;
const replyBytes = "+OK\r\n".length;
/** Without a schedule, this many batches are in flight, so that a server never waits for the generator. */
const batchesInFlight = 4;
const readEveryMs = 8;
const value = "x".repeat(valueBytes);

function batchesOf({ first, last }: ShardRange): Buffer[] {
  const commands: string[] = [];
  for (let i = 0; commands.length < keysPerShard; i++) {
    const key = keyOf(i);
    const slot = keySlot(Buffer.from(key));
    if (slot >= first && slot <= last)
      commands.push(`*3\r\n$3\r\nSET\r\n$${key.length}\r\n${key}\r\n$${valueBytes}\r\n${value}\r\n`);
  }
  return Array.from({ length: Math.floor(keysPerShard / batch) }, (_, i) =>
    Buffer.from(commands.slice(i * batch, (i + 1) * batch).join("")),
  );
}

/** Loads one shard until `endMs`, and resolves with the number of operations once all have been answered. */
type Run = (endMs: number) => Promise<number>;

/** The work of each shard at each tick of the schedule. */
const scheduled: (() => void)[] = [];

async function prepare(range: ShardRange): Promise<Run> {
  const batches = batchesOf(range);
  let onReplies = (_chunk: Buffer): void => {};
  const buffer = Buffer.allocUnsafe(1 << 20);
  const callback = (length: number): boolean => {
    onReplies(buffer.subarray(0, length));
    // At full load, replies are read once per tick. A wakeup for each would cost a fifth of a core.
    return everyMs > 0;
  };
  const socket = connect({
    host: "127.0.0.1",
    port: range.port,
    noDelay: true,
    onread: { buffer, callback },
  });
  await once(socket, "connect");
  return (endMs) =>
    new Promise((resolve, reject) => {
      let [sent, bytes] = [0, 0];
      const inFlight = (): number => sent - bytes / replyBytes / batch;
      const send = (): void => void socket.write(batches[sent++ % batches.length]!);
      const proceed = (isDue: boolean): void => {
        if (performance.now() >= endMs) {
          if (inFlight() === 0) resolve(sent * batch);
        } else if (isDue) send();
        else while (everyMs === 0 && inFlight() <= batchesInFlight - 1) send();
      };
      socket.on("close", () => reject(new Error("the server has closed the connection")));
      onReplies = (chunk) => {
        const errorAt = chunk.indexOf("-");
        if (errorAt >= 0)
          reject(
            new Error(`the server has refused a command: ${String(chunk.subarray(errorAt)).split("\r")[0]}`),
          );
        bytes += chunk.length;
        proceed(false);
      };
      scheduled.push(everyMs > 0 ? () => proceed(true) : () => socket.resume());
      proceed(false);
    });
}

const runs = await Promise.all(ranges.map(prepare));
const [serverBefore, ownBefore, startMs] = [preciseCpuMicros(pids), process.cpuUsage(), performance.now()];
const finished = Promise.all(runs.map((run) => run(startMs + seconds * 1_000)));
let ticks = 0;
const tickMs = everyMs || readEveryMs;
setInterval(
  () => {
    // A late timer catches up, so that the rate stays the same.
    for (; ticks * tickMs < performance.now() - startMs; ticks++) for (const work of scheduled) work();
  },
  everyMs > 0 ? 1 : tickMs,
);
const operations = (await finished).reduce((sum, count) => sum + count);
const micros = (performance.now() - startMs) * 1_000;
const serverMicros = preciseCpuMicros(pids) - serverBefore;
const { user, system } = process.cpuUsage(ownBefore);
const result: ShardMeasured = {
  opsPerSecond: (operations / micros) * 1_000_000,
  cpuMicrosPerOp: serverMicros / operations,
  serverBusy: serverMicros / micros,
  generatorBusy: (user + system) / micros,
};
process.stdout.write(`${JSON.stringify(result)}\n`, () => process.exit());
