import assert from "node:assert/strict";
import { test } from "node:test";
import { BadServer } from "../../../test/support/clients/bad-server.ts";
import type { MockReply } from "../../../test/support/clients/replies.ts";
import { LiveServer } from "../../../test/support/server/live-server.ts";
import { until } from "../../../test/support/until.ts";
import { parseAddress } from "../../base/address.ts";
import { ReplyError } from "../../protocol/reply.ts";
import type { Target } from "../../remote/target.ts";
import { ShellConnection } from "./connection.ts";

const nothing: Promise<MockReply> = new Promise(() => {});
const words = (text: string): Buffer[] => text.split(" ").map((word) => Buffer.from(word));

function targetOf(...servers: readonly { readonly address: string }[]): Target {
  const addresses = servers.map(({ address }) => parseAddress(address)!);
  return { addresses, username: undefined, password: undefined, db: 0 };
}

async function came(server: BadServer, name: string): Promise<void> {
  await until(() => server.commands.some(([first]) => first === name), 0);
}

test("interrupting a command discards its transaction", async () => {
  await using server = await BadServer.start(([name]) =>
    name === "HANG" ? nothing : name === "HELLO" ? undefined : "+OK",
  );
  const notices: string[] = [];
  const connection = new ShellConnection(targetOf(server), { notice: (text) => void notices.push(text) });
  await connection.connect();
  await connection.run(words("MULTI"));
  assert.equal(connection.prompt, `${server.address}(TX)> `);
  const hangs = connection.run(words("HANG"));
  await came(server, "HANG");
  connection.interrupt();
  await assert.rejects(hangs, { message: "interrupted", applied: "maybe" });
  assert.deepEqual(notices, ["the transaction is lost with the connection"]);
  assert.equal(connection.prompt, "not connected> ");
  await connection.run(words("SET a 1"));
  assert.equal(connection.prompt, `${server.address}> `);
  await connection.close();
});

test("a command interrupted during a reconnect is not sent", async () => {
  let greets = true;
  await using server = await BadServer.start(([name]) =>
    name === "HELLO" ? (greets ? undefined : nothing) : "+OK",
  );
  const connection = new ShellConnection(targetOf(server), { notice: () => {} });
  await connection.connect();
  greets = false;
  server.cut();
  await until(() => connection.prompt === "not connected> ", 0);
  const before = server.connections;
  const flush = connection.run(words("FLUSHALL"));
  await until(() => server.connections !== before, 0);
  connection.interrupt();
  await assert.rejects(flush, { code: "ABORTED", message: "interrupted" });
  greets = true;
  await connection.run(words("PING"));
  assert.ok(!server.commands.some(([name]) => name === "FLUSHALL"));
  await connection.close();
});

test("a reconnect uses the credentials of HELLO … AUTH, and none after RESET", async () => {
  const greetings = new Map<unknown, string>();
  let greeting = "";
  await using server = await BadServer.start((command, socket) => {
    if (!greetings.has(socket)) greetings.set(socket, command.join(" "));
    if (command[0] === "PING" || command[0] === "AUTH") greeting = greetings.get(socket)!;
    return command[0] === "HELLO" ? undefined : command[0] === "RESET" ? "+RESET" : "+OK";
  });
  const connection = new ShellConnection(targetOf(server), { notice: () => {} });
  /** Drops the connection, runs a command, and returns the first command of the new connection. */
  const greetingFor = async (command: string): Promise<string> => {
    server.cut();
    await until(() => connection.prompt === "not connected> ", 0);
    await connection.run(words(command));
    return greeting;
  };
  try {
    await connection.run(words("HELLO 3 SETNAME auth AUTH ann secret"));
    assert.match(await greetingFor("PING"), /AUTH ann secret/);
    await connection.run(words("RESET"));
    assert.doesNotMatch(await greetingFor("PING"), /AUTH/);
    assert.match(await greetingFor("AUTH bob sesame"), /AUTH bob sesame/);
  } finally {
    await connection.close();
  }
});

test("after a WATCH is lost with the connection, the next transaction is not executed", async (t) => {
  await using node = await LiveServer.start();
  const notices: string[] = [];
  const connection = new ShellConnection(targetOf(node.server), {
    notice: (text) => void notices.push(text),
  });
  t.after(() => connection.close());
  /** Runs commands that are separated by semicolons, and returns the last reply or error code. */
  const run = async (commands: string): Promise<string> => {
    let reply: unknown;
    for (const command of commands.split("; ")) reply = await connection.run(words(command));
    return reply instanceof ReplyError ? reply.code : String(reply);
  };
  const increment = "MULTI; INCR n; EXEC";
  await run("ACL SETUSER default resetkeys ~n");
  for (const [before, after, expected] of [
    ["WATCH n", "PING", "EXECABORT"],
    ["WATCH denied", "PING", "EXECABORT"],
    ["WATCH n", "WATCH n; EXEC; DISCARD", "EXECABORT"],
    ["WATCH n", "UNWATCH", "1"],
    ["WATCH n", "RESET", "2"],
    ["WATCH n", "MULTI; DISCARD", "3"],
    ["WATCH n", increment, "4"],
    ["WATCH", "PING", "5"],
  ] as const) {
    await run(before);
    notices.length = 0;
    for (const { stream } of node.server.clients.values()) stream.destroy();
    await until(() => connection.prompt === "not connected> ", 0);
    assert.equal(/WATCH is lost/.test(notices.join()), before !== "WATCH");
    assert.equal(await run(`${after}; ${increment}`), expected, `${before}; ${after}`);
  }
});

