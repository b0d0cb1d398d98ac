import { parseAddress } from "../../../base/address.ts";
import { KvorumError } from "../../../base/errors.ts";
import type { Stream } from "../../../platform/net/net.ts";
import { type Reply, ReplyError } from "../../../protocol/reply.ts";
import { homeShard } from "../../../protocol/shard-map.ts";
import { type CallArgument, call, catchUp } from "../../../replica/caller.ts";
import type { ShardParts } from "../../parts.ts";
import { replyValue } from "../../reply-value.ts";
import { FrameStream } from "../frame-stream.ts";
import type { Item, KindName, SharedKinds, Side } from "./kind.ts";

/** The outcome of a request to shard 0. A request is a command, or the arguments of `read`: none for the users. */
interface Outcome {
  readonly error?: string;
  readonly reply?: string | number;
  /** The items of any kind, although the names on the wire mention only users. */
  readonly users?: readonly Item[];
}

const usersService = "users";
const jsonFrame = 1;

/**
 * Reads and changes the shared state of shard 0 from any shard. Each request has a tunnel of its own instead of an
 * action, because the state may be larger than an action's reply, and because a change must be sent only once.
 */
export class Home implements Side {
  readonly #parts: ShardParts;
  readonly #streams = new Set<FrameStream>();
  readonly #kinds: SharedKinds;

  constructor(parts: ShardParts, kinds: SharedKinds) {
    this.#parts = parts;
    this.#kinds = kinds;
    const { requests, network, server } = parts;
    requests.onAction("locate-users", () => {
      if (server.access.configured.isStarting)
        throw new KvorumError("LOADING", "shard 0 is loading its users");
      if (!server.replica.availability.hasLeader)
        throw new KvorumError("CLUSTERDOWN", "shard 0 has no leader");
      const { users, settings, functions } = kinds;
      return {
        peer: network.self.peer,
        digest: users.digest,
        settings: settings.digest,
        functions: functions.digest,
      };
    });
    network.onTunnel(usersService, (stream) => this.#serve(stream));
  }

  /** Returns the kinds in which this member differs from some member of shard 0, if both can reconcile them. */
  async differing(): Promise<KindName[]> {
    const { digest: users, settings, functions } = await this.#parts.directory.ask(homeShard, "locate-users");
    const digests = { users, settings, functions };
    return (Object.keys(digests) as KindName[]).filter((kind) => {
      const { digest } = this.#kinds[kind];
      return digest !== undefined && digests[kind] !== undefined && digest !== digests[kind];
    });
  }

  async read(kind: KindName, name?: string): Promise<readonly Item[]> {
    const { error, users } = await this.#request(
      kind === "users" ? [] : name === undefined ? [kind] : [kind, name],
    );
    if (error !== undefined) replyValue(new ReplyError(error));
    return users!;
  }

  async write(args: readonly CallArgument[]): Promise<Reply> {
    return replyValue(await this.call(args));
  }

  async call(args: readonly CallArgument[]): Promise<Reply> {
    const texts = args.map((arg) => (Buffer.isBuffer(arg) ? arg.toString("latin1") : String(arg)));
    const { error, reply } = await this.#request(texts);
    return error === undefined ? reply! : new ReplyError(error);
  }

  close(): void {
    for (const frames of this.#streams) frames.closed();
  }

  async #request(args: readonly string[]): Promise<Outcome> {
    const { directory, network } = this.#parts;
    const unreachable = (reason: string): KvorumError =>
      new KvorumError("CLUSTERDOWN", `shard 0, which stores the users, is not available: ${reason}`);
    const { peer } = await directory.ask(homeShard, "locate-users").catch(({ message }: Error) => {
      throw unreachable(message);
    });
    return new Promise((resolve, reject) => {
      const lost = new KvorumError("UNKNOWN_OUTCOME", "the connection to shard 0 was lost: check the users");
      network.tunnel(parseAddress(String(peer))!, usersService, {
        failed: (reason) => reject(unreachable(reason)),
        opened: (stream) => {
          const frames = this.#open(
            stream,
            (outcome) => {
              resolve(outcome as Outcome);
              frames.closed();
            },
            () => reject(args[0] !== "KVORUM" ? unreachable("the connection was lost") : lost),
          );
          frames.send(jsonFrame, Buffer.from(JSON.stringify(args)));
          return frames;
        },
      });
    });
  }

  #serve(stream: Stream): FrameStream {
    const frames = this.#open(stream, async (args) => {
      const outcome = await this.#execute(Array.isArray(args) ? args.map(String) : []);
      frames.send(jsonFrame, Buffer.from(JSON.stringify(outcome)));
    });
    return frames;
  }

  async #execute(args: readonly string[]): Promise<Outcome> {
    const { own, server } = this.#parts;
    const { replica } = server;
    const notHome = { error: `CLUSTERDOWN ${own.id} does not serve shard 0 at the moment` };
    const isHome = (): boolean => own.isCurrent && own.number === homeShard;
    if (!isHome()) return notHome;
    const [kind = "users", name] = args;
    if (Object.hasOwn(this.#kinds, kind)) {
      const error = await catchUp(replica);
      if (error !== "") return { error };
      return isHome() ? { users: this.#kinds[kind as KindName].read(name) } : notHome;
    }
    if (
      args.length < 3 ||
      !/^KVORUM (USER|DROPUSER|LOADUSERS|SETTINGS|LIBRARY)$/.test(`${args[0]} ${args[1]}`)
    )
      return { error: "ERR this is not a change of users, settings or functions" };
    const reply = await call(replica, args);
    if (reply instanceof ReplyError) return { error: reply.message };
    return { reply: typeof reply === "number" ? reply : "OK" };
  }

  /** Wraps a tunnel whose frames are JSON. */
  #open(stream: Stream, onValue: (value: unknown) => unknown, onClosed?: () => void): FrameStream {
    const frames: FrameStream = new FrameStream(stream, this.#parts.server.clock, {
      received(_type, payload) {
        let value: unknown;
        try {
          value = JSON.parse(payload.toString());
        } catch {
          frames.closed();
          return;
        }
        onValue(value);
      },
      closed: () => {
        this.#streams.delete(frames);
        onClosed?.();
      },
    });
    this.#streams.add(frames);
    return frames;
  }
}
