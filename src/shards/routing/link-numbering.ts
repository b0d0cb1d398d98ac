import { limits } from "../../base/limits.ts";
import { copyBytes } from "../../base/words.ts";
import { Arguments } from "../../protocol/arguments.ts";
import { commandOf } from "../../protocol/commands/table.ts";
import { readWholeCommand } from "../../protocol/whole-command.ts";
import { type CallArgument, call, encodeCall } from "../../replica/caller.ts";
import type { Connection } from "../../server/connection/connection.ts";
import type { ShardParts, ShardTask } from "../parts.ts";
import type { Gate } from "./gate.ts";
import { memberUnfit } from "./link-protocol.ts";

/** `SESSION ID`, without its three numbers. */
const prefixHead: Buffer = Buffer.from("*5\r\n$7\r\nSESSION\r\n$2\r\nID");
const prefixBytesMax = 128;

/** The `SESSION ID …` with which one link numbers its commands. */
export class SessionPrefix {
  /** The ID of the link's session; 0 before its first numbered command. */
  session = 0;
  /** The prefix of the next command or transaction, if that is numbered. */
  pending: Arguments | undefined = undefined;
  readonly #args = new Arguments();
  readonly #bytes = Buffer.alloc(prefixBytesMax, prefixHead);

  /** LINK NEXT and LINK READ */
  set(next: Arguments): void {
    copyBytes(next.bytes, next.end[1]!, next.to, this.#bytes, prefixHead.length);
    readWholeCommand(this.#bytes, 0, this.#args);
    this.pending = this.#args;
    this.session = Number(next.integer(2));
  }
}

/** The receiver's side of link sessions: executes their control commands, and keeps those in use from expiring. */
export class LinkNumbering implements ShardTask {
  readonly canWait = true;
  readonly #parts: ShardParts;
  readonly #gate: Gate;
  readonly #prefixes = new WeakMap<Connection, SessionPrefix>();
  /** The sessions that the next tick renews, with the lowest number whose reply each still needs. */
  readonly #renewals = new Map<number, number>();
  #renewedMs = 0;

  constructor(parts: ShardParts, gate: Gate) {
    this.#parts = parts;
    this.#gate = gate;
  }

  /** Returns the prefix for a new link. Its session is renewed while the link has outstanding commands. */
  register(link: Connection): SessionPrefix {
    const prefix = new SessionPrefix();
    this.#prefixes.set(link, prefix);
    return prefix;
  }

  /** LINK FORGET */
  forget(session: number, low: number): void {
    this.#renewals.set(session, low);
  }

  /** LINK SESSION. A shard without a log needs none, because its data ends with its process. */
  open(link: Connection, args: Arguments): boolean {
    if (this.#parts.server.replica.status !== undefined) return this.#submit(link, ["OPEN", args.text(2)]);
    link.out.integer(0);
    return true;
  }

  /** LINK SEAL */
  seal(link: Connection, args: Arguments): boolean {
    return this.#submit(link, args.copiesOf().slice(1));
  }

  tick(): void {
    const { coarseMs, clients, replica } = this.#parts.server;
    if (coarseMs - this.#renewedMs >= limits.linkRenewalMs) {
      this.#renewedMs = coarseMs;
      for (const client of clients.values()) {
        const session = this.#prefixes.get(client)?.session ?? 0;
        if (session > 0 && client.isWaiting) this.#renewals.set(session, 1);
      }
    }
    if (this.#renewals.size === 0) return;
    void call(replica, ["KVORUM", "LINK", "RENEW", ...[...this.#renewals].flat()]);
    this.#renewals.clear();
  }

  /** The sender has no outstanding command, so an error cannot overtake a reply. */
  #submit(link: Connection, words: readonly CallArgument[]): boolean {
    const { availability } = this.#parts.server.replica;
    const error = this.#gate.isUnfit ? memberUnfit : availability.writeError;
    if (error !== undefined) {
      link.out.refuse(error);
      return true;
    }
    link.request.args = encodeCall(["KVORUM", "LINK", ...words]);
    link.request.command = commandOf(link.request.args);
    link.request.db = 0;
    link.request.sessionPrefix = undefined;
    return link.submit();
  }
}
