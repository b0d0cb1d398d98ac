import assert from "node:assert/strict";
import { join } from "node:path";
import { after, test } from "node:test";
import { SimDisk } from "../../sim/disk/disk.ts";
import type { Logger } from "../../src/platform/logger.ts";
import { startKvorum } from "../support/command-line.ts";
import { reservePort } from "../support/ports.ts";
import { DurableRun, MortalClock } from "../support/replica/durable-run.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { poll, until } from "../support/until.ts";
import { batchOf, batchOfMany, manyCommands, writeLog } from "./write-log.ts";

/** The observable behaviour of a slow start. */
const folder = new TemporaryFolder();
after(() => folder[Symbol.dispose]());

const data = join(folder.path, "n1");
/** Takes a few seconds to load. */
const entries = 60;
/** 750 MB. With any log, a node's peak is about 200 MB on Node.js 24. */
const largeEntries = 750;

const written = writeLog(
  data,
  Array.from({ length: entries }, (_, i) => batchOfMany(String(i % 10))),
);

function starting(port: number): ReturnType<typeof startKvorum> {
  return startKvorum(["start", "--data", data, "--listen", `127.0.0.1:${port}`, "--loglevel", "info"]);
}

function connected(port: number): Promise<RawClient> {
  return poll(() => RawClient.connect(port).catch(() => undefined));
}

test("a loading node replies LOADING, reports its progress, and then serves everything", async () => {
  await written;
  const port = await reservePort();
  const running = starting(port);
  using client = await connected(port);
  const parts: number[] = [];
  await until(async () => {
    const info = String(await client.call("INFO", "persistence"));
    if (/^loading:0/m.test(info)) return true;
    parts.push(Number(/loading_loaded_perc:([\d.]+)/.exec(info)![1]));
    const reply = String(await client.call("GET", "0:0"));
    assert.match(reply, /^-LOADING |^v$/);
    if (reply === "v") return true;
    assert.match(String(await client.call("SET", "0:0", "w")), /^-LOADING |^OK$/);
    return false;
  }, 0);
  assert.ok(parts.length > 5, `${parts.length} looks while it loaded`);
  assert.deepEqual(
    parts,
    parts.toSorted((a, b) => a - b),
  );
  assert.ok(new Set(parts).size > 3, `it went on: ${parts}`);
  await running.sees(/serves on/);
  assert.equal(await client.call("DBSIZE"), 10 * manyCommands);
  running.process.kill("SIGKILL");
  await running.ended;
});

test("a loading node handles the stop signal", async () => {
  await written;
  const port = await reservePort();
  const running = starting(port);
  using client = await connected(port);
  assert.match(String(await client.call("GET", "0:0")), /^-LOADING /);
  running.process.kill("SIGTERM");
  const { code, stdout, stderr } = await running.ended;
  assert.equal(code, 0);
  assert.doesNotMatch(stdout, /serves on/);
  assert.match(stderr, /stopped/);
});

test("startup memory does not grow with a log that is far larger than the data", async () => {
  const large = join(folder.path, "large");
  const entry = batchOf([["SET", "key", Buffer.alloc(1_000_000, "v")]]);
  await writeLog(large, new Array<Buffer>(largeEntries).fill(entry));
  await using node = await SpawnedNode.startIn(large);
  const { peakBytes } = node;
  assert.ok(peakBytes < (largeEntries * entry.length) / 3, `${peakBytes} bytes at most`);
});

/** A fast clock: seconds pass between any two readings. */
class FastClock extends MortalClock {
  #ms = 0;

  override monotonicMs(): number {
    this.#ms += 3_000;
    return this.#ms;
  }
}

/** The messages that a logger received. */
class Lines implements Logger {
  readonly lines: string[] = [];

  readonly debug = (): void => {};
  readonly info = (line: string): void => void this.lines.push(line);
  readonly error = (line: string): void => void this.lines.push(line);
}

/** The disk after a crash of a node that took a snapshot and kept writing. */
async function usedDisk(fsync: "always" | "interval"): Promise<SimDisk> {
  const disk = new SimDisk();
  const run = await DurableRun.start(disk, { fsync });
  await run.client().call("SET", "a", "1");
  await run.durable.save(true);
  await run.client().call("SET", "a", "2");
  const left = disk.crash("all-lost");
  run.die();
  return left;
}

test("a long start reports its progress every few seconds", async () => {
  const logger = new Lines();
  const run = await DurableRun.start(await usedDisk("always"), { logger, clock: new FastClock() });
  await run.close();
  for (const what of ["loading the snapshot", "checking the log", "replaying the log"])
    assert.ok(
      logger.lines.some((line) => new RegExp(`^${what}: \\d+ %$`).test(line)),
      `${what}: ${logger.lines.join("\n")}`,
    );
  assert.match(logger.lines.at(-1)!, /^recovered up to entry \d+ \(snapshot \d+\) in [\d.]+ s$/);
});

test("a start warns about possible loss with fsync interval, but not with always", async () => {
  for (const [fsync, isSaid] of [
    ["interval", true],
    ["always", false],
  ] as const) {
    const logger = new Lines();
    const run = await DurableRun.start(await usedDisk(fsync), { fsync, logger });
    assert.equal(await run.client().call("GET", "a"), isSaid ? "$1\r\n1\r\n" : "$1\r\n2\r\n");
    await run.close();
    const said = logger.lines.filter((line) =>
      /^fsync interval: if the machine stopped, up to a second of writes after entry \d+ may be lost$/.test(
        line,
      ),
    );
    assert.equal(said.length > 0, isSaid, logger.lines.join("\n"));
  }
});
