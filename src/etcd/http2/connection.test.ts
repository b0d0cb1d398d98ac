import { deepEqual, equal, match, ok, throws } from "node:assert/strict";
import { once } from "node:events";
import http2 from "node:http2";
import net from "node:net";
import { after, test } from "node:test";
import { until } from "../../../test/support/until.ts";
import { lowerLimits } from "../../../test/support/with-limits.ts";
import { limits } from "../../base/limits.ts";
import { BufferPool } from "../../base/memory/buffer-pool.ts";
import { systemNet } from "../../platform/net/net-system.ts";
import { Http2Connection, type Http2Host } from "./connection.ts";
import { preface } from "./frames.ts";
import { HeaderBlock } from "./header-block.ts";
import { Http2Stream, type StreamHandler } from "./stream.ts";

const statusOk = { start: Buffer.from([0x88]), field: Buffer.from("\x01a\x01b") };
const trailer = { start: Buffer.alloc(0), field: Buffer.from("\x01x\x01y") };

/**
 * Echoes every request body and records the connection's callbacks. Streams with the path /open never end.
 */
class Echo implements StreamHandler {
  readonly stream: Http2Stream;
  readonly fields: Record<string, string> = {};
  drains = 0;
  isAborted = false;

  constructor(stream: Http2Stream) {
    this.stream = stream;
  }

  field(name: string, value: string): void {
    this.fields[name] = value;
  }

  opened(): void {
    this.stream.respond(statusOk);
  }

  received(bytes: Buffer, from: number, to: number, isLast: boolean): void {
    if (to > from) this.stream.write(bytes, from, to, false);
    if (isLast && this.fields[":path"] !== "/open") this.stream.end(trailer);
  }

  drained(): void {
    this.drains++;
  }

  aborted(): void {
    this.isAborted = true;
  }
}

const echoes: Echo[] = [];
let closed = 0;
const host: Http2Host = {
  outputPool: new BufferPool(1e6),
  accept(stream) {
    const echo = new Echo(stream);
    echoes.push(echo);
    return echo;
  },
  flushSoon: (connection) => setImmediate(() => connection.flush()),
  failed() {},
  closed: () => closed++,
};
let connection: Http2Connection;
const listener = await systemNet.listen({
  host: "127.0.0.1",
  port: 0,
  keepAliveMs: 0,
  accept: (stream) => {
    connection = new Http2Connection(stream, host);
    return connection;
  },
});
after(() => listener.close());

async function connect(settings: http2.Settings = {}): Promise<http2.ClientHttp2Session> {
  const session = http2.connect(`http://127.0.0.1:${listener.port}`, { settings });
  await once(session, "connect");
  return session;
}

async function echo(session: http2.ClientHttp2Session, body: Buffer): Promise<Buffer> {
  const request = session.request({ ":method": "POST", ":path": "/echo" });
  const [header, trailers] = [once(request, "response"), once(request, "trailers")];
  request.end(body);
  const parts: Buffer[] = [];
  for await (const part of request) parts.push(part);
  deepEqual([(await header)[0].a, (await trailers)[0].x], ["b", "y"]);
  return Buffer.concat(parts);
}

test("a body of any length is echoed intact", async () => {
  const session = await connect();
  for (const size of [0, 1, 16_384, 16_385, 65_535, 10_000_000]) {
    const body = Buffer.alloc(size, Buffer.from("0123456789 and so on"));
    ok((await echo(session, body)).equals(body), `${size} bytes`);
  }
  equal(echoes.at(-1)!.fields[":path"], "/echo");
  session.close();
  await once(session, "close");
});

test("many streams share a connection with a small flow-control window", async () => {
  const session = await connect({ initialWindowSize: 1000 });
  const bodies = Array.from({ length: 200 }, (_, i) => Buffer.alloc(i * 100, `${i},`));
  const answers = await Promise.all(bodies.map((body) => echo(session, body)));
  for (const [i, body] of bodies.entries()) ok(answers[i]!.equals(body), `stream ${i}`);
  session.close();
  await once(session, "close");
});

