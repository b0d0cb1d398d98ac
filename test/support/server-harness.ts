import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { basename } from "node:path";
import { after, before, describe, test } from "node:test";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { type RedisServer, redis, startRedisFrom } from "./redis-server.ts";
import { LiveServer } from "./server/live-server.ts";

/**
 * The commands of one client, one per line. Arguments are separated by spaces and may be in double quotes.
 */
export type Lines = readonly string[];

/**
 * Sends all commands in one write, followed by QUIT. Resolves with everything received until the server
 * closes the connection, decoded as latin1.
 */
export async function converse(port: number, lines: Lines, host: string = "127.0.0.1"): Promise<string> {
  const socket = connect(port, host);
  const chunks: Buffer[] = [];
  socket.on("data", (chunk: Buffer) => chunks.push(chunk));
  socket.write(Buffer.concat([...lines, "quit"].map((line) => encodeRequest(wordsOf(line)))));
  await once(socket, "close");
  return Buffer.concat(chunks).toString("latin1");
}

function wordsOf(line: string): Buffer[] {
  const words = line.match(/"[^"]*"|\S+/g) ?? [];
  return words.map((word) => Buffer.from(word.replaceAll('"', ""), "latin1"));
}

/**
 * Patterns that mask what differs between any two servers: names, versions, client IDs and ports, and the ID, time and
 * duration of SLOWLOG entries.
 */
const volatile: readonly (readonly [RegExp, string])[] = [
  [/(\$2\r\nid\r\n):\d+/g, "$1:<id>"],
  // The name and version of the server, and its modules, in the reply to HELLO.
  [/(server\r\n)\$\d+\r\n\w+\r\n\$7\r\nversion\r\n\$\d+\r\n[\d.]+/g, "$1<name, version>"],
  [/(modules\r\n)\*\d\r\n(?:(?:\*8|%4)\r\n.*?args\r\n\*0\r\n)*/gs, "$1"],
  // Redis 7.0 adds this to the error for an unknown command without arguments.
  [/, with args beginning with: (?=\r)/g, ""],
  [/127\.0\.0\.1:\d+/g, "<address>"],
  [/\$\d+\r\n<address>/g, "<address>"],
  [/(\*6\r\n):\d+\r\n:\d+\r\n:\d+\r\n/g, "$1<id, seconds, micros>"],
];

/** The server to compare with, and the reason to skip the tests if it is not installed. */
type Peer = typeof redis;

/**
 * Defines tests that kvorum and `peer` reply with identical bytes to each command sequence, in
 * RESP2 and RESP3.
 */
export function testBesideRedis(conversations: Readonly<Record<string, Lines>>, peer: Peer = redis): void {
  describe(`beside ${basename(peer.path)}`, peer, () => {
    let theirs: RedisServer;
    let ours: LiveServer;
    before(async () => {
      theirs = await startRedisFrom(peer.path, "--enable-debug-command", "yes");
      ours = await LiveServer.start({
        ...{ maxclients: 10_000, slowlogMicros: 10_000, tcpKeepAliveMs: 300_000 },
        debugCommand: "yes",
      });
    });
    after(async () => {
      await ours?.[Symbol.asyncDispose]();
      await theirs?.[Symbol.asyncDispose]();
    });
    for (const [title, lines] of Object.entries(conversations)) {
      for (const protocol of [2, 3]) {
        test(`${title}: the same bytes in RESP${protocol}`, async () => {
          const said = [`hello ${protocol}`, ...lines];
          const expected = await converse(theirs.port, said);
          assert.equal(masked(await converse(ours.port, said)), masked(expected));
        });
      }
    }
  });
}

function masked(transcript: string): string {
  return volatile.reduce((text, [pattern, stand]) => text.replace(pattern, stand), transcript);
}
