import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeArguments } from "../../src/engine/executor/transaction.ts";
import { stateHash } from "../../src/engine/snapshot/state-hash.ts";
import { ReplyWriter } from "../../src/protocol/reply-writer.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { commandOf, decode, newestClient } from "../support/engine/harness.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";

/** Each round counts as about two milliseconds, and takes far less. */
const script = "for i = 1, ARGV[1] do string.rep('x', 2^22) end return redis.call('incr', 'runs')";
const [short, long, endless] = [1, 3_000, 1e9];

/**
 * Sets the time limit, which also ends the reduction that follows an abort. With the highest limit, delays are
 * longer than any test.
 */
async function setLimit(client: RawClient, ms = 60_000): Promise<void> {
  assert.equal(await client.call("CONFIG", "SET", "busy-reply-threshold", ms), "OK");
}

async function abort(client: RawClient, text = script): Promise<void> {
  await setLimit(client);
  assert.match(String(await client.call("EVAL", text, 0, endless)), /^-TOO_LARGE/);
  await setLimit(client);
}

/** Sends commands, and waits until the node delays one more client. */
async function sendDelayed(
  { server }: LiveServer,
  client: RawClient,
  ...commands: (string | number)[][]
): Promise<void> {
  const delayed = (): number =>
    [...server.clients.values()].filter(({ hold }) => hold.isWaitingFor("throttle")).length;
  const before = delayed();
  client.send(Buffer.concat(commands.map((words) => encodeRequest(words))));
  await until(() => delayed() > before);
}

test("after two aborts a client's long calls wait, while its short ones and other clients' calls run", async () => {
  await using node = await LiveServer.start();
  using offender = await RawClient.connect(node.port);
  await abort(offender);
  assert.equal(await offender.call("EVAL", script, 0, long), 1);
  await abort(offender, `${script} -- another text`);
  assert.equal(await offender.call("EVAL", script, 0, short), 2);
  await sendDelayed(node, offender, ["EVAL", `${script} -- a third text`, 0, long]);
  using other = await RawClient.connect(node.port);
  assert.equal(await other.call("EVAL", script, 0, long), 3);
});

test("a client cannot avoid the delay by reconnecting or by using a transaction", async () => {
  await using node = await LiveServer.start();
  using other = await RawClient.connect(node.port);
  await other.call("PING");
  for (let i = 0; i < 2; i++) {
    using offender = await RawClient.connect(node.port);
    await abort(offender);
  }
  using offender = await RawClient.connect(node.port);
  await sendDelayed(node, offender, ["MULTI"], ["INCR", "runs"], ["EVAL", script, 0, long], ["EXEC"]);
  assert.equal(await other.call("EVAL", script, 0, long), 1);
});

test("aborts of numbered and read-only scripts count too", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  await setLimit(client);
  const session = String(await client.call("SESSION", "OPEN", 600_000));
  await client.call("SCRIPT", "LOAD", script);
  await client.call("MULTI");
  await client.call("EVAL", script, 0, endless);
  assert.match(String(await client.call("SESSION", "ID", session, 1, 1, "EXEC")), /^-EXECABORT .*TOO_LARGE/);
  assert.match(String(await client.call("EVAL_RO", script, 0, endless)), /^-TOO_LARGE/);
  await sendDelayed(node, client, ["EVAL_RO", script, 0, long]);
});

test("a delayed call is executed afterward", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  for (let i = 0; i < 2; i++) {
    await setLimit(client, 25);
    assert.match(String(await client.call("EVAL", script, 0, endless)), /^-TOO_LARGE/);
  }
  await setLimit(client, 25);
  assert.equal(await client.call("EVAL", script, 0, 10), 1);
});

test("a trial run, which only one member makes, affects neither its state nor later results", () => {
  const [tried, other] = [newestClient(), newestClient()];
  const draw =
    "redis.log(redis.LOG_WARNING, 'x') redis.call('set', 'k', math.random()) return redis.call('get', 'k')";
  const words = ["EVAL", draw, "0"];
  const args = encodeArguments(words.map((word) => Buffer.from(word)));
  const lines: string[] = [];
  tried.engine.onScriptLog = (_level, line) => void lines.push(line);
  // Both calls are in one log entry, with the trial run in between.
  const replies = [tried, other].map(({ engine }) => {
    const out = new ReplyWriter();
    engine.advance(tried.now, 0);
    engine.executor.execute(commandOf(words), args, 0, out);
    if (engine === tried.engine) assert.ok(engine.executor.finishesWithin(100, commandOf(words), args, 0));
    engine.executor.execute(commandOf(words), args, 0, out);
    return decode(out);
  });
  assert.deepEqual(replies[0], replies[1]);
  assert.equal(stateHash(tried.engine), stateHash(other.engine));
  assert.equal(lines.length, 2);
});

test("a trial run of a long SADD leaves the encoding of a set unchanged", () => {
  for (const members of [Array(600).fill("1"), Array.from({ length: 600 }, (_, i) => `m${i}`)]) {
    const client = newestClient();
    client.run("SADD", "s", 1, 3);
    const before = stateHash(client.engine);
    const words = ["EVAL", "return redis.call('sadd', 's', unpack(ARGV))", "0", ...members];
    const args = encodeArguments(words.map((word) => Buffer.from(word)));
    assert.ok(client.engine.executor.finishesWithin(100, commandOf(words), args, 0));
    assert.equal(stateHash(client.engine), before);
    client.run("SADD", "s", 2);
    assert.equal(client.run("SMEMBERS", "s"), '["1", "2", "3"]');
  }
});
