import assert from "node:assert/strict";
import { test } from "node:test";
import { SimDisk } from "../../sim/disk/disk.ts";
import { ClusterKeys, type SendCommand } from "../../src/migrate/cluster-keys.ts";
import { writeRdb } from "../../src/migrate/files/write-rdb.ts";
import { InFlightWrites } from "../../src/migrate/in-flight-writes.ts";
import { KeyWriter } from "../../src/migrate/key-writer.ts";
import { readValue, tooLarge } from "../../src/migrate/read-value.ts";
import { Sequence } from "../../src/migrate/redis/sequence.ts";
import { streamEditOf } from "../../src/migrate/redis/stream-patch.ts";
import { ImportReport } from "../../src/migrate/report.ts";
import { dumpIfIdempotent } from "../../src/migrate/stream-pages.ts";
import { ReplyError } from "../../src/protocol/reply.ts";
import { type RdbVersion, redis8Version } from "../../src/rdb/version.ts";
import { EngineClient, newestClient, type Word } from "../support/engine/harness.ts";
import { LiveServer } from "../support/server/live-server.ts";

// How import and export treat the idempotent IDs and the settings of XADD IDMP.

const key = Buffer.from("s");
const plain = "XADD s * f v";
const named = "XADD s IDMP p a * f v";
const configured = "XCFGSET s IDMP-DURATION 7 IDMP-MAXSIZE 8";

function storeWith(...lines: string[]): SendCommand {
  const store = newestClient();
  for (const line of lines) assert.doesNotMatch(store.run(...line.split(" ")), /ERR/);
  return async (words) => store.reply(...(words as Word[]));
}

/** A store that does not keep idempotent IDs. */
function heldStore(): SendCommand {
  const store = new EngineClient();
  store.engine.raiseVersion(10);
  return async (words) => store.reply(...(words as Word[]));
}

/** Copies the stream, and resolves with the error and the omissions. */
async function copy(from: SendCommand, to: SendCommand, isLarge = false, version?: RdbVersion) {
  const [inFlight, report, problems] = [new InFlightWrites(), new ImportReport(), [] as string[]];
  const writer = new KeyWriter(inFlight, report, { rdbVersion: version });
  writer.setDestination({ ask: to, key, deadline: 0, done: (problem) => problems.push(problem) });
  await readValue(isLarge ? tooLarge : await from(["DUMP", key]), from, key, writer);
  await inFlight.end();
  assert.equal(problems.length, 1);
  return problems[0] + report.skipped.join();
}

async function stateOf(ask: SendCommand): Promise<string> {
  return /idmp-duration.*iids-duplicates,\d+/.exec(String(await ask(["XINFO", "STREAM", key])))?.[0] ?? "";
}

test("a copy keeps the idempotent IDs and their settings, or reports why it has lost them", async () => {
  const source = storeWith(plain, configured, named, named);
  for (const version of [undefined, redis8Version] as const) {
    const destination = storeWith();
    assert.equal(await copy(source, destination, false, version), "");
    assert.equal(await stateOf(destination), await stateOf(source));
  }
  assert.match(await stateOf(source), /^idmp-duration,7,.*iids-tracked,1,.*iids-duplicates,1$/);
  const lost = 'the idempotent IDs (XADD IDMP) of the stream "s"';
  const paged = storeWith();
  assert.equal(await copy(source, paged, true), lost);
  assert.equal(await copy(source, storeWith(), false, 11), lost);
  assert.equal(await stateOf(paged), (await stateOf(source)).replaceAll("tracked,1", "tracked,0"));
  assert.match(await copy(source, heldStore()), /stream "s", which need a newer release: end the hold/);
  assert.equal(await copy(source, async () => new ReplyError("ERR no")), "ERR no");
  for (const isLarge of [false, true]) assert.equal(await copy(storeWith(plain), heldStore(), isLarge), "");
});

test("idempotent IDs are split into parts, and only a stream that needs it uses the newest format", async () => {
  const versionsOf = async (source: SendCommand): Promise<number[]> => {
    const [destination, versions] = [storeWith(), [] as number[]];
    const ask: SendCommand = (words) => {
      const payload = words.findLast(Buffer.isBuffer)!;
      if (/^X?RESTORE$/.test(String(words[0]))) versions.push(payload.readUInt16LE(payload.length - 10));
      return destination(words);
    };
    assert.equal(await copy(source, ask), "");
    assert.equal(await stateOf(destination), await stateOf(source));
    return versions;
  };
  const large = ["a", "b", "c"].map((letter) => `XADD s IDMP p ${letter.repeat(140_000)} * f v`);
  assert.deepEqual(await versionsOf(storeWith(...large)), [redis8Version, redis8Version]);
  assert.deepEqual(await versionsOf(storeWith(plain, configured)), [redis8Version]);
  assert.deepEqual(await versionsOf(storeWith(plain)), [11]);
});

test("a large value is read with DUMP only if it is a stream with idempotent IDs of at most 256 MiB", async () => {
  for (const [line, bytes, isDumped] of [
    [named, 2 ** 28, true],
    [named, 2 ** 28 + 1, false],
    [plain, 1, false],
    ["SET s 1", 1, false],
  ] as const) {
    const store = storeWith(line);
    const ask: SendCommand = async (words) => (words[0] === "MEMORY" ? bytes : store(words));
    assert.deepEqual(await dumpIfIdempotent(ask, key), isDumped ? await store(["DUMP", key]) : undefined);
  }
});

test("a stream with idempotent IDs or their settings is copied whole instead of patched", async () => {
  const read = async (ask: SendCommand): Promise<Sequence> => {
    const sequence = new Sequence("stream", () => {});
    await readValue(tooLarge, ask, key, sequence);
    return sequence;
  };
  for (const change of [plain, named, configured]) {
    const [source, destination] = [storeWith(plain, plain, change), storeWith(plain, plain)];
    const old = await read(destination);
    const edit = streamEditOf(key, old, old.state!, await read(source));
    assert.equal(edit !== undefined, change === plain, change);
  }
});

test("an export for Valkey reports the streams whose idempotent IDs it omits", async (t) => {
  await using server = await LiveServer.start();
  const addresses = [{ host: "127.0.0.1", port: server.port }];
  const target = { addresses, username: undefined, password: undefined, db: 0 };
  const cluster = new ClusterKeys(target);
  t.after(() => cluster.close());
  for (const line of [named, "XADD other * f v"]) await cluster.ask(0, line.split(" "));
  for (const [kind, omitted] of [
    ["redis", []],
    ["valkey", ["the idempotent IDs (XADD IDMP) of 1 key"]],
  ] as const) {
    const file = await new SimDisk().open("/dump.rdb", { mode: "create" });
    const parts = { cluster, target, server: kind, signal: t.signal, onProgress() {} };
    assert.deepEqual((await writeRdb(parts, file)).omitted, omitted);
  }
});
