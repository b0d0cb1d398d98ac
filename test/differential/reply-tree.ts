/**
 * One reply as raw wire bytes. The parser only finds where each part ends, so that nothing that a server
 * wrote is lost before the comparison.
 */
export interface ReplyTree {
  /** The type byte: "+", "-", ":", "$", "*", "%" … */
  readonly kind: string;
  /** The first line, without its type byte and line ending. */
  readonly head: string;
  /** The contents of a length-prefixed string, or null for other replies. */
  readonly bytes: Buffer | null;
  /** The elements of an aggregate. For a map, keys and values alternate. */
  readonly elements: readonly ReplyTree[];
}

interface Found {
  readonly tree: ReplyTree;
  readonly end: number;
}

const CR = 13;
const LF = 10;
const strings = "$=!";
const aggregates = "*%~>";

/**
 * Parses the reply that begins at `at`. Returns undefined if it is incomplete, and throws if it is invalid.
 */
function readReply(bytes: Buffer, at: number): Found | undefined {
  const lineEnd = findLineEnd(bytes, at);
  if (lineEnd < 0) return undefined;
  const kind = String.fromCharCode(bytes[at]!);
  const head = bytes.toString("latin1", at + 1, lineEnd);
  if (strings.includes(kind) && head !== "-1") return readString(bytes, kind, head, lineEnd + 2);
  if (aggregates.includes(kind) && head !== "-1") return readElements(bytes, kind, head, lineEnd + 2);
  if (!"+-:,#_($*".includes(kind)) throw new Error(`no reply begins with ${JSON.stringify(kind + head)}`);
  return { tree: { kind, head, bytes: null, elements: [] }, end: lineEnd + 2 };
}

/** Returns the offset of the next CRLF, or -1. Lines are short, so this is faster than `indexOf`. */
function findLineEnd(bytes: Buffer, from: number): number {
  for (let at = from; at + 1 < bytes.length; at++) if (bytes[at] === CR && bytes[at + 1] === LF) return at;
  return -1;
}

function readString(bytes: Buffer, kind: string, head: string, start: number): Found | undefined {
  const end = start + Number(head);
  if (bytes.length < end + 2) return undefined;
  return { tree: { kind, head, bytes: bytes.subarray(start, end), elements: [] }, end: end + 2 };
}

function readElements(bytes: Buffer, kind: string, head: string, start: number): Found | undefined {
  const count = Number(head) * (kind === "%" ? 2 : 1);
  const elements: ReplyTree[] = [];
  let end = start;
  while (elements.length < count) {
    const element = end < bytes.length ? readReply(bytes, end) : undefined;
    if (element === undefined) return undefined;
    elements.push(element.tree);
    end = element.end;
  }
  return { tree: { kind, head, bytes: null, elements }, end };
}

/** Invalid bytes become a tree without a type, which equals no other tree. */
export function parseReply(frame: Buffer): ReplyTree {
  const nothing = { kind: "", head: frame.toString("latin1"), bytes: null, elements: [] };
  try {
    return readReply(frame, 0)?.tree ?? nothing;
  } catch {
    return nothing;
  }
}

/** Splits incoming bytes into complete replies. */
export class ReplyFrames {
  #bytes: Buffer = Buffer.alloc(0);

  /** The complete replies, each as raw bytes. */
  push(chunk: Buffer): Buffer[] {
    this.#bytes = this.#bytes.length === 0 ? chunk : Buffer.concat([this.#bytes, chunk]);
    const frames: Buffer[] = [];
    let at = 0;
    while (at < this.#bytes.length) {
      const found = readReply(this.#bytes, at);
      if (found === undefined) break;
      frames.push(this.#bytes.subarray(at, found.end));
      at = found.end;
    }
    this.#bytes = this.#bytes.subarray(at);
    return frames;
  }

  /** The bytes of an incomplete reply. */
  get rest(): Buffer {
    return this.#bytes;
  }
}
