import { limits } from "../../base/limits.ts";
import { ProtobufWriter } from "../../base/protobuf.ts";
import { encode } from "../messages/codec.ts";
import type { Draft, MessageName } from "../messages/schema.ts";

/** The cluster ID, member ID and term in the header of every etcd response. */
export interface Identity {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly term: number;
}

/**
 * Encodes responses as gRPC frames whose message starts with etcd's header. All responses share one buffer,
 * so each must be sent before the next is encoded.
 */
export class ResponseEncoder {
  identity: Identity = { clusterId: 0n, memberId: 0n, term: 0 };
  #out = new ProtobufWriter(65_536);
  #encodedIds = none;
  #term = none;

  /** Sets the identity and term for subsequent headers. */
  identify(identity: Identity): void {
    const { clusterId, memberId, term } = this.identity;
    if (identity.clusterId === clusterId && identity.memberId === memberId && identity.term === term) return;
    this.identity = identity;
    this.#encodedIds = bytesOf({ cluster_id: identity.clusterId, member_id: identity.memberId });
    this.#term = bytesOf({ raft_term: BigInt(identity.term) });
  }

  /**
   * Encodes a response whose fields after the header are bytes[from, to). The frame is buffer[0, length) of
   * the result.
   */
  frame(revision: number, bytes: Buffer, from: number, to: number): ProtobufWriter {
    const out = this.#begin();
    this.#header(revision);
    out.raw(bytes.subarray(from, to));
    return finished(out);
  }

  /** Encodes the start of a frame, up to the end of the header. The other fields are in `parts`. */
  frameStart(revision: number, parts: readonly Buffer[]): Buffer {
    const out = this.#begin();
    this.#header(revision);
    const size = parts.reduce((bytes, { length }) => bytes + length, out.length - frameHead.length);
    out.buffer.writeUInt32BE(size, 1);
    return out.take();
  }

  /** Encodes a response from a message object that has no header. */
  frameOf<Name extends MessageName>(name: Name, revision: number, message: Draft<Name>): ProtobufWriter {
    const out = this.#begin();
    this.#header(revision);
    encode(name, message, out);
    return finished(out);
  }

  #begin(): ProtobufWriter {
    if (this.#out.buffer.length > limits.etcdSpareBytesMax) this.#out = new ProtobufWriter(65_536);
    this.#out.clear();
    this.#out.raw(frameHead);
    return this.#out;
  }

  #header(revision: number): void {
    const out = this.#out;
    const begin = out.begin(1);
    out.raw(this.#encodedIds);
    out.number(3, revision);
    out.raw(this.#term);
    out.end(begin);
  }
}

function finished(out: ProtobufWriter): ProtobufWriter {
  out.buffer.writeUInt32BE(out.length - frameHead.length, 1);
  return out;
}

function bytesOf(header: Draft<"ResponseHeader">): Buffer {
  const writer = new ProtobufWriter(64);
  encode("ResponseHeader", header, writer);
  return writer.take();
}

const none: Buffer = Buffer.alloc(0);
/** The gRPC frame prefix: the "not compressed" flag and space for the length. */
const frameHead: Buffer = Buffer.alloc(5);
