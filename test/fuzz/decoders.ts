import assert from "node:assert/strict";
import { SimDisk } from "../../sim/disk/disk.ts";
import type { Prng } from "../../sim/prng.ts";
import { KvorumError } from "../../src/base/errors.ts";
import { writeU32 } from "../../src/base/numbers.ts";
import { ProtobufError, ProtobufWriter } from "../../src/base/protobuf.ts";
import { FrameError, FrameReader } from "../../src/etcd/http2/frame-reader.ts";
import { preface } from "../../src/etcd/http2/frames.ts";
import { HpackDecoder } from "../../src/etcd/http2/hpack.ts";
import { HpackError } from "../../src/etcd/http2/huffman.ts";
import { decode, encode } from "../../src/etcd/messages/codec.ts";
import { fieldsOf, type MessageName } from "../../src/etcd/messages/schema.ts";
import { headBytes } from "../../src/peers/codec.ts";
import { PeerDecoder } from "../../src/peers/decoder.ts";
import { crc32 } from "../../src/platform/crc32.ts";
import * as replies from "../../src/protocol/reply-decoder.ts";
import * as requests from "../../src/protocol/request-decoder.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { decodeDump, encodeDump } from "../../src/rdb/dump.ts";
import { RdbReader } from "../../src/rdb/read-file.ts";
import { fc } from "../support/fast-check.ts";
import { allEntries, assertEntries, entry, scanned, TestLog } from "../support/log/harness.ts";
import { anyMessage, ends, sent } from "../support/peer-messages.ts";
import { Collector, give } from "../support/rdb/collector.ts";
import { examples } from "../support/rdb/examples.ts";
import { payload } from "../support/rdb/old-forms.ts";
import { otherForms } from "../support/rdb/old-values.ts";
import { jsonDecoders } from "./json.ts";

/** A decoder of external input. */
export interface Decoder {
  /** Valid inputs, from which invalid ones are derived. */
  readonly samples: readonly Buffer[];
  /** How many inputs take about as long as a thousand of the fastest decoder. */
  readonly share: number;
  /**
   * Decodes arbitrary bytes. Rejects or throws unless the decoder accepts them or refuses them with its own
   * error.
   */
  read(bytes: Buffer, random: Prng): void | Promise<void>;
}

/** Splits bytes into chunks, as a network does. */
function pieces(bytes: Buffer, random: Prng): Buffer[] {
  const found: Buffer[] = [];
  for (let at = 0; at < bytes.length;) {
    const end = at + 1 + random.below(random.chance(0.5) ? 4 : bytes.length);
    found.push(bytes.subarray(at, end));
    at = end;
  }
  return found;
}

/** Rethrows any error other than the decoder's own. */
function refusal(task: () => void, kind: new (...args: never[]) => Error): string {
  try {
    task();
    return "";
  } catch (error) {
    if (error instanceof kind) return error.message;
    throw error;
  }
}

function commandsIn(chunks: readonly Buffer[]): string[] {
  const decoder = new requests.RequestDecoder();
  const found: string[] = [];
  let kept: Buffer = Buffer.alloc(0);
  for (const chunk of chunks) {
    const bytes = Buffer.concat([kept, chunk]);
    let at = 0;
    for (;;) {
      const what = decoder.next(bytes, at, bytes.length);
      at = decoder.position;
      if (what === requests.PARTIAL) break;
      if (what !== requests.COMMAND) found.push(decoder.error);
      else if (decoder.args.count > 0)
        found.push(
          JSON.stringify(Array.from({ length: decoder.args.count }, (_, i) => decoder.args.text(i))),
        );
      if (what === requests.BROKEN) return found;
    }
    kept = Buffer.from(bytes.subarray(at));
  }
  return found;
}

function repliesIn(chunks: readonly Buffer[]): unknown[] {
  const decoder = new replies.ReplyDecoder("bytes");
  const found: unknown[] = [];
  for (const chunk of chunks) {
    decoder.push(chunk);
    for (let what = decoder.next(); what < replies.PARTIAL; what = decoder.next())
      found.push(what, decoder.value);
  }
  return [...found, decoder.error];
}

