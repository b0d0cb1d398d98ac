import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { readProcessTable } from "../../src/platform/process-table.ts";
import { program, Running } from "../support/command-line.ts";
import { requireProgram } from "../support/programs.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { until } from "../support/until.ts";

/** What happens to the processes of a command that `kvorum lock` runs. */
const script = requireProgram("script");
const setsid = requireProgram("setsid");
let node: SpawnedNode;
let client: RawClient;

before(async () => {
  node = await SpawnedNode.start("--loglevel", "error");
  client = await RawClient.connect(node.port);
});

after(async () => {
  client[Symbol.dispose]();
  await node[Symbol.asyncDispose]();
});

/** Starts an orphan and a child that ignore signals, and prints their ids. The shell itself ends by a signal. */
const stubborn =
  'trap "" TERM HUP INT; a=$(sleep 100 >&- 2>&- & echo $!); sleep 100 >&- 2>&- & trap - TERM HUP INT; echo "runs $a $!."; wait';

function lockWords(name: string, job: string): string[] {
  const options = ["-c", `127.0.0.1:${node.port}`, "--grace", "0.1"];
  return [process.execPath, program, "lock", name, ...options, "--", "sh", "-c", job];
}

function withoutTerminal(name: string, job: string): Running {
  return new Running(setsid.path, lockWords(name, job), {});
}

function atTerminal(name: string, job: string): Running {
  const words = lockWords(name, job).map((word) => `'${word}'`);
  return new Running(script.path, ["-qec", `exec ${words.join(" ")}`, "/dev/null"], {});
}

/** Waits until the job that ignores signals is running. The result counts its processes. */
async function counterOf(lock: Running): Promise<() => number> {
  const pattern = /runs (\d+) (\d+)\./;
  const ids = pattern
    .exec(await lock.sees(pattern))!
    .slice(1)
    .map(Number);
  const count = (): number => readProcessTable().filter(({ id }) => ids.includes(id)).length;
  assert.equal(count(), 2);
  return count;
}

for (const [where, start, needs] of [
  ["without a terminal", withoutTerminal, setsid],
  ["at a terminal", atTerminal, script],
] as const)
  test(`a lost lock ends the whole job ${where}`, needs, async () => {
    const lock = start("lost", stubborn);
    const count = await counterOf(lock);
    await client.call("FLUSHDB");
    assert.deepEqual([(await lock.ended).code, count()], [1, 0]);
  });

test("SIGTERM ends the whole job and releases the lock", setsid, async () => {
  const lock = withoutTerminal("stopped", stubborn);
  const count = await counterOf(lock);
  lock.process.kill("SIGTERM");
  assert.deepEqual([(await lock.ended).code, count(), await client.call("DBSIZE")], [143, 0, 0]);
});

test("a job reads its terminal, and Ctrl-C ends all of it", script, async () => {
  const lock = atTerminal("asks", `read name </dev/tty; echo "hello $name"; ${stubborn}`);
  await lock.type("you\r", /hello you/);
  const count = await counterOf(lock);
  lock.process.stdin!.write("\x03");
  assert.deepEqual([(await lock.ended).code, count(), await client.call("DBSIZE")], [130, 0, 0]);
});

test("a job ends when kvorum is killed", { ...setsid, timeout: 60_000 }, async () => {
  const lock = withoutTerminal("killed", stubborn);
  const count = await counterOf(lock);
  lock.process.kill("SIGKILL");
  await until(() => count() === 0, 10);
});

test("a job at a terminal ends when kvorum is killed", { ...script, timeout: 60_000 }, async () => {
  // The shell outlives kvorum, as that of a user does, so the terminal stays open.
  const words = lockWords("orphaned", 'sleep 100 & echo "runs $$ $!. by $PPID."; wait').map(
    (word) => `'${word}'`,
  );
  const lock = new Running(script.path, ["-qec", `${words.join(" ")}; read line`, "/dev/null"], {});
  const count = await counterOf(lock);
  process.kill(Number(/by (\d+)\./.exec(await lock.sees(/by \d+\./))![1]), "SIGKILL");
  await until(() => count() === 0, 10);
  lock.process.stdin!.write("\r");
  await lock.ended;
});
