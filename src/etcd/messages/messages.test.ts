import { deepEqual, equal, ok, throws } from "node:assert/strict";
import { test } from "node:test";
import { ProtobufError, ProtobufWriter } from "../../base/protobuf.ts";
import { decode, encode } from "./codec.ts";
import { fromJson, JsonError, toJson } from "./json.ts";
import { type Draft, fieldsOf, type MessageName } from "./schema.ts";

function bytesOf<Name extends MessageName>(name: Name, message: Draft<Name>): Buffer {
  const writer = new ProtobufWriter();
  encode(name, message, writer);
  return writer.take();
}

test("every field is a scalar, an enum or a defined message", () => {
  const scalars = ["bytes", "string", "bool", "uint32", "int64", "uint64"];
  for (const [name, fields] of Object.entries(fieldsOf))
    for (const { name: field, scalar } of fields)
      ok(scalar === undefined || scalars.includes(scalar), `${name}.${field} is ${scalar}`);
});

test("a message is encoded in the Protocol Buffers wire format", () => {
  // Tag and length, or tag and number. A negative number takes ten bytes.
  const bytes = bytesOf("PutRequest", { key: Buffer.from("a"), lease: -1n, prev_kv: true });
  equal(bytes.toString("hex"), "0a0161" + "18ffffffffffffffffff01" + "2001");
  deepEqual(decode("PutRequest", bytes), {
    key: Buffer.from("a"),
    value: Buffer.alloc(0),
    lease: -1n,
    prev_kv: true,
    ignore_value: false,
    ignore_lease: false,
  });
});

test("empty nested messages and empty list items are preserved", () => {
  const txn = { success: [{ request_range: {} }, { request_txn: { failure: [{}] } }] };
  const read = decode("TxnRequest", bytesOf("TxnRequest", txn));
  equal(read.success[0]!.request_range!.limit, 0n);
  equal(read.success[0]!.request_put, undefined);
  equal(read.success[1]!.request_txn!.failure.length, 1);
  const watch = { key: Buffer.from("a"), filters: [0, 1] };
  deepEqual(decode("WatchCreateRequest", bytesOf("WatchCreateRequest", watch)).filters, [0, 1]);
  // One field per item (unpacked), as older encoders write it.
  deepEqual(decode("WatchCreateRequest", Buffer.from("28002801", "hex")).filters, [0, 1]);
  deepEqual(decode("Member", bytesOf("Member", { peerURLs: ["", "b"] })).peerURLs, ["", "b"]);
});

test("message nesting depth is limited", () => {
  let bytes: Buffer = Buffer.alloc(0);
  for (let depth = 0; depth < 1000; depth++) {
    const writer = new ProtobufWriter();
    writer.bytes(depth % 2 === 0 ? 4 : 2, bytes.length === 0 ? Buffer.from([0x20, 0]) : bytes);
    bytes = writer.take();
  }
  throws(() => decode("TxnRequest", bytes), ProtobufError);
});

test("JSON output matches the format of etcd's gateway", () => {
  const header = { cluster_id: 14841639068965178418n, revision: 2n };
  const kvs = [{ key: Buffer.from("a"), value: Buffer.from([255]), mod_revision: 2n, lease: 0n }];
  equal(
    toJson("RangeResponse", { header, kvs, count: 1n, more: false }),
    '{"header":{"cluster_id":"14841639068965178418","revision":"2"},"kvs":[{"key":"YQ==","mod_revision":"2","value":"/w=="}],"count":"1"}',
  );
  equal(toJson("TxnResponse", { responses: [{ response_put: {} }] }), '{"responses":[{"response_put":{}}]}');
  equal(toJson("AlarmMember", { alarm: 1 }), '{"alarm":"NOSPACE"}');
});

test("JSON input is accepted in the variants that clients send", () => {
  const compare = { target: 1, result: 0, create_revision: 0n, key: Buffer.from("a") };
  for (const text of [
    '{"compare":[{"target":"CREATE","result":"EQUAL","create_revision":0,"key":"YQ=="}]}',
    '{"compare":[{"target":1,"result":0,"createRevision":"0","key":"YQ"}]}',
  ])
    deepEqual(fromJson("TxnRequest", text), { compare: [compare] });
  deepEqual(fromJson("PutRequest", ""), {});
  deepEqual(fromJson("PutRequest", '{"lease":null,"of_a_later_release":1}'), {});
});

test("a 64-bit number keeps its precision, and a string that looks like one stays a string", () => {
  const text = '{"ID":7587862969034565895}';
  deepEqual(fromJson("LeaseRevokeRequest", text), { ID: 7587862969034565895n });
  const name = '1234567890123456 \\" 1234567890123456';
  deepEqual(fromJson("AuthUserAddRequest", `{"name":"${name}"}`), { name: name.replace("\\", "") });
});

test("JSON that does not match the schema is rejected", () => {
  for (const text of [
    "{",
    "[]",
    '"a"',
    '{"key":1}',
    '{"key":"%"}',
    '{"prev_kv":"true"}',
    '{"lease":"a"}',
    '{"lease":1.5}',
    '{"lease":"9223372036854775808"}',
    '{"lease":{}}',
  ])
    throws(() => fromJson("PutRequest", text), JsonError, text);
  throws(() => fromJson("RangeRequest", '{"sort_order":"UP"}'), JsonError);
  throws(() => fromJson("TxnRequest", '{"compare":{}}'), JsonError);
});