function framesIn(chunks: readonly Buffer[]): string[] {
  const reader = new FrameReader();
  const found: string[] = [];
  const taker = {
    frame: (type: number, flags: number, stream: number, bytes: Buffer, from: number, to: number) =>
      void found.push(`${type} ${flags} ${stream} ${bytes.toString("hex", from, to)}`),
  };
  const readAll = (): void => {
    for (const chunk of chunks) reader.read(chunk, chunk.length, taker);
  };
  found.push(refusal(readAll, FrameError));
  return found;
}

/** Recomputes the checksums of a peer frame, so that its contents are decoded. */
function withChecksums(frame: Buffer): Buffer {
  if (frame.length < headBytes) return frame;
  writeU32(frame, 4, frame.length - headBytes);
  writeU32(frame, 8, crc32(frame, headBytes, frame.length));
  writeU32(frame, 0, crc32(frame, 4, headBytes));
  return frame;
}

const encoder = (name: MessageName, message: object): Buffer => {
  const writer = new ProtobufWriter();
  encode(name, message as never, writer);
  return writer.take();
};

const messageNames = Object.keys(fieldsOf) as MessageName[];

const key = Buffer.from("key");
const put = { request_put: { key, value: Buffer.alloc(40, "v"), lease: 7n } };
const range = { request_range: { key, range_end: Buffer.from("kez"), limit: 10n } };

const http2Frame = Buffer.from("0000050104000000018286844103000004000000000000000064", "hex");

const dumps = [
  ...otherForms.map(({ dump }) => dump),
  ...examples.map((value) => encodeDump(12, (writer) => give(value, writer))),
];

const logFile = "/data/00000000000000000001.log";

/** A log with some entries on a simulated disk: its files and its contents. */
async function makeLog() {
  const disk = new SimDisk();
  const log = await TestLog.open(disk, { segmentBytes: 4096 });
  for (let index = 1; index <= 8; index++) {
    log.append(entry(index, 1, Buffer.alloc(index * 40, index)));
    await log.settled();
  }
  const entries = await allEntries(log.wal);
  await log.wal.close();
  const files = disk.snapshotFiles();
  const path = [...files.keys()].find((name) => name.endsWith(".log")) ?? logFile;
  return { files, path, entries };
}

const log = await makeLog();

