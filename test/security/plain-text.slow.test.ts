import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Cluster } from "../support/cluster.ts";

const password = "correct-horse";
const commandsOf = (...lines: readonly string[]): string[][] =>
  lines.map((line) => line.replaceAll("$", password).split(" "));

test("no file or log has a password, whether its command is executed, queued or refused", async () => {
  await using cluster = await Cluster.start("n1");
  using client = await cluster.client("n1");
  using monitor = await cluster.client("n1");
  const send = (...lines: readonly string[]): Promise<unknown[]> => client.pipeline(commandsOf(...lines));
  await monitor.call("MONITOR");
  const logs = "slowlog-log-slower-than 0 slowlog-max-len 999 commandlog-request-larger-than 0";
  assert.deepEqual(await send(`CONFIG SET ${logs}`), ["OK"]);
  const replies = await send(
    "MULTI",
    "INCR n",
    "CONFIG SET requirepass $",
    "IF n VALUE = 1",
    "AUTH $",
    "ELSE",
    "AUTH $-wrong",
    "EXEC",
  );
  assert.deepEqual(
    (replies.at(-1) as unknown[]).filter((_, i) => i % 2 === 1),
    ["OK", "OK", null],
  );
  assert.deepEqual(await send("CONFIG GET requirepass"), [["requirepass", password]]);
  for (const line of [
    "AUTH default $",
    "AUTH a b $",
    "HELLO 2 AUTH default $",
    "HELLO 2 default $",
    "CONFIG SET masterauth $",
    "CONFIG SET cluster-secret $",
    "CONFIG SET requirepass two $",
    "ACL SETUSER u >$",
    "ACL SETUSER u $",
    "ACL DRYRUN default AUTH $",
    "MIGRATE 127.0.0.1 0 missing 0 10 AUTH user $",
    "COMMAND GETKEYS MIGRATE h 1 k 0 10 AUTH $",
  ])
    await send(
      line,
      "MULTI",
      "INCR n",
      line,
      "EXEC",
      `SESSION ID 1 1 0 ${line}`,
      `KVORUM AS default ${line}`,
    );
  await send("ACL SETUSER u on", "AUTH u $", "CONFIG SET requirepass $", "ACL SETUSER u >$", "AUTH $");
  const shown = await send("SLOWLOG GET -1", "COMMANDLOG GET -1 large-request", "ACL LOG");
  assert.match(String(shown), /masterauth,\(redacted\)/);
  await cluster.stop("n1");
  const directory = cluster.directoryOf("n1");
  const files = readdirSync(directory, { recursive: true, encoding: "utf8" })
    .map((name) => join(directory, name))
    .filter((path) => statSync(path).isFile());
  assert.deepEqual(
    files.filter((path) => readFileSync(path).includes(password)),
    [],
  );
  assert.doesNotMatch(
    JSON.stringify([shown, await monitor.rest(), await cluster.ended("n1")]),
    new RegExp(password),
  );
});
