import type { Duplex } from "node:stream";
import { ProtobufWriter } from "../../src/base/protobuf.ts";
import { encode } from "../../src/etcd/messages/codec.ts";
import type { Draft, MessageName } from "../../src/etcd/messages/schema.ts";
import { GrpcChannel, GrpcRequest } from "./grpc-channel.ts";
import { keyOf, valueBytes } from "./set-batch.ts";

/**
 * An etcd operation. "stale-get" is a serializable read, and "txn" writes a key if it exists and then reads
 * it.
 */
export type EtcdCommand = "put" | "get" | "stale-get" | "txn";

const greater = 1;

/**
 * Returns a function that sends one call at a time over an etcd connection. `onAnswer` receives each call's
 * error, or undefined.
 */
export function etcdCalls(
  command: EtcdCommand,
  socket: Duplex,
  onAnswer: (error: string | undefined) => void,
  putBytes: number = valueBytes,
): (index: number) => void {
  const { request, keysAt } = etcdRequest(command, putBytes);
  const channel = new GrpcChannel(socket, (error) => {
    const isMiss = command !== "put" && channel.answerBytes < valueBytes;
    onAnswer(error ?? (isMiss ? "a key does not exist" : undefined));
  });
  return (index) => {
    for (const at of keysAt) request.message.write(keyOf(index), at, "latin1");
    channel.call(request);
  };
}

/**
 * An encoded call and the offsets of the key in its message. Keys have the same format as in the Redis loads.
 */
interface EtcdRequest {
  readonly request: GrpcRequest;
  readonly keysAt: readonly number[];
}

function etcdRequest(command: EtcdCommand, putBytes: number): EtcdRequest {
  const key = Buffer.from(keyOf(0), "latin1");
  const put = { key, value: Buffer.alloc(putBytes, "x") };
  if (command === "put") return requestOf("KV/Put", "PutRequest", put);
  if (command !== "txn") {
    return requestOf("KV/Range", "RangeRequest", { key, serializable: command === "stale-get" });
  }
  const compare = [{ key, result: greater, version: 0n }];
  const success = [{ request_put: put }, { request_range: { key } }];
  return requestOf("KV/Txn", "TxnRequest", { compare, success });
}

function requestOf<Name extends MessageName>(method: string, name: Name, draft: Draft<Name>): EtcdRequest {
  const message = messageOf(name, draft);
  const keysAt: number[] = [];
  for (let at = message.indexOf(keyOf(0)); at !== -1; at = message.indexOf(keyOf(0), at + 1)) keysAt.push(at);
  return { request: new GrpcRequest(`/etcdserverpb.${method}`, message), keysAt };
}

export function messageOf<Name extends MessageName>(name: Name, draft: Draft<Name>): Buffer {
  const writer = new ProtobufWriter();
  encode(name, draft, writer);
  return writer.take();
}
