import { once } from "node:events";
import net from "node:net";
import { COMMAND, RequestDecoder } from "../../../src/protocol/request-decoder.ts";
import { encodeReply, type MockReply } from "./replies.ts";

/** Handles one command of a `BadServer`. It may return a reply, return nothing, or manipulate the socket. */
export type Answer = (
  words: readonly string[],
  socket: net.Socket,
) => MockReply | Promise<MockReply> | undefined;

/** A mock server whose replies the test chooses. HELLO gets a default reply unless the test returns one. */
export class BadServer implements AsyncDisposable {
  readonly port: number;
  /** All received commands except HELLO, in order. */
  readonly commands: string[][] = [];
  connections = 0;
  readonly #server: net.Server;
  readonly #sockets: Set<net.Socket>;

  private constructor(server: net.Server, sockets: Set<net.Socket>) {
    this.#server = server;
    this.#sockets = sockets;
    this.port = (server.address() as net.AddressInfo).port;
  }

  static async start(answer: Answer): Promise<BadServer> {
    const sockets = new Set<net.Socket>();
    const server = net.createServer((socket) => {
      sockets.add(socket);
      bad.connections++;
      socket.on("error", () => {}).on("close", () => sockets.delete(socket));
      bad.#serve(socket, answer);
    });
    server.listen(0, "127.0.0.1");
    await once(server, "listening");
    const bad: BadServer = new BadServer(server, sockets);
    return bad;
  }

  get address(): string {
    return `127.0.0.1:${this.port}`;
  }

  /** Resets all connections. */
  cut(): void {
    for (const socket of this.#sockets) socket.resetAndDestroy();
  }

  /** Stops accepting connections, and closes the open ones after their pending output. */
  stop(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.end();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.cut();
    if (!this.#server.listening) return;
    this.#server.close();
    await once(this.#server, "close");
  }

  #serve(socket: net.Socket, answer: Answer): void {
    const decoder = new RequestDecoder();
    let bytes: Buffer = Buffer.alloc(0);
    /** The chain of delayed replies, which keeps later replies in order. */
    let line: Promise<void> | undefined;
    const say = (said: MockReply | undefined): void => {
      if (said !== undefined) socket.write(encodeReply(said));
    };
    socket.on("data", (chunk: Buffer) => {
      bytes = Buffer.concat([bytes, chunk]);
      let at = 0;
      while (socket.writable && decoder.next(bytes, at, bytes.length) === COMMAND) {
        at = decoder.position;
        const words = Array.from({ length: decoder.args.count }, (_, i) => decoder.args.text(i));
        if (words[0] !== "HELLO") this.commands.push(words);
        const said = answer(words, socket) ?? (words[0] === "HELLO" ? new Map() : undefined);
        if (line === undefined && !(said instanceof Promise)) say(said);
        else line = (line ?? Promise.resolve()).then(async () => say(await said));
      }
      bytes = bytes.subarray(at);
    });
  }
}
