import { EtcdServer } from "../../../src/etcd/server.ts";
import { systemRandom } from "../../../src/platform/random.ts";
import type { ServerSettings } from "../../../src/settings/settings.ts";
import type { MakeReplica } from "../server/conversation.ts";
import { LiveServer } from "../server/live-server.ts";

/** An in-memory node in this process that serves the etcd API on a free port. Dispose of it to stop it. */
export class Front implements AsyncDisposable {
  readonly port: number;
  readonly redis: LiveServer;
  readonly #etcd: EtcdServer;

  private constructor(redis: LiveServer, etcd: EtcdServer, port: number) {
    this.redis = redis;
    this.#etcd = etcd;
    this.port = port;
  }

  /** Starts the node. `secret` is the cluster secret. */
  static async start(
    settings: Partial<ServerSettings> = {},
    secret: string = "",
    makeReplica?: MakeReplica,
  ): Promise<Front> {
    const redis = await LiveServer.start(settings, makeReplica);
    const etcd = new EtcdServer(redis.server, systemRandom, { secret, changes: () => undefined });
    return new Front(redis, etcd, await etcd.listen({ host: "127.0.0.1", port: 0 }, undefined));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#etcd.close();
    await this.redis[Symbol.asyncDispose]();
  }
}
