import type { Socket } from "node:net";
import { type Apply, noWrites, type Submit } from "./replication.ts";
import type { Reader } from "./sockets.ts";
import type { Store } from "./store.ts";

const [carriageReturn, zero, lowerCaseBit] = [13, 48, 32];
const [s, g, r] = Buffer.from("sgr");
const ok = "+OK\r\n";

/** The start and end offsets of the arguments of the last parsed command. */
const bounds = new Int32Array(32);

/**
 * Serves SET, GET and ROLE, which it recognizes by their first letters, and replies OK to everything else. Without
 * `submit`, it executes commands immediately. With it, a pipeline must not mix SET with other commands.
 */
export function respReader(socket: Socket, store: Store, role: string, submit: Submit | undefined): Reader {
  const answer: Reader = (bytes, end) => {
    let replies = "";
    let at = 0;
    for (let next = parse(bytes, 0, end); next > 0; at = next, next = parse(bytes, at, end)) {
      const letter = bytes[bounds[0]!]! | lowerCaseBit;
      if (letter === g) replies += bulk(store.get(bytes, bounds[2]!, bounds[3]!));
      else replies += letter === r ? `*1\r\n${bulk(role)}` : ok;
      if (letter === s && submit === undefined) set(store, bytes);
    }
    if (at > 0) socket.write(replies, "latin1");
    return at;
  };
  if (submit === undefined) return answer;
  return (bytes, end) => {
    let at = 0;
    let writes = 0;
    for (let next = parse(bytes, 0, end); next > 0; at = next, next = parse(bytes, at, end))
      if ((bytes[bounds[0]!]! | lowerCaseBit) === s) writes++;
    if (at === 0) return 0;
    const commands = Buffer.from(bytes.subarray(0, at));
    if (writes > 0) submit(commands, () => socket.write(ok.repeat(writes), "latin1"));
    else submit(noWrites, () => answer(commands, at));
    return at;
  };
}

/** Returns a function that executes a sequence of SET commands. */
export function respApply(store: Store): Apply {
  return (writes) => {
    for (let at = 0; at < writes.length; set(store, writes)) at = parse(writes, at, writes.length);
  };
}

function set(store: Store, bytes: Buffer): void {
  store.set(bytes, bounds[2]!, bounds[3]!, bounds[4]!, bounds[5]!);
}

function bulk(value: string | undefined): string {
  return value === undefined ? "$-1\r\n" : `$${value.length}\r\n${value}\r\n`;
}

/** Parses the command at `start` into `bounds`, without validation. Returns its end, or 0 if it is incomplete. */
function parse(bytes: Buffer, start: number, end: number): number {
  let at = start;
  let count = 0;
  for (let i = -1; i < count; i++) {
    let number = 0;
    for (at++; at < end && bytes[at] !== carriageReturn; at++) number = 10 * number + bytes[at]! - zero;
    at += 2;
    if (i < 0) count = number;
    else {
      bounds[2 * i] = at;
      bounds[2 * i + 1] = at + number;
      at += number + 2;
    }
    if (at > end) return 0;
  }
  return at;
}
