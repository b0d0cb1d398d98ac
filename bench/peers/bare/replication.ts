import { constants, openSync, write, writeSync } from "node:fs";
import type { Socket } from "node:net";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { frame, frameReader } from "./frames.ts";
import { connect, listen } from "./sockets.ts";

/**
 * Replicates encoded writes, and calls `reply` once two of three members have them on disk. With `noWrites`, it calls
 * `reply` once a read is linearizable: after the next entry, or else after a round trip.
 */
export type Submit = (writes: Buffer, reply: () => void) => void;
export const noWrites: Buffer = Buffer.alloc(0);
/** Executes committed writes. */
export type Apply = (writes: Buffer) => void;

/** The types of the frames between members. An entry's index is the stream ID. */
const [forward, append, ack, committed, heartbeat, confirm] = [1, 2, 3, 4, 5, 6];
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
  /** The reads that wait for the open round trip. */
  let confirming: (() => void)[] = [];
  const commitIndex = (): number => (entry === undefined ? index : index - 1);
  const propose = soon(() => {
    if (entry !== undefined || replies.length === 0) return;
    const bytes = Buffer.concat(writes);
    if (bytes.length === 0) {
      if (confirming.length > 0) return;
      [confirming, writes, replies] = [replies, [], []];
      followers[0]!.write(frame(confirm, 0, 0));
      return;
    }
    const proposed = ++index;
    entry = { bytes, replies, holders: 0 };
    [writes, replies] = [[], []];
    const message = frame(append, 0, proposed, bytes);
    for (const follower of followers) follower.write(message);
    log(message, () => stored(proposed));
  });
  const stored = (storedIndex: number): void => {
    if (storedIndex !== index || entry === undefined || ++entry.holders < 2) return;
    const { bytes, replies: waiting } = entry;
    entry = undefined;
    apply(bytes);
    answer(waiting);
  };
  const answer = (waiting: readonly (() => void)[]): void => {
    for (const reply of waiting) reply();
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
      if (type === confirm) answer(confirming.splice(0));
      if (type !== forward) return;
      const reply = (): void => void follower.write(frame(committed, 0, commitIndex()));
      // A follower's request for a read index confirms the leader, as in kvorum.
      if (payload.length === 0) reply();
      else submit(Buffer.from(payload), reply);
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
  let unapplied: { readonly index: number; readonly bytes: Buffer } | undefined;
  const send = soon(() => {
    if (forwarded.length > 0 || replies.length === 0) return;
    leader.write(frame(forward, 0, 0, Buffer.concat(writes)));
    [forwarded, writes, replies] = [replies, [], []];
  });
  const applyUpTo = (index: number): void => {
    if (unapplied === undefined || unapplied.index > index) return;
    apply(unapplied.bytes);
    unapplied = undefined;
  };
  const take = (type: number, index: number, payload: Buffer): void => {
    if (type === append) {
      const bytes = Buffer.from(payload);
      log(bytes, () => leader.write(frame(ack, 0, index)));
      applyUpTo(index - 1);
      unapplied = { index, bytes };
    } else if (type === committed) {
      applyUpTo(index);
      for (const reply of forwarded.splice(0)) reply();
      send();
    } else leader.write(frame(type, 0, 0));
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
