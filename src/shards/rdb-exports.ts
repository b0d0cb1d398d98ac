import { KvorumError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import type { AskAction, ReplyOf, RequestOf } from "../peers/actions/table.ts";
import type { RdbReader, RdbSource } from "../server/transfer/rdb-exports.ts";
import type { ShardParts, ShardTask } from "./parts.ts";

/** An export that a member of another shard is reading. */
interface Served {
  readonly reader: RdbReader;
  /** The number of the next read. A repeated request must fail, because its chunk is gone. */
  sequence: number;
  usedMs: number;
}

/** Lets one member read the RDB exports of all shards over the peer port, for SYNC. */
export class ShardRdbExports implements ShardTask {
  readonly #parts: ShardParts;
  readonly #served = new Map<string, Served>();

  constructor(parts: ShardParts) {
    const { server, requests, network, random } = parts;
    this.#parts = parts;
    // Several members may receive the probe. The other actions go to the one that answered first.
    requests.onAction("rdbProbe", async () => ({
      extent: (await server.rdbExports.probe()).extent,
      peer: network.self.peer,
    }));
    requests.onAction("rdbOpen", async () => {
      const reader = await server.rdbExports.open();
      const id = random.bytes(16).toString("hex");
      this.#served.set(id, { reader, sequence: 0, usedMs: server.coarseMs });
      return { id, extent: reader.extent };
    });
    requests.onAction("rdbRead", (fields) => this.#read(fields));
    requests.onAction("rdbClose", ({ id }) => {
      this.#release(id);
      return {};
    });
  }

  tick(): void {
    for (const [id, { usedMs }] of this.#served)
      if (this.#parts.server.coarseMs - usedMs > limits.backupIdleMsMax) this.#release(id);
  }

  async #read({ id, sequence }: RequestOf<"rdbRead">): Promise<ReplyOf<"rdbRead">> {
    const served = this.#served.get(id);
    if (served === undefined || sequence !== served.sequence++)
      throw new KvorumError("ERR", "the RDB transfer between shards was interrupted: try again");
    served.usedMs = this.#parts.server.coarseMs;
    const chunk = await served.reader.read();
    return chunk === undefined ? { isDone: true } : { chunk: chunk.toString("base64") };
  }

  #release(id: string): void {
    this.#served.get(id)?.reader.close();
    this.#served.delete(id);
  }

  async probeAll(): Promise<RdbSource[]> {
    const { directory, own, server } = this.#parts;
    await directory.refresh();
    return Promise.all(
      directory.map.map(({ shard }) =>
        shard === own.number ? server.rdbExports.probe() : this.#probe(shard),
      ),
    );
  }

  async #probe(shard: number): Promise<RdbSource> {
    const { directory, requests } = this.#parts;
    const fail = ({ code, message }: KvorumError): never => {
      throw new KvorumError(code, `shard ${shard} cannot be exported: ${message}`);
    };
    const { extent, peer } = await directory.ask(shard, "rdbProbe").catch(fail);
    return {
      extent,
      open: () => openRemote((action, fields) => requests.ask([peer], shard, action, fields).catch(fail)),
    };
  }
}

async function openRemote(ask: AskAction): Promise<RdbReader> {
  const { id, extent } = await ask("rdbOpen", {});
  let sequence = 0;
  return {
    extent,
    async read() {
      const reply = await ask("rdbRead", { id, sequence: sequence++ });
      return reply.isDone ? undefined : Buffer.from(reply.chunk, "base64");
    },
    // If this request is lost, the idle timeout releases the export.
    close: () => void ask("rdbClose", { id }).catch(() => {}),
  };
}
