import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { EngineClient } from "../../../../test/support/engine/harness.ts";
import { readU48 } from "../../../base/numbers.ts";
import { ProtobufReader, ProtobufWriter } from "../../../base/protobuf.ts";
import { ReplyError } from "../../../protocol/reply.ts";
import { engineVersionMax } from "../../version.ts";

let c: EngineClient;

beforeEach(() => {
  c = new EngineClient();
  c.engine.raiseVersion(engineVersionMax);
  c.run("ETCD", "KEEP", "");
});

type Field = readonly [number, string | number | Buffer | readonly Field[]];

/** Encodes a Protocol Buffers message. */
function message(...fields: readonly Field[]): Buffer {
  const writer = new ProtobufWriter();
  for (const [field, value] of fields) {
    if (typeof value === "number") writer.number(field, value);
    else if (typeof value === "string") writer.text(field, value);
    else if (Buffer.isBuffer(value)) writer.bytes(field, value);
    else {
      const begin = writer.begin(field);
      writer.raw(message(...value));
      writer.end(begin);
    }
  }
  return writer.take();
}

interface Answer {
  revision: number;
  fields: [number, string | number][];
}

/** Sends a request and returns the fields of the response. Nested messages are left as bytes. */
function ask(name: string, ...fields: readonly Field[]): Answer {
  const reply = c.reply("ETCD", name, message(...fields));
  if (reply instanceof ReplyError) throw new Error(reply.message);
  const bytes = reply as Buffer;
  return { revision: readU48(bytes, 0), fields: read(bytes.subarray(6)) };
}

function read(bytes: Buffer): [number, string | number][] {
  const reader = new ProtobufReader().open(bytes, 0, bytes.length);
  const fields: [number, string | number][] = [];
  while (reader.next()) {
    const { field } = reader;
    try {
      fields.push([field, reader.number()]);
    } catch {
      fields.push([field, reader.bytes().toString("latin1")]);
    }
  }
  return fields;
}

/** The key-values of a range as "key=value@created/modified/version", and the other fields. */
function range(...fields: readonly Field[]): string {
  const answer = ask("RANGE", ...fields);
  return answer.fields
    .map(([field, value]) => {
      if (field === 3) return "more";
      if (field === 4) return `count ${value}`;
      const kv = new Map(read(Buffer.from(String(value), "latin1")));
      return `${kv.get(1)}=${kv.get(5) ?? ""}@${kv.get(2)}/${kv.get(3)}/${kv.get(4)}`;
    })
    .join(" ");
}

const all: readonly Field[] = [
  [1, Buffer.alloc(1)],
  [2, Buffer.alloc(1)],
];

test("Redis and etcd clients share the same keys", () => {
  c.run("SET", "b", "1");
  const { revision } = ask("PUT", [1, "a"], [2, "2"]);
  assert.equal(c.run("GET", "a"), '"2"');
  assert.equal(range(...all), "a=2@3/3/1 b=1@2/2/1 count 2");
  assert.equal(revision, 3);
  c.run("RPUSH", "l", "x");
  assert.equal(range([1, "l"]), "l=(list)@4/4/1 count 1");
  assert.throws(() => ask("PUT", [1, "l"], [2, "2"]), /ETCD 9 .*collection/);
});

test("ranges: limits, orders, filters, and earlier revisions", () => {
  for (const key of ["a", "b", "c", "d"]) c.run("SET", key, key);
  c.run("SET", "b", "B");
  c.run("DEL", "c");
  assert.equal(range([1, "a"], [2, "d"]), "a=a@2/2/1 b=B@3/6/2 count 2");
  assert.equal(range([1, "a"], [2, "d"], [3, 1]), "a=a@2/2/1 more count 2");
  assert.equal(range([1, "a"], [2, "d"], [4, 5]), "a=a@2/2/1 b=b@3/3/1 c=c@4/4/1 count 3");
  assert.equal(range([1, "a"], [2, "z"], [4, 6], [9, 1]), "count 4");
  assert.equal(range(...all, [5, 2], [6, 3]), "b=B@3/6/2 d=d@5/5/1 a=a@2/2/1 count 3");
  assert.equal(range(...all, [5, 2]), "d=d@5/5/1 b=B@3/6/2 a=a@2/2/1 count 3");
  assert.equal(range(...all, [10, 5]), "b=B@3/6/2 d=d@5/5/1 count 3");
  assert.equal(range([1, "c"], [4, 5]), "c=c@4/4/1 count 1");
  assert.throws(() => range([1, "c"], [4, 50]), /ETCD 11 .*future revision/);
  ask("COMPACT", [1, 5]);
  assert.throws(() => range([1, "c"], [4, 4]), /ETCD 11 .*compacted/);
  assert.equal(range([1, "c"], [4, 5]), "c=c@4/4/1 count 1");
});

test("a transaction compares, then executes one of two branches", () => {
  const create = (value: string): Answer =>
    ask(
      "TXN",
      [
        1,
        [
          [2, 1],
          [3, "k"],
          [5, 0],
        ],
      ],
      [
        2,
        [
          [
            2,
            [
              [1, "k"],
              [2, value],
            ],
          ],
        ],
      ],
      [3, [[1, [[1, "k"]]]]],
    );
  assert.deepEqual(create("first").fields[0], [2, 1]);
  const second = create("second");
  assert.equal(second.fields[0]![0], 3);
  assert.match(String(second.fields[0]![1]), /first/);
  assert.equal(second.revision, 2);
  const twice: Field = [
    2,
    [
      [
        2,
        [
          [1, "x"],
          [2, "1"],
        ],
      ],
    ],
  ];
  assert.throws(() => ask("TXN", twice, twice), /duplicate key/);
});

test("a lease expires on time and deletes its keys", () => {
  const id = 77;
  ask("LEASEGRANT", [1, 10], [2, id]);
  ask("PUT", [1, "s/1"], [2, "v"], [3, id]);
  ask("PUT", [1, "s/2"], [2, "v"], [3, id]);
  c.run("SET", "s/2", "mine now");
  c.now += 9000;
  assert.deepEqual(ask("LEASETIMETOLIVE", [1, id], [2, 1]).fields, [
    [2, id],
    [3, 1],
    [4, 10],
    [5, "s/1"],
  ]);
  assert.deepEqual(ask("LEASEKEEPALIVE", [1, id]).fields, [
    [2, id],
    [3, 10],
  ]);
  c.now += 10_000;
  c.engine.advance(c.now, 100);
  assert.equal(range(...all), "s/2=mine now@3/4/2 count 1");
  assert.deepEqual(ask("LEASEKEEPALIVE", [1, id]).fields, [[2, id]]);
  assert.throws(() => ask("LEASEREVOKE", [1, id]), /ETCD 5 etcdserver: requested lease not found/);
});

test("a lease granted elsewhere keeps its original expiry time", () => {
  const id = 77;
  ask("LEASECOPY", [1, 10], [2, id], [3, 4]);
  ask("PUT", [1, "s/1"], [2, "v"], [3, id]);
  const timeToLive = (): unknown => ask("LEASETIMETOLIVE", [1, id]).fields.slice(1);
  assert.deepEqual(timeToLive(), [
    [3, 4],
    [4, 10],
  ]);
  ask("LEASECOPY", [1, 10], [2, id], [3, 6]);
  c.now += 5999;
  c.engine.advance(c.now, 100);
  assert.equal(range(...all), "s/1=v@2/2/1 count 1");
  c.now += 1;
  c.engine.advance(c.now, 100);
  assert.equal(range(...all), "");
});
