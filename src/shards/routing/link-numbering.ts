import { limits } from "../../base/limits.ts";
import { copyBytes } from "../../base/words.ts";
import { rulesAt } from "../../engine/version.ts";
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

/** The receiver's side of link sessions: executes their control commands, and keeps those in use from expiring. */
export class LinkNumbering implements ShardTask {
  readonly canWait = true;
  readonly #parts: ShardParts;
  readonly #gate: Gate;
  /** The reused `sessionPrefix` of each link. */
  readonly #prefixes = new WeakMap<Connection, { readonly args: Arguments; readonly bytes: Buffer }>();
  /** The sessions that the next tick renews, with the lowest number whose reply each still needs. */
  readonly #renewals = new Map<number, number>();
  #renewedMs = 0;

  constructor(parts: ShardParts, gate: Gate) {
    this.#parts = parts;
    this.#gate = gate;
  }

  /** LINK NEXT and LINK READ */
  number(link: Connection, next: Arguments): void {
    let prefix = this.#prefixes.get(link);
    if (prefix === undefined) {
      prefix = { args: new Arguments(), bytes: Buffer.alloc(prefixBytesMax, prefixHead) };
      this.#prefixes.set(link, prefix);
    }
    copyBytes(next.bytes, next.end[1]!, next.to, prefix.bytes, prefixHead.length);
    readWholeCommand(prefix.bytes, 0, prefix.args);
    link.sessionPrefix = prefix.args;
    link.out.linkSession = Number(next.integer(2));
  }

  /** LINK FORGET */
  forget(link: Connection, low: number): void {
    this.#renewals.set(link.out.linkSession, low);
  }

  /** LINK SESSION. A shard without a log needs none, because its data ends with its process. */
  open(link: Connection, args: Arguments): boolean {
    const { status, store } = this.#parts.server.replica;
    if (status !== undefined && rulesAt(store.version).linkSessions)
      return this.#submit(link, ["OPEN", args.text(2)]);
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
      for (const { out, isWaiting } of clients.values())
        if (out.linkSession > 0 && isWaiting) this.#renewals.set(out.linkSession, 1);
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
    return link.submit();
  }
}
