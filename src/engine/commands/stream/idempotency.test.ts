import assert from "node:assert/strict";
import { test } from "node:test";
import { Chance } from "../../../../test/support/chance.ts";
import { EngineClient, newestClient } from "../../../../test/support/engine/harness.ts";
import { introducedIn } from "../../version.ts";

/** Returns the values of `idmp-duration` to `iids-duplicates`. */
function infoOf(client: EngineClient, key = "s"): string {
  const fields = client.run("XINFO", "STREAM", key).matchAll(/"(?:idmp|[pi]ids)-\w+", (\d+)/g);
  return [...fields].map(([, value]) => value).join(" ");
}

function add(client: EngineClient, producer: string, iid: string, key = "s"): string {
  return String(client.reply("XADD", key, "IDMP", producer, iid, "*", "f", "v"));
}

test("IDs are kept for a duration and up to a number per producer, also in a restored copy", () => {
  const [client, chance] = [newestClient(), new Chance(1)];
  const model = new Map<string, { iid: string; id: string }[]>();
  let [added, duplicates] = [0, 0];
  client.run("XADD", "s", "*", "f", "v");
  assert.equal(infoOf(client), "", "older clients reject unknown fields");
  client.run("XCFGSET", "s", "IDMP-DURATION", 2, "IDMP-MAXSIZE", 5);
  for (let step = 0; step < 3_000; step++) {
    client.now += chance.percent(1) ? 2_000 : chance.below(30);
    const isLive = ({ id }: { id: string }) => Number.parseInt(id, 10) > client.now - 2_000;
    for (const [name, ids] of model) model.set(name, ids.filter(isLive));
    const [producer, iid] = ["p".repeat(1 + chance.below(20)), `i${chance.below(8)}`];
    const known = model.get(producer)?.find((each) => each.iid === iid);
    const id = add(client, producer, iid);
    if (known === undefined) {
      model.set(producer, [...(model.get(producer) ?? []), { iid, id }].slice(-5));
      added++;
    } else {
      assert.equal(id, known.id);
      duplicates++;
    }
    if (chance.percent(2)) client.run("RESTORE", "s", 0, client.reply("DUMP", "s") as Buffer, "REPLACE");
    const sizes = [...model.values()].map(({ length }) => length).filter(Boolean);
    assert.equal(
      infoOf(client),
      `2 5 ${sizes.length} ${sizes.reduce((a, b) => a + b)} ${added} ${duplicates}`,
    );
  }
  assert.equal(client.reply("XLEN", "s"), added + 1);
});

test("IDs count as memory, which later writes free after they have expired", () => {
  const client = newestClient();
  const usage = () => Number(client.reply("MEMORY", "USAGE", "s"));
  const write = (...option: string[]) => client.run("XADD", "s", ...option, "MAXLEN", 1, "*", "f", "v");
  for (let i = 0; i < 1_000; i++) write("IDMP", `producer ${i}`, "x".repeat(100));
  const full = usage();
  assert.ok(full > 400_000, `${full}`);
  client.now += 60_000;
  write("IDMP", "late", "1");
  client.now += 60_000;
  for (let i = 0; i < 250; i++) write();
  assert.ok(usage() < 2_000, `${usage()}`);
  assert.equal(infoOf(client), "100 100 1 1 1001 0");
});

test("IDs expire by the wall clock, also if that differs from the cluster time", () => {
  for (const aheadMs of [3_600_000, -200_000]) {
    const client = newestClient();
    client.now += 1_000_000;
    assert.ok(client.engine.setWallAhead(aheadMs));
    const id = add(client, "p", "1");
    client.now += 99_999;
    assert.equal(add(client, "p", "1"), id);
    client.now++;
    assert.notEqual(add(client, "p", "1"), id);
  }
});

