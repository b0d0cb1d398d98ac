import { createSocket, type RemoteInfo, type Socket } from "node:dgram";
import { once } from "node:events";

/** Addresses, with IPv6 written out in full, or the way in which the server fails. */
type Answer = readonly string[] | "silence" | "SERVFAIL";

const types = { A: 1, AAAA: 28 } as const;
const codes = { ok: 0, SERVFAIL: 2, NXDOMAIN: 3 } as const;

/** A DNS server on port 53. Its answers have a TTL of one hour, so that a cache would be noticed. */
export class NameServer implements Disposable {
  /** The answers by name. A key such as "AAAA n1" applies to one record type. Other names do not exist. */
  readonly answers: Map<string, Answer> = new Map();
  /** The names of the queries so far. */
  readonly asked: string[] = [];
  delayMs = 0;
  readonly #timers: NodeJS.Timeout[] = [];
  readonly #ignored: [query: Buffer, from: RemoteInfo][] = [];
  readonly #socket: Socket = createSocket("udp4").on("message", (query, from) => this.#received(query, from));

  static async start(address = "127.0.0.1"): Promise<NameServer> {
    const server = new NameServer();
    await once(server.#socket.bind(53, address), "listening");
    return server;
  }

  /** Handles the queries that have met silence again, with the current answers. */
  answerIgnored(): void {
    for (const [query, from] of this.#ignored.splice(0)) this.#received(query, from);
  }

  #received(query: Buffer, from: RemoteInfo): void {
    const response = this.#respond(query);
    if (response === undefined) this.#ignored.push([query, from]);
    else
      this.#timers.push(setTimeout(() => this.#socket.send(response, from.port, from.address), this.delayMs));
  }

  #respond(query: Buffer): Buffer | undefined {
    const labels: string[] = [];
    let at = 12;
    for (; query[at] !== 0; at += query[at]! + 1)
      labels.push(query.toString("latin1", at + 1, at + 1 + query[at]!));
    const name = labels.join(".").toLowerCase();
    const type = query.readUInt16BE(at + 1) === types.A ? "A" : "AAAA";
    this.asked.push(name);
    const answer = this.answers.get(`${type} ${name}`) ?? this.answers.get(name);
    if (answer === "silence") return undefined;
    const code = answer === undefined ? codes.NXDOMAIN : answer === "SERVFAIL" ? codes.SERVFAIL : codes.ok;
    const records = (typeof answer === "object" ? answer : [])
      .filter((address) => address.includes(":") === (type === "AAAA"))
      .map(bytesOf)
      .map((bytes) =>
        Buffer.from([0xc0, 12, 0, types[type], 0, 1, 0, 0, 0x0e, 0x10, 0, bytes.length, ...bytes]),
      );
    const header = Buffer.from([
      query[0]!,
      query[1]!,
      0x85,
      0x80 | code,
      0,
      1,
      0,
      records.length,
      0,
      0,
      0,
      0,
    ]);
    return Buffer.concat([header, query.subarray(12, at + 5), ...records]);
  }

  [Symbol.dispose](): void {
    for (const timer of this.#timers) clearTimeout(timer);
    this.#socket.close();
  }
}

function bytesOf(address: string): number[] {
  if (address.includes(".")) return address.split(".").map(Number);
  return address.split(":").flatMap((group) => [...Buffer.from(group.padStart(4, "0"), "hex")]);
}
