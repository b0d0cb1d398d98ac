import type { Draft, Message } from "../../src/etcd/messages/schema.ts";
import { GrpcClient } from "../support/etcd/grpc.ts";

/** The key operations of an etcd client, against etcd or kvorum. */
export class EtcdKeys implements AsyncDisposable {
  readonly client: GrpcClient;

  constructor(client: GrpcClient) {
    this.client = client;
  }

  static async connect(port: number, host?: string): Promise<EtcdKeys> {
    return new EtcdKeys(await GrpcClient.connect(port, host));
  }

  async put(key: string | Buffer, value: string, lease: bigint = 0n): Promise<void> {
    const draft = { key: Buffer.from(key as string), value: Buffer.from(value), lease };
    await this.client.call("KV/Put", ["PutRequest", draft], "PutResponse");
  }

  /** Puts many keys in batches. */
  async fill(names: readonly string[], value: string): Promise<void> {
    for (let at = 0; at < names.length; at += 100)
      await Promise.all(names.slice(at, at + 100).map((name) => this.put(name, value)));
  }

  async delete(key: string): Promise<void> {
    const draft = { key: Buffer.from(key) };
    await this.client.call("KV/DeleteRange", ["DeleteRangeRequest", draft], "DeleteRangeResponse");
  }

  async grant(ID: bigint, TTL: bigint): Promise<void> {
    await this.client.call("Lease/LeaseGrant", ["LeaseGrantRequest", { ID, TTL }], "LeaseGrantResponse");
  }

  timeToLive(ID: bigint): Promise<Message<"LeaseTimeToLiveResponse">> {
    const draft = { ID, keys: true };
    return this.client.call(
      "Lease/LeaseTimeToLive",
      ["LeaseTimeToLiveRequest", draft],
      "LeaseTimeToLiveResponse",
    );
  }

  /** All keys. */
  async all(request: Draft<"RangeRequest"> = {}): Promise<readonly Message<"KeyValue">[]> {
    const draft = { key: Buffer.from([0]), range_end: Buffer.from([0]), ...request };
    return (await this.client.call("KV/Range", ["RangeRequest", draft], "RangeResponse")).kvs;
  }

  /** The keys and values, in creation order and in modification order. */
  async orders(): Promise<readonly string[][]> {
    return Promise.all(
      [2, 3].map(async (sort_target) =>
        (await this.all({ sort_target, sort_order: 1 })).map(
          ({ key, value, lease }) => `${key.toString("latin1")}=${value} ${lease}`,
        ),
      ),
    );
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.client[Symbol.asyncDispose]();
  }
}
