import { constants, openSync, write, writeSync } from "node:fs";
import type { Socket } from "node:net";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { frame, frameReader } from "./frames.ts";
import { connect, listen } from "./sockets.ts";

/** Replicates encoded writes, and calls `reply` once two of three members have them on disk. */
export type Submit = (writes: Buffer, reply: () => void) => void;
/** Executes committed writes. */
export type Apply = (writes: Buffer) => void;

/** The types of the frames between members. An entry's index is the stream ID. */
const [forward, append, ack, committed, heartbeat] = [1, 2, 3, 4, 5];
/** The same interval as kvorum's. */
const heartbeatMs = 50;
const logBytes = 2 ** 24;

/** Accepts two followers. One entry is in flight at a time, and the writes that arrive meanwhile form the next. */
export async function lead(folder: string, port: number, apply: Apply): Promise<Submit> {
  const log = openLog(folder);
  const followers: Socket[] = [];
  let writes: Buffer[] = [];
  let replies: (() => void)[] = [];
  let index = 0;
  let entry: { readonly bytes: Buffer; readonly replies: (() => void)[]; holders: number } | undefined;
  const propose = soon(() => {
    if (entry !== undefined || writes.length === 0) return;
    const proposed = ++index;
    entry = { bytes: Buffer.concat(writes), replies, holders: 0 };
    [writes, replies] = [[], []];
    const message = frame(append, 0, proposed, entry.bytes);
    for (const follower of followers) follower.write(message);
    log(message, () => stored(proposed));
  });
  const stored = (storedIndex: number): void => {
    if (storedIndex !== index || entry === undefined || ++entry.holders < 2) return;
    apply(entry.bytes);
    for (const reply of entry.replies) reply();
    entry = undefined;
    propose();
  };
  const submit: Submit = (bytes, reply) => {
    writes.push(bytes);
    replies.push(reply);
    propose();
  };
  listen(port, (follower) => {
    followers.push(follower);
    return frameReader(0, (type, ackedIndex, payload) => {
      if (type === ack) stored(ackedIndex);
      if (type === forward) submit(Buffer.from(payload), () => follower.write(frame(committed, 0, index)));
    });
  });
  while (followers.length < 2) await setTimeout(10);
  setInterval(() => {
    for (const follower of followers) follower.write(frame(heartbeat, 0, 0));
  }, heartbeatMs);
  return submit;
}

/** Connects to the leader. One batch is forwarded at a time, and the writes that arrive meanwhile form the next. */
export async function follow(folder: string, leaderPort: number, apply: Apply): Promise<Submit> {
  const log = openLog(folder);
  let writes: Buffer[] = [];
  let replies: (() => void)[] = [];
  let forwarded: (() => void)[] = [];
  /** The newest entry. The next append or a notice shows that it is committed. */
  let unapplied: Buffer | undefined;
  const send = soon(() => {
    if (forwarded.length > 0 || writes.length === 0) return;
    leader.write(frame(forward, 0, 0, Buffer.concat(writes)));
    [forwarded, writes, replies] = [replies, [], []];
  });
  const take = (type: number, index: number, payload: Buffer): void => {
    if (type === heartbeat) return void leader.write(frame(heartbeat, 0, 0));
    const previous = unapplied;
    unapplied = type === append ? Buffer.from(payload) : undefined;
    if (unapplied !== undefined) log(unapplied, () => leader.write(frame(ack, 0, index)));
    if (previous !== undefined) apply(previous);
    if (type !== committed) return;
    for (const reply of forwarded.splice(0)) reply();
    send();
  };
  const leader = await connect(leaderPort, frameReader(0, take));
  return (bytes, reply) => {
    writes.push(bytes);
    replies.push(reply);
    send();
  };
}

/** Returns a function that writes and syncs. The file is preallocated, and overwritten when it is full. */
function openLog(folder: string): (bytes: Buffer, done: () => void) => void {
  const file = openSync(join(folder, "log"), constants.O_CREAT | constants.O_WRONLY | constants.O_DSYNC);
  writeSync(file, Buffer.alloc(logBytes));
  let position = 0;
  return (bytes, done) => {
    if (position + bytes.length > logBytes) position = 0;
    write(file, bytes, 0, bytes.length, position, (error) => {
      if (error !== null) throw error;
      done();
    });
    position += bytes.length;
  };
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