export const decoders: Readonly<Record<string, Decoder>> = {
  "requests in RESP and text": {
    share: 1,
    samples: [
      encodeRequest(["SET", "key", "value", "PX", "100"]),
      Buffer.concat([encodeRequest(["GET", "a"]), encodeRequest(["MGET", "a", "b", ""])]),
      Buffer.from("SET a 'b c'\r\nGET \"\\x41\\n\"\r\n*1\r\n$4\r\nPING\r\nget a\n"),
    ],
    read: (bytes, random) => assert.deepEqual(commandsIn(pieces(bytes, random)), commandsIn([bytes])),
  },
  "replies in RESP": {
    share: 1,
    samples: [
      Buffer.from("*3\r\n$3\r\nabc\r\n:-12\r\n*2\r\n+OK\r\n-ERR no\r\n"),
      Buffer.from(
        "%2\r\n+a\r\n#t\r\n$1\r\nb\r\n,1.5\r\n~1\r\n_\r\n=5\r\ntxt:a\r\n(123456789012345678901\r\n>1\r\n+x\r\n",
      ),
    ],
    read: (bytes, random) => assert.deepEqual(repliesIn(pieces(bytes, random)), repliesIn([bytes])),
  },
  "frames of members": {
    share: 1,
    samples: (await fc.sample(anyMessage, { numRuns: 200, seed: 1 })).map(sent),
    read: (bytes, random) => {
      const frame = withChecksums(bytes);
      const decoded = (chunks: readonly Buffer[]): unknown[] => {
        const messages: unknown[] = [];
        const decoder = new PeerDecoder(ends, (message) => messages.push(message));
        for (const chunk of chunks) if (!decoder.push(Buffer.from(chunk))) break;
        return [...messages, decoder.damage];
      };
      assert.deepEqual(decoded(pieces(frame, random)), decoded([frame]));
    },
  },
  "frames and headers of HTTP/2": {
    share: 1,
    samples: [
      Buffer.concat([Buffer.from(preface), http2Frame, http2Frame]),
      Buffer.from("828684418cf1e3c2e5f23a6ba0ab90f4ff400a637573746f6d2d6b6579", "hex"),
      Buffer.from("828785bf408825a849e95ba97d7f8925a849e95bb8e8b4bf3fe11f", "hex"),
    ],
    read: (bytes, random) => {
      assert.deepEqual(framesIn(pieces(bytes, random)), framesIn([bytes]));
      refusal(() => new HpackDecoder().decode(bytes, 0, bytes.length, { field: () => {} }), HpackError);
    },
  },
  "messages of gRPC": {
    share: 1,
    samples: [
      encoder("TxnRequest", { success: [put, range], failure: [{ request_txn: { success: [put] } }] }),
      encoder("WatchCreateRequest", { key, filters: [0, 1], watch_id: -1n }),
      encoder("RangeRequest", range.request_range),
    ],
    read: (bytes, random) => void refusal(() => decode(random.pick(messageNames), bytes), ProtobufError),
  },
  "values and files of RDB": {
    share: 4,
    samples: dumps.map((dump) => dump.subarray(0, dump.length - 10)),
    read: (bytes, random) => {
      if (bytes.length === 0) return;
      const dump = payload(bytes[0]!, bytes.subarray(1));
      refusal(() => decodeDump(dump, 0, dump.length, new Collector()), KvorumError);
      const name = Buffer.from([bytes[0]!, 1, 0x6b]);
      const file = Buffer.concat([Buffer.from("REDIS0011"), name, bytes.subarray(1), Buffer.from([0xff])]);
      const readFile = (chunks: readonly Buffer[]) => (): void => {
        const reader = new RdbReader(new Collector());
        for (const chunk of chunks) reader.add(chunk);
        reader.end();
      };
      const whole = refusal(readFile([file]), KvorumError);
      assert.equal(refusal(readFile(pieces(file, random)), KvorumError), whole);
    },
  },
  ...jsonDecoders,
  "segments of the log": {
    share: 20,
    samples: [log.files.get(log.path)!],
    read: async (bytes) => {
      const found = await scanned(SimDisk.fromFiles(new Map([...log.files, [log.path, bytes]])));
      // The entries read must be those written, although the tail may be missing, as after a crash.
      if (found.fault === undefined)
        assertEntries(found.entries, log.entries.slice(0, found.entries.length), "entries that nobody wrote");
    },
  },
};

/** Changes, removes, repeats and mixes bytes of a sample. */
export function spoiled({ samples }: Decoder, random: Prng): Buffer {
  let bytes = Buffer.from(random.pick(samples));
  for (let changes = 1 + random.below(4); changes > 0 && bytes.length > 0; changes--) {
    const [at, end] = [random.below(bytes.length), random.below(bytes.length + 1)];
    const what = random.below(6);
    if (what === 0) bytes[at] = random.uint32();
    else if (what === 1) bytes[at]! ^= 1 << random.below(8);
    else if (what === 2) bytes = bytes.subarray(0, end);
    else if (what === 3) bytes = Buffer.concat([bytes.subarray(0, at), bytes.subarray(Math.max(at, end))]);
    else if (what === 4) bytes = Buffer.concat([bytes.subarray(0, end), bytes.subarray(at)]);
    else
      bytes = Buffer.concat([
        bytes.subarray(0, at),
        random.pick(samples).subarray(0, end),
        bytes.subarray(at),
      ]);
    // Repeated often, a part would only grow.
    bytes = Buffer.from(bytes.subarray(0, 65_536));
  }
  return bytes;
}
