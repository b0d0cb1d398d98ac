import { keySlot } from "../../../src/protocol/key-slot.ts";
import { type Reply, ReplyError } from "../../../src/protocol/reply.ts";
import type { Action } from "../../history/history.ts";
import { type Numbered, numberWords, shortWords, wordsOf } from "../../history/wire.ts";
import { type Answered, Client, replyMsMax } from "./client.ts";
import { Connection } from "./connection.ts";

/** The time after which a client gives up a connection attempt. */
const connectMsMax = 300;

/**
 * A client on real connections. It stays with one node until that fails, and follows MOVED. If the nodes
 * forward commands, it is therefore a client that knows nothing of shards.
 */
export abstract class RedisClient extends Client {
  /** The addresses that MOVED has named, by slot. */
  readonly #owners: Map<number, string> = new Map();
  readonly #connections: Map<string, { readonly name: string; readonly connection: Connection }> = new Map();
  #address: string | undefined;
  #connects = 0;

  /**
   * Calls `use` with a connection to the node that is believed to serve a key, and closes the connection if
   * that takes too long. Resolves with undefined if the node is unreachable.
   */
  protected async connected<T>(
    key: string,
    use: (connection: Connection) => Promise<T>,
  ): Promise<T | undefined> {
    // Changing nodes now and then brings clients to the members of new shards.
    if (this.#address === undefined || this.random.chance(0.02)) this.#address = this.pickNode().client;
    const slot = keySlot(Buffer.from(key));
    const connection = this.#connectionTo(this.#owners.get(slot) ?? this.#address);
    const result = await this.use(connection, use);
    if (!connection.isOpen) this.#forget(slot);
    return result;
  }

  /** Sends a command, and updates the routing from its reply. */
  protected async call(
    connection: Connection,
    key: string,
    words: readonly string[],
  ): Promise<Reply | undefined> {
    const reply = await connection.send(words);
    if (!(reply instanceof ReplyError)) return reply;
    const [, slot, address] = reply.message.split(" ");
    if (reply.code === "MOVED") this.#owners.set(Number(slot), address!);
    else if (reply.code === "CLUSTERDOWN" || reply.code === "LOADING")
      this.#forget(keySlot(Buffer.from(key)));
    return reply;
  }

  /** Sends an action, and records it. */
  protected perform(connection: Connection, action: Action, number?: Numbered): Promise<Answered> {
    const commands = commandsOf(action, number);
    const replies = commands.map((words) => this.call(connection, firstKeyOf(action), words));
    const sender = {
      process: this.#connections.get(connection.address)!.name,
      node: connection.address,
      ...number,
    };
    return this.record(action, sender, replies.at(-1)!);
  }

  /** Like `connected`, for a given connection. */
  protected async use<T>(
    connection: Connection,
    task: (connection: Connection) => Promise<T>,
  ): Promise<T | undefined> {
    const isOpen = await this.#within(connectMsMax, connection, connection.opened);
    return isOpen ? this.#within(replyMsMax, connection, task(connection)) : undefined;
  }

  /** Returns the address at which a random node serves Redis Cluster clients. */
  protected pickClusterAddress(): string {
    const { running, client } = this.pickNode();
    const members = running?.shards?.map.flatMap((shard) => shard.members);
    return members?.find((member) => member.client === client)?.clusterClient ?? client;
  }

  protected dial(address: string): Connection {
    return new Connection(this.parts.sockets.dialerOf(this.process), address);
  }

  #connectionTo(address: string): Connection {
    const known = this.#connections.get(address)?.connection;
    if (known?.isOpen) return known;
    const connection = this.dial(address);
    this.#connections.set(address, { name: `${this.name}.${this.#connects++}`, connection });
    return connection;
  }

  async #within<T>(ms: number, connection: Connection, result: Promise<T>): Promise<T> {
    const timeout = this.process.after(ms, () => connection.close());
    const value = await result;
    timeout.isCancelled = true;
    return value;
  }

  #forget(slot: number): void {
    if (!this.#owners.delete(slot)) this.#address = undefined;
  }
}

/** Sends short pipelines of commands and transactions, and never repeats one. */
export class PipelineClient extends RedisClient {
  protected async work(): Promise<void> {
    const actions = this.parts.workload.pipeline(this.random);
    await this.connected(firstKeyOf(actions[0]!), (connection) =>
      Promise.all(actions.map((action) => this.perform(connection, action))),
    );
  }
}

export function firstKeyOf(action: Action): string {
  const first = action.type === "exec" ? action.argument[0]! : action;
  return "key" in first ? first.key : "";
}

/** Returns the commands for an action. The last one has its reply. */
function commandsOf(action: Action, number: Numbered | undefined): string[][] {
  const front = number === undefined ? [] : numberWords(number);
  if (action.type !== "exec") return [[...front, ...wordsOf(action)]];
  const short = shortWords(action.argument);
  return short ? [[...front, ...short]] : [["MULTI"], ...action.argument.map(wordsOf), [...front, "EXEC"]];
}
