import assert from "node:assert/strict";
import { test } from "node:test";
import { EngineClient, newestClient, type Word } from "../../../../test/support/engine/harness.ts";
import { limits } from "../../../base/limits.ts";
import { Engine } from "../../engine.ts";
import { encodeArguments } from "../../executor/transaction.ts";
import { limitsOf } from "../../replicated-limits.ts";
import { loadChunk } from "../../snapshot/chunk.ts";
import { SnapshotImage } from "../../snapshot/image.ts";
import { stateHash } from "../../snapshot/state-hash.ts";
import { reservedBytes } from "../../state/long-arguments/joined-command.ts";
import { engineVersionMax } from "../../version.ts";

const value = Buffer.from(Array.from({ length: 400_001 }, (_, i) => i % 251));
const partBytes = 100_000;
let ids = 0;

/**
 * Submits a command in parts, as a member does. `long` is the index of the long argument. Returns the reply
 * of the last entry.
 */
function inParts(
  client: EngineClient,
  words: readonly Word[],
  long: number,
  meanwhile = (): void => {},
): string {
  const id = `n1:${++ids}`;
  const bytes = words[long] as Buffer;
  const args = encodeArguments(
    words.map((word) => (Buffer.isBuffer(word) ? word : Buffer.from(String(word)))),
  );
  const room = reservedBytes(args, long, 1);
  for (let at = 0; at < bytes.length; at += partBytes) {
    const part = bytes.subarray(at, at + partBytes);
    assert.equal(client.run("KVORUM", "PART", id, room, bytes.length, at, part), "OK");
    meanwhile();
  }
  return client.run("KVORUM", "JOIN", id, long, ...words.with(long, ""));
}

test("a command whose argument arrived in parts behaves like one that arrived whole", () => {
  const [whole, parted] = [newestClient(), newestClient()];
  const shown = `"${value.toString("latin1")}"`;
  const commands: readonly (readonly [number, ...Word[]])[] = [
    [2, "SET", "k", value],
    [2, "SET", "key", value, "PX", 5_000, "GET"],
    [2, "SET", "key", value.subarray(1), "KEEPTTL"],
    [3, "SETEX", "other", 10, value],
    [2, "GETSET", "key", value],
    [2, "APPEND", "key", value],
    [2, "APPEND", "new", value],
    [3, "SETRANGE", "k", 7, value],
    [2, "SET", "k", value, "NX"],
    [2, "RPUSH", "list", value, "last"],
    [4, "MSET", "a", "1", "b", value, "c", "3"],
  ];
  for (const [long, ...words] of commands) {
    assert.equal(inParts(parted, words, long), whole.run(...words), String(words[0]));
    const keys = ["k", "key", "other", "new", "a", "b", "c"];
    assert.equal(parted.run("MGET", ...keys), whole.run("MGET", ...keys));
    assert.equal(parted.run("PTTL", "key"), whole.run("PTTL", "key"));
  }
  assert.equal(parted.run("GET", "b"), shown);
  assert.equal(parted.run("SETRANGE", "b", 0, "abc"), String(value.length));
  assert.equal(parted.run("GETRANGE", "b", 0, 3), '"abc\x03"');
  assert.equal(parted.run("LINDEX", "list", 0), shown);
});

test("ranges, history and leases include a key whose value arrived in parts", () => {
  const client = newestClient();
  client.run("ETCD", "KEEP", "");
  const lease = client.run("LEASE", "GRANT", 1_000);
  client.run("LEASE", "SET", lease, "b", "leased");
  assert.equal(client.run("RANGE", "PREFIX", "", "COUNT"), "1");
  const revision = client.engine.revision;
  for (const key of ["a", "b"]) inParts(client, ["SET", key, value], 2);
  assert.equal(client.run("RANGE", "PREFIX", "", "KEYSONLY"), '["a", "b"]');
  assert.equal(client.run("RANGE", "PREFIX", "", "AT", revision), '["b", "leased"]');
  client.run("LEASE", "REVOKE", lease);
  assert.equal(client.run("EXISTS", "a", "b"), "2");
});

test("a snapshot contains the parts received so far, and the rest may follow", () => {
  const client = newestClient();
  client.run("SET", "k", "old");
  let image: SnapshotImage | undefined;
  let copy: Engine | undefined;
  const hashes: string[] = [];
  const reply = inParts(client, ["SET", "k", value], 2, () => {
    if (image !== undefined) return;
    const { engine } = client;
    hashes.push(stateHash(engine));
    image = new SnapshotImage(engine);
    copy = new Engine([1, 2]);
    copy.beginLoading(engine.revision, engine.now, [1], engine.version);
  });
  assert.equal(reply, "OK");
  // The snapshot is still reading the argument's buffer, so SETRANGE must change a copy of the value.
  client.run("SETRANGE", "k", 0, "changed");
  while (image!.next(1000));
  for (let chunk = image!.take(); chunk !== undefined; chunk = image!.take())
    loadChunk(copy!, Buffer.concat(chunk));
  image!.close();
  assert.equal(stateHash(copy!), hashes[0]);
  const other = new EngineClient(copy);
  for (let at = partBytes; at < value.length; at += partBytes)
    other.run(
      "KVORUM",
      "PART",
      `n1:${ids}`,
      roomOf("SET", "k", value),
      value.length,
      at,
      value.subarray(at, at + partBytes),
    );
  assert.equal(other.run("KVORUM", "JOIN", `n1:${ids}`, 2, "SET", "k", ""), "OK");
  assert.equal(other.run("GET", "k"), `"${value.toString("latin1")}"`);
});

function roomOf(...words: readonly (string | Buffer)[]): number {
  return reservedBytes(encodeArguments(words.map((word) => Buffer.from(word))), 2, 1);
}

test("incomplete or expired parts are rejected, and nothing is applied", () => {
  const client = newestClient();
  const part = (offset: number): string => client.run("KVORUM", "PART", "x", 40, 8, offset, "abcd");
  assert.match(part(4), /^-BUSY /);
  assert.equal(part(0), "OK");
  assert.match(part(0), /^-BUSY /);
  assert.match(client.run("KVORUM", "JOIN", "x", 2, "SET", "k", ""), /^-CLUSTERDOWN .* was not applied/);
  client.now += limits.longArgumentMsMax;
  assert.match(part(4), /^-BUSY /);
  assert.equal(client.engine.residentBytes, newestClient().engine.residentBytes);
  assert.match(client.run("KVORUM", "PART", "y", 40, 2 ** 40, 0, "abcd"), /^-BUSY /);
  assert.equal(client.run("EXISTS", "k"), "0");
});

test("the newest engine version holds the largest value, and an older one does not", () => {
  const client = new EngineClient();
  const last = limits.stringBytesMax - 1;
  const tooLong = "-ERR string exceeds maximum allowed size (proto-max-bulk-len)";
  assert.equal(client.run("SETRANGE", "k", limitsOf(1).elementBytesMax, "v"), tooLong);
  client.engine.raiseVersion(engineVersionMax);
  assert.equal(client.run("SETRANGE", "k", last, "v"), String(limits.stringBytesMax));
  assert.equal(client.run("APPEND", "k", "v"), tooLong);
  assert.equal(client.run("GETRANGE", "k", last, -1), '"v"');
});

test("a part with several invalid numbers gets one error reply", () => {
  assert.equal(newestClient().run("KVORUM", "PART", "id", "a", "b", "c", "bytes"), "-ERR syntax error");
});
