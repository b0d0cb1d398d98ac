import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, readdirSync, writeFileSync } from "node:fs";
import net from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { type Ending, runKvorum, startKvorum } from "../support/command-line.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";

/** Ways in which a node can fail during a backup. None of them may leave a file behind. */

const piece = limits.backupDownloadBytes;
const begun = `%3\r\n$2\r\nid\r\n:1\r\n$5\r\nbytes\r\n:${2 * piece}\r\n$5\r\nindex\r\n:1\r\n`;

function bulk(length: number): string {
  return `$${length}\r\n${"z".repeat(length)}\r\n`;
}

/**
 * A server that accepts every client, sends the given replies, one per command, and then stops responding.
 */
class Impostor {
  readonly #server: net.Server;
  readonly port: number;

  private constructor(server: net.Server) {
    this.#server = server;
    this.port = (server.address() as net.AddressInfo).port;
  }

  static async start(...replies: readonly (string | "close")[]): Promise<Impostor> {
    const server = net.createServer((socket) => {
      const left = ["%0\r\n", ...replies];
      socket.on("error", () => {});
      socket.on("data", (bytes) => {
        for (const _ of bytes.toString("latin1").match(/\*\d/g) ?? []) {
          const reply = left.shift();
          if (reply === "close") socket.end();
          else if (reply !== undefined) socket.write(reply);
        }
      });
    });
    server.listen(0, "127.0.0.1");
    await once(server, "listening");
    return new Impostor(server);
  }

  [Symbol.dispose](): void {
    this.#server.close();
  }
}

function backupFrom(port: number, file: string): Promise<Ending> {
  return runKvorum(["backup", file, "-c", `127.0.0.1:${port}`]);
}

/** The bytes are damaged: they have the size of a backup but are not one. */
const damaged = [begun, bulk(piece), bulk(piece), "+OK\r\n"];

const cases: readonly (readonly [what: string, replies: readonly string[], error: RegExp])[] = [
  ["what was downloaded is damaged", damaged, /damaged at byte 0/],
  ["the node goes away", [begun, bulk(piece), "close"], /closed the connection/],
  [
    "the node's disk fails",
    [begun, bulk(piece), "-ERR read: EIO\r\n"],
    /cannot create a backup: ERR read: EIO/,
  ],
  ["the snapshot fails", ["-ERR no room\r\n"], /cannot create a backup: ERR no room/],
  ["a piece is too short", [begun, bulk(piece - 1)], /sent an unexpected reply to BACKUP/],
  ["it is no kvorum", ["-ERR unknown command 'BACKUP'\r\n"], /it is not kvorum, or an older release/],
];

for (const [what, replies, error] of cases) {
  test(`when ${what}, the backup prints one line and leaves no file`, async () => {
    using folder = new TemporaryFolder();
    using server = await Impostor.start(...replies);
    const { code, stdout, stderr } = await backupFrom(server.port, join(folder.path, "file"));
    assert.deepEqual([code, stdout], [1, ""], stderr);
    assert.match(stderr, error);
    assert.match(stderr, /^kvorum: [^\n]+\n$/);
    assert.deepEqual(readdirSync(folder.path), []);
  });
}

for (const signal of ["SIGINT", "SIGTERM"] as const) {
  test(`${signal} during a backup leaves no file`, async () => {
    using folder = new TemporaryFolder();
    using server = await Impostor.start(begun, bulk(piece));
    const file = join(folder.path, "file");
    const running = startKvorum(["backup", file, "-c", `127.0.0.1:${server.port}`]);
    await until(() => existsSync(`${file}.partial`), 0);
    running.process.kill(signal);
    const { code, stderr } = await running.ended;
    assert.deepEqual([code, stderr], [1, "kvorum: interrupted: no file was created\n"]);
    assert.deepEqual(readdirSync(folder.path), []);
  });
}

test("the file left by a killed backup is reported, and --force replaces it", async () => {
  using folder = new TemporaryFolder();
  await using node = await SpawnedNode.startIn(join(folder.path, "n1"));
  const file = join(folder.path, "file");
  writeFileSync(`${file}.partial`, "half");
  const refused = await backupFrom(node.port, file);
  assert.equal(refused.code, 1);
  assert.match(
    refused.stderr,
    /file\.partial exists: another command is writing it, or was interrupted; remove it/,
  );
  const forced = await runKvorum(["backup", file, "--force", "--json", "-c", `127.0.0.1:${node.port}`]);
  const { index, keys } = JSON.parse(forced.stdout) as { index: number; keys: number[] };
  const client = await RawClient.connect(node.port);
  const [, last] = /master_repl_offset:(\d+)/.exec(String(await client.call("INFO", "replication")))!;
  client.socket.destroy();
  assert.deepEqual([forced.code, index, keys.length], [0, Number(last), limits.databases]);
  assert.deepEqual(readdirSync(folder.path).sort(), ["file", "n1"]);
});

test("a backup of a node with a password requires that password", async () => {
  using folder = new TemporaryFolder();
  await using node = await SpawnedNode.startIn(join(folder.path, "n1"), "--requirepass", "secret");
  const file = join(folder.path, "file");
  const refused = await backupFrom(node.port, file);
  assert.match(refused.stderr, /requires a password: set KVORUM_PASSWORD, or pass --password\n$/);
  const args = ["backup", file, "-c", `127.0.0.1:${node.port}`];
  const { code } = await runKvorum(args, { environment: { KVORUM_PASSWORD: "secret" } });
  assert.deepEqual([refused.code, code], [1, 0]);
});

test("an unwritable destination is reported before the node is contacted", async () => {
  using folder = new TemporaryFolder();
  using server = await Impostor.start();
  const { code, stderr } = await backupFrom(server.port, join(folder.path, "none", "file"));
  assert.deepEqual(
    [code, stderr],
    [1, `kvorum: ${folder.path}/none/file.partial: no such file or directory\n`],
  );
});
