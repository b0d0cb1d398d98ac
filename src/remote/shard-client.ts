import { parseAddress } from "../base/address.ts";
import { KvorumError } from "../base/errors.ts";
import { type Reply, ReplyError } from "../protocol/reply.ts";
import type { ShardOperation } from "../protocol/shard-operation.ts";
import { refusalLines, type SplitReport } from "../protocol/split-report.ts";
import { dial, type ServerConnection } from "./server-connection.ts";
import type { Target } from "./target.ts";

/** A shard in the reply to SHARD LIST. */
export interface ListedShard {
  readonly shard: number;
  readonly first: number;
  readonly last: number;
  readonly isReachable: boolean;
  readonly leader: string;
  readonly keys: number;
  readonly bytes: number;
  readonly members: readonly {
    readonly id: string;
    readonly kind: "voter" | "learner";
    readonly client: string;
  }[];
}

/** The default timeout for one command. It exceeds that of a request between members. */
const defaultCallMs = 15_000;

/** Sends SHARD commands. It never repeats one, and connects again after a connection is lost. */
export class ShardClient {
  readonly #callMs: number;
  #target: Target;
  #connection: Promise<ServerConnection> | undefined;

  constructor(target: Target, callMs: number = defaultCallMs) {
    this.#callMs = callMs;
    this.#target = target;
  }

  async list(): Promise<ListedShard[]> {
    const shards = ((await this.#call(["LIST"])) as Reply[]).map((reply) => {
      const { reachable, members, ...fields } = fieldsOf(reply);
      return { ...fields, isReachable: reachable === 1, members: (members as Reply[]).map(fieldsOf) };
    });
    return shards as unknown as ListedShard[];
  }

  /** Returns the machines that are up and not retired; none if the server or the leader cannot tell. */
  async machines(): Promise<string[]> {
    return ((await this.#call(["LIST", "MACHINES"]).catch(() => [])) as Reply[]).map(String);
  }

  /** Returns the running operation, or else the last one; undefined if there has been none. */
  status(): Promise<ShardOperation | undefined> {
    return this.control(["STATUS"]);
  }

  /** Sends the subcommand SPLIT with the option DRYRUN. */
  async preview(words: readonly string[]): Promise<SplitReport> {
    const fields = Object.entries(fieldsOf(await this.#call([...words, "DRYRUN"])));
    return Object.fromEntries(
      fields.map(([name, value]) => [name, Array.isArray(value) ? value.map(String) : value]),
    ) as SplitReport;
  }

  /** Sends a subcommand that replies with the status of an operation. */
  async control(words: readonly string[]): Promise<ShardOperation | undefined> {
    const reply = await this.#call(words);
    if (reply === null) return undefined;
    const { new_shard: newShard, ...fields } = fieldsOf(reply);
    return { ...fields, newShard } as ShardOperation;
  }

  /** Lists the shards, and adds their members to the servers to fail over to. */
  async discover(): Promise<ListedShard[]> {
    const shards = await this.list();
    const addresses = [...this.#target.addresses];
    for (const address of shards.flatMap(({ members }) =>
      members.flatMap((one) => parseAddress(one.client) ?? []),
    ))
      if (!addresses.some(({ host, port }) => host === address.host && port === address.port))
        addresses.push(address);
    this.#target = { ...this.#target, addresses };
    return shards;
  }

  close(): void {
    this.#connection?.then(
      (connection) => connection.destroy("closed"),
      () => {},
    );
    this.#connection = undefined;
  }

  /** Rejects with KvorumError for an error reply, and with the client's error if there is no reply. */
  async #call(words: readonly string[]): Promise<Reply> {
    this.#connection ??= dial(this.#target, { callMs: this.#callMs });
    const reply = await this.#connection
      .then((connection) => connection.call(["SHARD", ...words]))
      .catch((error: unknown) => {
        this.close();
        throw error;
      });
    if (!(reply instanceof ReplyError)) return reply;
    if (/^ERR unknown command/i.test(reply.message))
      throw new KvorumError(
        "ERR",
        "that server is not kvorum, or an older release: upgrade all members first",
      );
    // A member that was removed has no leader until it exits, so the next command goes to another one.
    if (reply.code === "CLUSTERDOWN") {
      const [first, ...others] = this.#target.addresses;
      this.#target = { ...this.#target, addresses: [...others, first!] };
      this.close();
    }
    const [, code, text] = /^(\S+) ?(.*)/s.exec(reply.message)!;
    throw new KvorumError(
      code as KvorumError["code"],
      code === "ERR" || code === "BUSY" ? refusalLines(text!) : reply.message,
    );
  }
}

/** Converts a map, which RESP2 sends as a flat array, into an object with text instead of bytes. */
function fieldsOf(reply: Reply): Record<string, unknown> {
  const flat: Reply[] = reply instanceof Map ? [...reply].flat(1) : (reply as Reply[]);
  const fields: Record<string, unknown> = {};
  for (let at = 0; at < flat.length; at += 2) {
    const value = flat[at + 1];
    fields[String(flat[at])] = Buffer.isBuffer(value) ? value.toString() : value;
  }
  return fields;
}
