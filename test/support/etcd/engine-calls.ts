import { ProtobufWriter } from "../../../src/base/protobuf.ts";
import { Engine } from "../../../src/engine/engine.ts";
import { decode, encode } from "../../../src/etcd/messages/codec.ts";
import type { Draft, Message, MessageName } from "../../../src/etcd/messages/schema.ts";
import { ReplyError } from "../../../src/protocol/reply.ts";
import { EngineClient } from "../engine/harness.ts";
import { newPagePool } from "../engine/page-pool.ts";

/**
 * Returns a client of a new engine of the given version, with history enabled as after the first etcd
 * request.
 */
export function etcdEngine(version: number): EngineClient {
  const engine = new Engine([1, 2], newPagePool());
  engine.raiseVersion(version);
  const client = new EngineClient(engine);
  client.run("ETCD", "KEEP", "");
  return client;
}

export function encoded<Name extends MessageName>(name: Name, message: Draft<Name>): Buffer {
  const writer = new ProtobufWriter();
  encode(name, message, writer);
  return writer.take();
}

export function etcdPut(client: EngineClient, key: string, value: string = "v"): string {
  return client.run(
    "ETCD",
    "PUT",
    encoded("PutRequest", { key: Buffer.from(key), value: Buffer.from(value) }),
  );
}

/** Executes an etcd transaction. Throws if it replies with an error. */
export function etcdTxn(client: EngineClient, request: Draft<"TxnRequest">): Message<"TxnResponse"> {
  const reply = client.reply("ETCD", "TXN", encoded("TxnRequest", request));
  if (reply instanceof ReplyError) throw new Error(reply.message);
  return decoded("TxnResponse", reply as Buffer);
}

/** Decodes the engine's reply to an ETCD command. */
export function decoded<Name extends MessageName>(name: Name, reply: Buffer): Message<Name> {
  return decode(name, reply, revisionBytes);
}

const revisionBytes = 6;
