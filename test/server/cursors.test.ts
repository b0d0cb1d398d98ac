import assert from "node:assert/strict";
import { test } from "node:test";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";
import { lowerLimits } from "../support/with-limits.ts";

/** The cursors of FT.AGGREGATE. */

const create = "FT.CREATE i PREFIX 1 d: SCHEMA n NUMERIC";
const notFound = /^-Cursor not found, id: \d+\. Each ID can be read once/;

/** Starts a node with five documents, and a connection each for the default user and for joe. */
async function start() {
  const node = await LiveServer.start();
  const connect = async () => {
    const client = await RawClient.connect(node.port);
    return (line: string): Promise<unknown> => client.call(...line.split(" "));
  };
  const [admin, joe] = [await connect(), await connect()];
  await admin(create);
  for (let n = 0; n < 5; n++) await admin(`HSET d:${n} n ${n}`);
  await admin("ACL SETUSER joe on nopass ~d:* +@read");
  await joe("AUTH joe x");
  const open = async (options: string = "", send = admin): Promise<number> =>
    pageOf(await send(`FT.AGGREGATE i * LOAD 1 n WITHCURSOR COUNT 2${options}`)).id;
  return { admin, joe, connect, open, [Symbol.asyncDispose]: () => node[Symbol.asyncDispose]() };
}

function pageOf(reply: unknown): { numbers: string; id: number } {
  assert.ok(Array.isArray(reply), String(reply));
  const [[, ...rows], id] = reply as [string[][], number];
  return { numbers: rows.map(([, n]) => n).join(), id };
}

for (const searchStepsPerSlice of [1, 500_000])
  test(`each ID gives the next rows of one state once, with slices of ${searchStepsPerSlice} steps`, async () => {
    using _ = lowerLimits({ searchStepsPerSlice });
    await using run = await start();
    const first = await run.open();
    await run.admin("DEL d:2");
    await run.admin("HSET d:3 n 30");
    const other = await run.connect();
    const read = `FT.CURSOR READ i ${first} COUNT 1`;
    const [failure, page] = (await Promise.all([run.admin(read), other(read)])).sort(
      (a, b) => Number(Array.isArray(a)) - Number(Array.isArray(b)),
    );
    assert.match(String(failure), notFound);
    assert.equal(pageOf(page).numbers, "2");
    const second = pageOf(await other(`FT.CURSOR READ i ${pageOf(page).id}`));
    assert.equal(second.numbers, "3");
    assert.deepEqual(pageOf(await other(`FT.CURSOR READ i ${second.id} MAXIDLE 5000 COUNT 9`)), {
      numbers: "4",
      id: 0,
    });
    assert.match(String(await other(`FT.CURSOR READ i ${second.id}`)), notFound);
    assert.equal(await run.open(" COUNT 4"), 0);
  });

test("a cursor belongs to its user, who needs access to the index at each read", async () => {
  await using run = await start();
  const id = await run.open("", run.joe);
  assert.match(String(await run.admin(`FT.CURSOR READ i ${id}`)), notFound);
  assert.equal(await run.admin(`FT.CURSOR DEL i ${id}`), "-Cursor does not exist");
  await run.admin("FT.CREATE own PREFIX 1 own: SCHEMA n NUMERIC");
  await run.admin("ACL SETUSER joe resetkeys ~own:*");
  for (const line of [`FT.CURSOR READ i ${id}`, `FT.CURSOR DEL i ${id}`, "FT.AGGREGATE i *"])
    assert.match(String(await run.joe(line)), /^-NOPERM/, line);
  assert.match(String(await run.joe(`FT.CURSOR READ own ${id}`)), notFound);
  await run.admin("ACL SETUSER joe %R~d:*");
  assert.equal(pageOf(await run.joe(`FT.CURSOR READ i ${id}`)).numbers, "2,3");
});

test("a cursor ends with DEL or with its index, and is unknown to another node", async () => {
  await using run = await start();
  await using other = await start();
  const [deleted, dropped] = [await run.open(), await run.open()];
  await other.open();
  assert.match(String(await other.admin(`FT.CURSOR READ i ${deleted}`)), notFound);
  assert.equal(await run.admin(`FT.CURSOR DEL i ${deleted}`), "OK");
  assert.match(String(await run.admin(`FT.CURSOR READ i ${deleted}`)), notFound);
  await run.admin("FT.DROPINDEX i");
  assert.equal(await run.admin(`FT.CURSOR READ i ${dropped}`), "-i: no such index");
  await run.admin(create.replace("d:", "other:"));
  assert.match(String(await run.admin(`FT.CURSOR READ i ${dropped}`)), notFound);
});

test("a cursor outlasts a change of the schema", async () => {
  await using run = await start();
  await run.admin("FT.ALIASADD alias i");
  let { id } = pageOf(await run.joe("FT.AGGREGATE alias * LOAD 1 n WITHCURSOR COUNT 1"));
  const changes = [
    "FT.ALTER i SCHEMA ADD t TAG",
    create.replace(" i ", " j "),
    "FT.ALIASUPDATE alias j",
    "FT.DROPINDEX i",
  ];
  for (const [n, change] of changes.entries()) {
    assert.equal(await run.admin(change), "OK");
    const page = pageOf(await run.joe(`FT.CURSOR READ alias ${id}`));
    assert.equal(page.numbers, String(n + 1));
    ({ id } = page);
  }
});

test("scripts and transactions can neither aggregate nor read a cursor", async () => {
  await using run = await start();
  const id = await run.open();
  for (const line of ["FT.AGGREGATE i *", `FT.CURSOR READ i ${id}`, `FT.CURSOR DEL i ${id}`]) {
    assert.match(
      String(await run.admin(`EVAL return(redis.call(unpack(ARGV))) 0 ${line}`)),
      /not allowed from script/,
    );
    await run.admin("MULTI");
    assert.match(String(await run.admin(line)), /not allowed inside a transaction/);
    await run.admin("DISCARD");
  }
});

for (const [name, lowered] of Object.entries({
  number: { cursorsMax: 1 },
  memory: { cursorBytesMax: 1_500 },
}))
  test(`the ${name} of cursors is limited, and MAXIDLE frees it`, async () => {
    using _ = lowerLimits(lowered);
    await using run = await start();
    const another = async (): Promise<string> =>
      String(await run.admin("FT.AGGREGATE i * WITHCURSOR COUNT 1"));
    const id = await run.open();
    assert.match(await another(), /^-TOO_LARGE .* cursors/);
    const next = pageOf(await run.admin(`FT.CURSOR READ i ${id}`)).id;
    await run.admin(`FT.CURSOR DEL i ${next}`);
    const idle = await run.open(" MAXIDLE 1");
    await until(async () => !(await another()).startsWith("-"));
    assert.match(String(await run.admin(`FT.CURSOR READ i ${idle}`)), notFound);
  });
