import { once } from "node:events";
import { constants, openSync, write, writeSync } from "node:fs";
import net from "node:net";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";

/**
 * The least that a Node.js program must do to acknowledge a gRPC call once a majority of three has it on disk. It
 * decodes no request, stores no key and has no elections, checksums or recovery. The first member leads.
 *
 *     node dist/bench/peers/bare-member.js FOLDER PORT OWN_PEER_PORT LEADER_PEER_PORT
 */
const [folder, port, peerPort, leaderPort] = process.argv.slice(2) as [string, string, string, string];
const host = "127.0.0.1";

/** A call that is not answered yet. */
interface Call {
  readonly socket: net.Socket;
  readonly stream: number;
}

/** Messages between members use the frames of HTTP/2, with these types. An entry's index is the stream ID. */
const [forward, append, ack, committed] = [1, 2, 3, 4];
const headerBytes = 9;
const prefaceBytes = 24;
const noBytes = Buffer.alloc(0);

function frame(type: number, flags: number, stream: number, payload: Buffer = noBytes): Buffer {
  const bytes = Buffer.allocUnsafe(headerBytes + payload.length);
  bytes.writeUIntBE(payload.length, 0, 3);
  bytes[3] = type;
  bytes[4] = flags;
  bytes.writeUInt32BE(stream, 5);
  bytes.set(payload, headerBytes);
  return bytes;
}

function readFrames(
  socket: net.Socket,
  skipped: number,
  take: (type: number, stream: number, payload: Buffer) => void,
): void {
  let left: Buffer = noBytes;
  let at = skipped;
  socket.on("error", () => {});
  socket.on("data", (chunk: Buffer) => {
    const bytes = left.length === 0 ? chunk : Buffer.concat([left, chunk]);
    while (at + headerBytes <= bytes.length) {
      const end = at + headerBytes + bytes.readUIntBE(at, 3);
      if (end > bytes.length) break;
      take(bytes[at + 3]!, bytes.readUInt32BE(at + 5), bytes.subarray(at + headerBytes, end));
      at = end;
    }
    left = at < bytes.length ? bytes.subarray(at) : noBytes;
    at = Math.max(0, at - bytes.length);
  });
}

// The log: a preallocated file that is written in a circle, with one synced write in flight.

const logBytes = 2 ** 24;
const log = openSync(join(folder, "log"), constants.O_CREAT | constants.O_WRONLY | constants.O_DSYNC);
writeSync(log, Buffer.alloc(logBytes));
let position = 0;

function store(bytes: Buffer, done: () => void): void {
  if (position + bytes.length > logBytes) position = 0;
  write(log, bytes, 0, bytes.length, position, (error) => {
    if (error !== null) throw error;
    done();
  });
  position += bytes.length;
}

// Clients. The calls that arrive while a batch is being committed form the next batch.

let calls: Call[] = [];
let requests: Buffer[] = [];
const emptyMessage = Buffer.alloc(5);
const status200 = Buffer.from([0x88]);
const grpcStatusOk = Buffer.from("\x00\x0bgrpc-status\x010", "latin1");
const response = [frame(1, 4, 0, status200), frame(0, 0, 0, emptyMessage), frame(1, 5, 0, grpcStatusOk)];

function answer(batch: readonly Call[]): void {
  for (const { socket, stream } of batch) {
    for (const part of response) part.writeUInt32BE(stream, 5);
    socket.write(Buffer.concat(response));
  }
}

/** Returns a function that schedules `task` for the end of the event loop iteration, once. */
function soon(task: () => void): () => void {
  let isScheduled = false;
  const run = (): void => {
    isScheduled = false;
    task();
  };
  return () => {
    if (!isScheduled) setImmediate(run);
    isScheduled = true;
  };
}

/** Accepts the two followers. Returns the function to call when a client's request has arrived. */
async function lead(): Promise<() => void> {
  const followers: net.Socket[] = [];
  let senders: net.Socket[] = [];
  let index = 0;
  /** The one entry in flight, and the number of members that have it on disk. */
  let entry: { readonly calls: Call[]; readonly senders: net.Socket[]; holders: number } | undefined;
  const propose = soon(() => {
    if (entry !== undefined || requests.length === 0) return;
    const proposed = ++index;
    const bytes = frame(append, 0, proposed, Buffer.concat(requests));
    entry = { calls, senders, holders: 0 };
    [calls, senders, requests] = [[], [], []];
    for (const follower of followers) follower.write(bytes);
    store(bytes, () => stored(proposed));
  });
  const stored = (storedIndex: number): void => {
    if (storedIndex !== index || entry === undefined || ++entry.holders < 2) return;
    for (const sender of entry.senders) sender.write(frame(committed, 0, index));
    answer(entry.calls);
    entry = undefined;
    propose();
  };
  const listener = net.createServer({ noDelay: true }, (socket) => {
    followers.push(socket);
    readFrames(socket, 0, (type, ackedIndex, payload) => {
      if (type === ack) return stored(ackedIndex);
      senders.push(socket);
      requests.push(payload);
      propose();
    });
  });
  listener.listen(Number(peerPort), host);
  while (followers.length < 2) await setTimeout(10);
  return propose;
}

/** Connects to the leader. Returns the function to call when a client's request has arrived. */
async function follow(): Promise<() => void> {
  const leader = await connectToLeader();
  let inFlight: Call[] = [];
  const send = soon(() => {
    if (inFlight.length > 0 || calls.length === 0) return;
    leader.write(frame(forward, 0, 0, Buffer.concat(requests)));
    [inFlight, calls, requests] = [calls, [], []];
  });
  readFrames(leader, 0, (type, index, payload) => {
    if (type === append) return store(payload, () => leader.write(frame(ack, 0, index)));
    answer(inFlight);
    inFlight = [];
    send();
  });
  return send;
}

async function connectToLeader(): Promise<net.Socket> {
  for (;;) {
    const socket = net.connect({ host, port: Number(leaderPort), noDelay: true });
    try {
      await once(socket, "connect");
      return socket;
    } catch {
      await setTimeout(10);
    }
  }
}

const requested = await (peerPort === leaderPort ? lead() : follow());
const clients = net.createServer({ noDelay: true }, (socket) => {
  readFrames(socket, prefaceBytes, (type, stream, payload) => {
    // A DATA frame holds a whole request.
    if (type !== 0) return;
    calls.push({ socket, stream });
    requests.push(payload);
    requested();
  });
});
clients.listen(Number(port), host);