test("a WATCH that gets MOVED aborts the next transaction, unless it is repeated", async (t) => {
  const replies = ["-MOVED 1 127.0.0.1:1", "-MOVED 1 127.0.0.1:1"];
  await using server = await BadServer.start(([name]) =>
    name === "HELLO" ? undefined : (name === "WATCH" && replies.shift()) || "+OK",
  );
  const connection = new ShellConnection(targetOf(server), { notice: () => {} });
  t.after(() => connection.close());
  for (const command of ["WATCH n", "MULTI"]) await connection.run(words(command));
  assert.match(((await connection.run(words("EXEC"))) as ReplyError).message, /^EXECABORT .* has failed/);
  for (const command of ["WATCH n", "WATCH n", "MULTI"]) await connection.run(words(command));
  assert.equal(await connection.run(words("EXEC")), "OK");
});

test("a WATCH that is interrupted aborts the next transaction", async () => {
  await using server = await BadServer.start(([name]) =>
    name === "WATCH" ? nothing : name === "HELLO" ? undefined : "+OK",
  );
  const connection = new ShellConnection(targetOf(server), { notice: () => {} });
  const hangs = connection.run(words("WATCH n"));
  await came(server, "WATCH");
  connection.interrupt();
  await assert.rejects(hangs, { message: "interrupted" });
  await connection.run(words("MULTI"));
  const reply = await connection.run(words("EXEC"));
  await connection.close();
  assert.match((reply as ReplyError).message, /^EXECABORT .* WATCH was lost with the connection/);
  assert.ok(!server.commands.some(([name]) => name === "EXEC"));
});

test("after a lost connection, only a read outside a transaction is repeated", async () => {
  for (const [before, command, outcome, sent, notices] of [
    ["PING", "GET lost", "OK", 2, /^connected to \S+ again$/],
    ["PING", "INCR lost", "CLOSED", 1, /^$/],
    ["PING", "WATCH lost", "CLOSED", 1, /^WATCH is lost[^;]*$/],
    ["WATCH n", "INCR lost", "CLOSED", 1, /^WATCH is lost[^;]*$/],
    ["WATCH n", "GET lost", "OK", 2, /^WATCH is lost[^;]*;connected[^;]*$/],
    ["WATCH n; MULTI", "GET lost", "CLOSED", 1, /^the transaction is lost[^;]*$/],
    ["MULTI", "WATCH lost", "CLOSED", 1, /^the transaction is lost[^;]*$/],
  ] as const) {
    let count = 0;
    await using server = await BadServer.start(([name, key], socket) =>
      key === "lost" && count++ === 0 ? void socket.destroy() : name === "HELLO" ? undefined : "+OK",
    );
    const seen: string[] = [];
    const connection = new ShellConnection(targetOf(server), { notice: (text) => void seen.push(text) });
    await connection.connect();
    for (const each of before.split("; ")) await connection.run(words(each));
    const result = await connection.run(words(command)).catch(({ code }) => code);
    await connection.close();
    assert.deepEqual([result, count], [outcome, sent], `${before}; ${command}`);
    assert.match(seen.join(";"), notices);
  }
});

test("a redirect to another shard is followed, except in a transaction and after WATCH", async () => {
  await using owner = await BadServer.start(([name]) => (name === "GET" ? "+OK" : new Map()));
  await using other = await BadServer.start(([name]) => {
    if (name === "GET") return `-MOVED 1 ${owner.address}`;
    return name === "HELLO" || name === "KVORUM" ? new Map([["shards", "[]"]]) : "+OK";
  });
  for (const [before, isFollowed] of [
    ["PING", true],
    ["MULTI", false],
    ["WATCH n", false],
    ["WATCH n; UNWATCH", true],
    ["WATCH n; MULTI; EXEC", true],
  ] as const) {
    const connection = new ShellConnection(targetOf(other), { notice: () => {} });
    for (const command of before.split("; ")) await connection.run(words(command));
    const reply = await connection.run(words("GET n"));
    await connection.close();
    assert.equal(reply === "OK", isFollowed, before);
  }
});