test("a slow reader causes backpressure, which is reported", async () => {
  const session = await connect({ initialWindowSize: 10 });
  const request = session.request({ ":method": "POST", ":path": "/slow" });
  const body = Buffer.alloc(1000, "x");
  request.write(body);
  await once(request, "response");
  const answer = echoes.at(-1)!;
  equal(answer.drains, 0);
  request.setEncoding("latin1");
  let text = "";
  while (text.length < body.length) text += (await once(request, "data"))[0];
  // The last bytes arrive in the event loop iteration in which the server notices that none are queued.
  await until(() => answer.drains > 0, 0);
  deepEqual([text, answer.drains], [body.toString(), 1]);
  session.destroy();
});

test("a stream that the client cancels also ends on the server", async () => {
  const session = await connect();
  const request = session.request({ ":method": "POST", ":path": "/open" });
  await once(request, "response");
  const answer = echoes.at(-1)!;
  request.close(http2.constants.NGHTTP2_CANCEL);
  await until(() => answer.isAborted, 0);
  equal((await echo(session, Buffer.from("next"))).toString(), "next");
  session.close();
  await once(session, "close");
});

test("a closing connection finishes its open streams", async () => {
  const session = await connect();
  const request = session.request({ ":method": "POST", ":path": "/last" });
  await once(request, "response");
  connection.closeWhenAnswered();
  await once(session, "goaway");
  request.end("the end");
  equal(String((await once(request, "data"))[0]), "the end");
  await once(session, "close");
});

test("headers arrive intact, also at a client that has no header table or disables it", async () => {
  for (const headerTableSize of [4096, 0]) {
    const session = await connect({ headerTableSize });
    for (const text of ["one", "two"]) equal((await echo(session, Buffer.from(text))).toString(), text);
    session.settings({ headerTableSize: 0 });
    await once(session, "localSettings");
    for (const text of ["three", "four"]) equal((await echo(session, Buffer.from(text))).toString(), text);
    session.close();
    await once(session, "close");
  }
});

test("pings are answered", async () => {
  const session = await connect();
  const payload = await new Promise((resolve) =>
    session.ping(Buffer.from("12345678"), (_error, _ms, got) => resolve(got.toString())),
  );
  equal(payload, "12345678");
  session.destroy();
});

/** Sends bytes and returns what the server sends until it closes. */
async function raw(...frames: readonly (readonly number[])[]): Promise<string> {
  const socket = net.connect(listener.port, "127.0.0.1");
  socket.write(Buffer.concat([Buffer.from(preface), ...frames.map((frame) => Buffer.from(frame))]));
  let text = "";
  for await (const part of socket) text += part.toString("latin1");
  return text;
}

test("malformed frames close the connection with the reason", async () => {
  const header = [0, 0, 1, 1, 4, 0, 0, 0, 1, 0x82];
  for (const [frames, reason] of [
    [[[0, 0x40, 1, 0, 0, 0, 0, 0, 1]], "a frame that is too long"],
    [[[0, 0, 1, 0, 0, 0, 0, 0, 1, 1]], "a body without a header"],
    [[[0, 0, 1, 1, 4, 0, 0, 0, 2, 0x82]], "a stream with a number of the server"],
    [[[0, 0, 1, 1, 0, 0, 0, 0, 1, 0x82], header], "a frame within a header"],
    [[[0, 0, 1, 9, 4, 0, 0, 0, 1, 0x82]], "a continuation of nothing"],
    [[[0, 0, 1, 1, 4, 0, 0, 0, 1, 0x80]], "a field that is not in the table"],
    [[header, [0, 0, 1, 0, 8, 0, 0, 0, 1, 9]], "a padding that is too long"],
    [[[0, 0, 4, 8, 0, 0, 0, 0, 0, 0, 0, 0, 0]], "an empty window update"],
    [[[0, 0, 4, 8, 0, 0, 0, 0, 0, 0x7f, 0xff, 0xff, 0xff]], "a window that is too large"],
    [[header, [0, 0, 4, 8, 0, 0, 0, 0, 1, 0x7f, 0xff, 0xff, 0xff]], "a window that is too large"],
    [[[0, 0, 5, 4, 0, 0, 0, 0, 0, 1, 2, 3, 4, 5]], "settings of a wrong length"],
    [[[0, 0, 0, 5, 0, 0, 0, 0, 1]], "a push from a client"],
  ] as const) {
    match(await raw(...frames), new RegExp(`${reason}$`));
  }
});