test("a trim frees expired IDs", () => {
  const client = newestClient();
  for (const iid of ["1", "2"]) add(client, "p", iid.repeat(1_000));
  const usage = () => Number(client.reply("MEMORY", "USAGE", "s"));
  const full = usage();
  client.now += 100_000;
  client.run("XTRIM", "s", "MAXLEN", 1);
  assert.ok(usage() < full - 4_000, `${usage()} of ${full}`);
});

test("a script that is rolled back leaves no ID, and COPY and RENAME keep them", () => {
  const client = newestClient();
  const id = add(client, "p", "kept");
  client.run("KVORUM", "SCRIPTTIME", 10);
  const script = "redis.call('XADD', 's', 'IDMP', 'p', 'undone', '*', 'f', 'v') while true do end";
  assert.match(client.run("EVAL", script, 0), /^-TOO_LARGE/);
  assert.equal(infoOf(client), "100 100 1 1 1 0");
  client.run("COPY", "s", "copy");
  client.run("RENAME", "s", "renamed");
  for (const key of ["copy", "renamed"]) assert.equal(add(client, "p", "kept", key), id);
});

test("the cluster's settings apply to a stream from its first ID", () => {
  const client = newestClient();
  client.run("KVORUM", "SETTINGS", "ALWAYS", 0, "stream-idmp-duration", 7, "stream-idmp-maxsize", 9);
  add(client, "p", "1");
  client.run("KVORUM", "SETTINGS", "ALWAYS", 0, "stream-idmp-duration", 8);
  assert.equal(infoOf(client), "7 9 1 1 1 0");
});

test("earlier engine versions reject the option, and RESTORE drops the IDs", () => {
  const [current, old] = [newestClient(), new EngineClient()];
  old.engine.raiseVersion(introducedIn.idempotentEntries - 1);
  add(current, "p", "1");
  assert.match(old.run("XADD", "s", "IDMP", "p", "1", "*", "f", "v"), /^-ERR Invalid stream ID/);
  assert.match(old.run("RESTORE", "s", 0, current.reply("DUMP", "s") as Buffer), /OK/);
  assert.equal(infoOf(old), "");
});

test("an expired ID that is used again before its removal is replaced", () => {
  const client = newestClient();
  for (let iid = 0; iid < 10; iid++) add(client, "p", `${iid}`);
  client.now += 60_000;
  add(client, "q", "1");
  client.now += 60_000;
  const id = add(client, "p", "9");
  for (let i = 0; i < 3; i++) client.run("XADD", "s", "*", "f", "v");
  assert.equal(add(client, "p", "9"), id);
});

test("only an added entry has the event xadd, and XCFGSET and XIDMPRECORD need a stream", () => {
  const client = newestClient();
  const events: string[] = [];
  client.engine.changes.listen((changes) => events.push(...changes.map(({ event }) => event)));
  const id = `"${client.now}-0"`;
  for (const [line, reply, reported] of [
    ["XCFGSET s IDMP-MAXSIZE 5", "-ERR no such key", ""],
    ["XIDMPRECORD s p i 1", "-ERR no such key", ""],
    ["XINSERT s 1 f v", "-ERR no such key", ""],
    ["XADD s IDMP p i * f v", id, "xadd"],
    ["XADD s MAXLEN 0 IDMP p i * f v", id, "xidmprecord"],
    ["XINSERT s 1 f v", "1", "xadd"],
    ["XINSERT s 1 f v", "0", ""],
    ["XIDMPRECORD s p j 1", "OK", "xidmprecord"],
    ["XCFGSET s IDMP-MAXSIZE 5", "OK", "xcfgset"],
    ["XADD s MAXLEN 3 IDMP p i * f v", id.replace("-0", "-1"), "xadd"],
    ["XADD s MAXLEN 3 IDMPAUTO p * f v", id.replace("-0", "-2"), "xadd xtrim"],
  ] as const)
    assert.deepEqual([client.run(...line.split(" ")), events.splice(0).join(" ")], [reply, reported], line);
});
