import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { bundled } from "../support/bundled.ts";
import { Cluster } from "../support/cluster.ts";
import { type Ending, runKvorum } from "../support/command-line.ts";

const program = bundled([join(import.meta.dirname, "faulty-kvorum.js")]);

/** Asserts that the process exited with one line about the command, and returns the arguments that the line gives for `kvorum skip`. */
function skipArguments({ code, stderr }: Ending, command: string): string[] {
  assert.equal(code, 1, stderr);
  assert.doesNotMatch(stderr, /^\s+at |second line/m);
  const lines = stderr.split("\n").filter((line) => line.includes("planted bug"));
  assert.equal(lines.length, 1, stderr);
  assert.match(
    lines[0]!,
    new RegExp(`^kvorum: entry \\d+ cannot be applied: its command \\d, ${command}, failed`),
  );
  return /kvorum skip --data DIR (.*) \(see docs\/operations\/troubleshooting.md/
    .exec(lines[0]!)![1]!
    .split(" ");
}

function inline(...commands: readonly string[]): string {
  const bulk = (word: string): string => `$${word.length}\r\n${word}\r\n`;
  return commands
    .map((line) => `*${line.split(" ").length}\r\n${line.split(" ").map(bulk).join("")}`)
    .join("");
}

test("a cluster that a command has crashed loses only that command after kvorum skip", async () => {
  const ids = ["n1", "n2", "n3"];
  await using cluster = new Cluster(ids);
  cluster.program = program;
  for (const id of ids) cluster.start(id);
  const leader = await cluster.leader("n1");
  const [follower, late] = ids.filter((id) => id !== leader) as [string, string];
  const session = String(await cluster.call(leader, "SESSION", "OPEN", "600000"));
  await cluster.call(late, "SET", "early", "1");
  await cluster.kill(late);

  const poison = `SESSION ID ${session} 1 1 SET poison 1`;
  const client = await cluster.client(leader);
  client.send(inline("INCR before", "GET early", poison, "INCR after"));
  const numbers = skipArguments(await cluster.ended(leader), "SET");
  assert.deepEqual(numbers.slice(-2), ["--command", "2"]);
  await cluster.kill(follower);

  const recover = ["recover", "--data", cluster.directoryOf(leader), "--force-new-cluster", "--yes"];
  assert.deepEqual(skipArguments(await runKvorum(recover, { program }), "SET"), numbers);

  const skip = (id: string, ...more: string[]): Promise<Ending> =>
    runKvorum(["skip", "--data", cluster.directoryOf(id), ...numbers, ...more]);
  assert.match(
    (await skip(leader, "--command", "4")).stderr,
    /nothing was changed: entry \d+ has no command 4/,
  );
  for (const id of [leader, follower])
    assert.match((await skip(id)).stdout, /will skip command 2 of entry \d+: SET/);
  assert.match((await skip(late)).stdout, /does not have entry/);

  for (const id of ids) cluster.start(id);
  assert.match(String(await cluster.call(follower, ...poison.split(" "))), /^-ERR an operator skipped/);
  // The late member either replays the entry and takes a snapshot, or receives the leader's.
  for (const id of ids) await cluster.logs(id, /snapshot up to entry/);
  // This member has no skipped.json, and the leader's log still begins with entry 1.
  cluster.start("n4", "--join", cluster.clientsOf(leader));
  await cluster.logs("n4", /loaded the leader's snapshot up to entry/);
  for (const id of [...ids, "n4"]) {
    const values = (await cluster.call(id, "MGET", "early", "before", "poison", "after")) as unknown[];
    assert.deepEqual(values.map(String), ["1", "1", "null", "1"], id);
  }
});

test("a single node names a long write that throws, live and on replay, and starts after kvorum skip", async () => {
  await using cluster = new Cluster(["n1"]);
  cluster.program = program;
  cluster.start("n1");
  await cluster.call("n1", "SET", "kept", "1");
  const client = await cluster.client("n1");
  client.send(inline("RPUSH poison-slice a"));
  const numbers = skipArguments(await cluster.ended("n1"), "RPUSH");
  assert.deepEqual(skipArguments(await cluster.start("n1").ended, "RPUSH"), numbers);

  assert.equal((await runKvorum(["skip", "--data", cluster.directoryOf("n1"), ...numbers])).code, 0);
  cluster.start("n1");
  assert.equal(await cluster.call("n1", "EXISTS", "kept", "poison-slice"), 1);
  assert.equal(await cluster.call("n1", "EXISTS", "kept"), 1);
});

test("a replica that computes a different result raises an alarm and is repaired", async () => {
  await using cluster = new Cluster(["n1", "n2"]);
  cluster.program = program;
  const often = ["--state-check-interval", "1"];
  for (const id of ["n1", "n2"]) cluster.start(id, "--cluster", cluster.list, ...often);
  await cluster.leader("n1");
  cluster.start("n3", "--replica-of", cluster.clientsOf("n1"), ...often);
  await cluster.call("n3", "SET", "differ:n3", "right");
  await cluster.logs("n3", /this member's data differs from the majority's at entry \d+/);
  await cluster.logs("n1", /the data of n3 differs/);
  await cluster.logs("n3", /repaired from the leader's snapshot/);
  const { stdout } = await runKvorum(["status", "-c", cluster.clientsOf("n3")]);
  assert.match(stdout, /n3: corrupt data was repaired/);
  assert.equal(String(await cluster.call("n3", "GET", "differ:n3")), "right");
  assert.match(
    String(await cluster.call("n3", "KVORUM", "STATUS")),
    /state_check_alarm,none,.*state_repairs,1,/,
  );
});