test("the server acknowledges, resets and closes with the frames of RFC 9113", async (t) => {
  using _ = lowerLimits({ http2StreamsMax: 1 });
  // The response ends before the request does.
  t.mock.method(Echo.prototype, "received", function (this: Echo) {
    this.stream.end(trailer);
    this.stream.respond(statusOk);
  });
  const [settings, ping] = [
    Buffer.from("000000040000000000", "hex"),
    [0, 0, 8, 6, 0, 0, 0, 0, 0, ...Buffer.alloc(8, 7)],
  ];
  const header = (id: number, flagBits: number) => [0, 0, 1, 1, flagBits, 0, 0, 0, id, 0x82];
  const [data, windowUpdate] = [
    [0, 0, 1, 0, 0, 0, 0, 0, 3, 1],
    [0, 0, 4, 8, 0, 0, 0, 0, 3, 0, 0, 0, 1],
  ];
  const push = [0, 0, 0, 5, 0, 0, 0, 0, 1];
  const text = await raw(
    [...settings],
    ping,
    header(1, 5),
    header(3, 4),
    header(5, 4),
    data,
    windowUpdate,
    push,
  );
  const frames: string[] = [];
  for (let bytes = Buffer.from(text, "latin1"); bytes.length > 0;) {
    const [end, type] = [9 + bytes.readUIntBE(0, 3), bytes[3]!];
    const payload = type === 1 || type === 4 ? "" : bytes.toString("hex", 9, Math.min(end, 17));
    frames.push(`type ${type} flags ${bytes[4]} stream ${bytes.readUInt32BE(5)} ${payload}`.trim());
    ok(end <= bytes.length);
    bytes = bytes.subarray(end);
  }
  deepEqual(frames, [
    "type 4 flags 0 stream 0",
    `type 8 flags 0 stream 0 ${(limits.http2WindowBytes - 65_535).toString(16).padStart(8, "0")}`,
    "type 4 flags 1 stream 0",
    "type 6 flags 1 stream 0 0707070707070707",
    "type 1 flags 4 stream 1",
    "type 1 flags 5 stream 1",
    "type 1 flags 4 stream 3",
    "type 3 flags 0 stream 5 00000007",
    "type 1 flags 5 stream 3",
    "type 3 flags 0 stream 3 00000000",
    "type 7 flags 0 stream 0 0000000500000001",
  ]);
  match(text, /a push from a client$/);
});

test("a header may come in many frames, but not in too many", async () => {
  const first = [0, 0, 1, 1, 1, 0, 0, 0, 1, 0x82];
  const more = [0, 0, 0, 9, 0, 0, 0, 0, 1];
  match(await raw(first, ...Array<number[]>(2000).fill(more)), /a header that is too long$/);
});

test("a padded header without a payload is refused, also at the end of a buffer", () => {
  const frame = Buffer.from([0, 0, 0, 1, 8, 0, 0, 0, 1]);
  throws(
    () => new HeaderBlock().begin(8, 1, frame, frame.length, frame.length),
    /a padding that is too long/,
  );
});

test("thousands of window size settings do not each visit every stream", async (t) => {
  const { mock } = t.mock.method(Http2Stream.prototype, "allow");
  const headers = Array.from({ length: 100 }, (_, i) => [0, 0, 1, 1, 4, 0, 0, 0, 2 * i + 1, 0x82]);
  const settings = Array<number[]>(2_000).fill([0, 0, 6, 4, 0, 0, 0, 0, 0, 0, 4, 0, 0, 1, 0]);
  match(await raw(...headers, ...settings, [0, 0, 0, 5, 0, 0, 0, 0, 1]), /a push from a client$/);
  ok(mock.callCount() < 2_000);
});

test("every connection is eventually closed", async () => {
  const before = closed;
  const session = await connect();
  session.destroy();
  await until(() => closed !== before, 0);
});
