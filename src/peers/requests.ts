import type { Address } from "../base/address.ts";
import { formatAddress } from "../base/address.ts";
import { KvorumError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import type { Clock } from "../platform/clock.ts";
import type { Stream, StreamHandler } from "../platform/net/net.ts";
import type { Dialer } from "../platform/net/net-connect.ts";
import { HandshakeConnection } from "./greeting.ts";
import type { Hello } from "./hello.ts";
import type { ClusterSecrets } from "./secrets.ts";

/**
 * A low-priority request between nodes, such as a join request. Each uses its own connection and exchanges
 * one line of JSON in each direction.
 */
export type PeerRequest = { readonly type: string; readonly [field: string]: unknown };
export type PeerReply = { readonly [field: string]: unknown };

export interface AskParts {
  readonly own: Hello;
  readonly secrets: ClusterSecrets;
  readonly dialer: Dialer;
  readonly clock: Clock;
}

/** A reply, together with the Hello message of the node that sent it. */
export interface ReceivedReply {
  readonly from: Hello;
  readonly answer: PeerReply;
}

/**
 * Sends a request to a node and resolves with its reply. Rejects with KvorumError if the node is unreachable,
 * has a different cluster secret, or replies with an error.
 */
export function ask(address: Address, question: PeerRequest, parts: AskParts): Promise<ReceivedReply> {
  return new Promise((resolve, reject) => {
    const fail = (reason: string): void => {
      timer.cancel();
      reject(new KvorumError("ERR", `${formatAddress(address)}: ${reason}`));
    };
    const timer = parts.clock.after(requestTimeoutMs, () => {
      handshake.cancel();
      fail("no answer in time");
    });
    const handshake: HandshakeConnection = new HandshakeConnection("dialer", {
      ...parts,
      authorize: () => undefined,
      failed: ({ reason }) => fail(reason),
      opened(stream, from) {
        stream.write(lineOf(question));
        return new LineHandler(
          stream,
          (line) => {
            const answer = parseLine(line);
            stream.end();
            if (answer === undefined) fail("its answer is not valid");
            else if (typeof answer.error === "string") fail(answer.error);
            else {
              timer.cancel();
              resolve({ from, answer });
            }
          },
          fail,
        );
      },
    });
    handshake.use(parts.dialer.connect({ ...address, keepAliveMs: 0, handler: handshake }));
  });
}

/**
 * Request timeout in ms. It is long because a membership change waits for a quorum and for the new member to
 * catch up.
 */
const requestTimeoutMs = 10_000;

/** Serves one request on a connection. If `answer` rejects, the error message is sent as the reply. */
export function serveRequest(
  stream: Stream,
  answer: (question: PeerRequest) => Promise<PeerReply>,
): StreamHandler {
  return new LineHandler(
    stream,
    (line) => {
      const request = parseLine(line);
      void answerOrError(request, answer).then((reply) => {
        stream.write(lineOf(reply));
        stream.end();
      });
    },
    () => {},
  );
}

async function answerOrError(
  question: PeerReply | undefined,
  answer: (question: PeerRequest) => Promise<PeerReply>,
): Promise<PeerReply> {
  try {
    if (isRequest(question)) return await answer(question);
    return { error: "the question is not valid" };
  } catch (error) {
    return { error: error instanceof Error ? error.message : String(error) };
  }
}

/** Stream handler that reads the first line of a connection and passes it to `onLine`. */
class LineHandler implements StreamHandler {
  readonly #stream: Stream;
  readonly #onLine: (line: string) => void;
  readonly #onFailed: (reason: string) => void;
  readonly #chunks: Buffer[] = [];
  #bytes = 0;
  #isFinished = false;

  constructor(stream: Stream, onLine: (line: string) => void, onFailed: (reason: string) => void) {
    this.#stream = stream;
    this.#onLine = onLine;
    this.#onFailed = onFailed;
  }

  received(buffer: Buffer, length: number): boolean {
    if (this.#isFinished) return true;
    const end = buffer.subarray(0, length).indexOf(10);
    this.#chunks.push(Buffer.from(buffer.subarray(0, end < 0 ? length : end)));
    this.#bytes += length;
    if (this.#bytes > limits.peerAnswerBytesMax) this.#fail("its message is too long");
    else if (end >= 0) {
      this.#isFinished = true;
      this.#onLine(Buffer.concat(this.#chunks).toString());
    }
    return true;
  }

  drained(): void {}

  ended(): void {
    this.#fail("it closed the connection");
  }

  closed(error: Error | undefined): void {
    this.#fail(error?.message ?? "it closed the connection");
  }

  #fail(reason: string): void {
    if (this.#isFinished) return;
    this.#isFinished = true;
    this.#stream.destroy();
    this.#onFailed(reason);
  }
}

function lineOf(value: object): Buffer {
  return Buffer.from(`${JSON.stringify(value)}\n`);
}

function parseLine(line: string): PeerReply | undefined {
  try {
    const value: unknown = JSON.parse(line);
    return typeof value === "object" && value !== null ? (value as PeerReply) : undefined;
  } catch {
    return undefined;
  }
}

function isRequest(value: PeerReply | undefined): value is PeerRequest {
  return typeof value?.type === "string";
}
